package manual

import (
	"os/exec"
	"strings"
	"testing"

	"gregor/compat/harness"
)

func TestRegistryTranscript(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	t.Parallel()
	sh, addr, oldAddr := newShell(t), harness.FreeAddr(t), harness.FreeAddr(t)
	sh.prelude += curlPrelude
	old := harness.Start(t, harness.Config{Flags: []string{"--registry", oldAddr}})
	addresses := strings.NewReplacer("--registry 8081", "--registry "+addr, "127.0.0.1:8081", addr, "old:8081", oldAddr)
	sh.run(addresses.Replace(`echo bootstrap.servers=` + old.Addr() + ` >old.properties
		curl -f -X PUT old:8081/mode -d '{"mode":"IMPORT"}'
		curl -f old:8081/subjects/payments-value/versions -d '{"id":70,"version":1,"schema":"\"int\""}'`))
	replay(t, "docs/guides/schema-registry.md", func(command string) (string, bool) {
		if strings.Contains(command, "schema check") || strings.HasPrefix(command, "echo hello") {
			command = "! " + command // the page shows that these fail
		}
		return sh.runAsShown(addresses.Replace(command))
	})
}
