package manual

import (
	"os/exec"
	"strings"
	"testing"

	"gregor/compat/harness"
)

// curlPrelude keeps the settings of whoever runs the tests from curl.
const curlPrelude = "curl() { command curl -q --noproxy '*' \"$@\"; }\n"

func TestHTTPTranscript(t *testing.T) { replayHTTP(t, "docs/reference/http-api.md") }

func TestAccessTranscript(t *testing.T) { replayHTTP(t, "docs/reference/console.md") }

func replayHTTP(t *testing.T, page string) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	t.Parallel()
	const shown = "127.0.0.1:9308"
	sh, addr := newShell(t), harness.FreeAddr(t)
	sh.prelude += curlPrelude
	replay(t, page, func(command string) (string, bool) {
		output, ran := sh.runAsShown(strings.ReplaceAll(command, shown, addr))
		return strings.ReplaceAll(output, addr, shown), ran
	})
}
