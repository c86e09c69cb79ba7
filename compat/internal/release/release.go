// Package release builds earlier releases of gregor.
package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"gregor/compat/harness"
)

// Build builds a commit from the history of this clone, once.
func Build(t *testing.T, commit string) (binary string) {
	const script = `git archive "$0" | tar -x -C "$1" && go -C "$1" build -o "$2" ./cmd/gregor`
	err := harness.Once("release-"+commit, func(cache string) error {
		binary = filepath.Join(cache, "bin", "release-"+commit)
		if _, err := os.Stat(binary); err == nil {
			return nil
		}
		build := exec.CommandContext(t.Context(), "sh", "-c", script, commit, t.TempDir(), binary)
		build.Dir = filepath.Dir(harness.CompatDir(t))
		build.Stderr = t.Output()
		return build.Run()
	})
	if err != nil {
		t.Fatalf("building %s: %v; in a shallow clone, run git fetch --unshallow", commit, err)
	}
	return binary
}
