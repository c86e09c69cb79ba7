package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/deps"
)

// withHelm puts Helm into the PATH of the scripts.
func (s shell) withHelm(t *testing.T) shell {
	t.Helper()
	helm, err := deps.Helm(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.run(t, "mkdir -p bin")
	if err := os.Symlink(helm, filepath.Join(s.dir, "bin", "helm")); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestReleaseRefusesBeforeItBuilds(t *testing.T) {
	sh := newShell(t).withHelm(t)
	for arguments, want := range map[string]string{
		"VERSION=v1.2.0":                   `"v1.2.0" is not the number of a release`,
		"VERSION=1.2":                      `"1.2" is not the number of a release`,
		"VERSION=1.2.0+3.g1a2b3c4":         "is not the number of a release",
		"VERSION=1.2.0 IMAGE=gregor:1.2.0": "without a tag",
		"VERSION=1.2.0":                    "is not empty",
	} {
		err := sh.try(t, `make -s -C "$CHECKOUT" release DIST="$PWD" `+arguments)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("make release %s: got %v, want %q", arguments, err, want)
		}
	}
}

func TestWorkflows(t *testing.T) {
	actionlint, err := deps.Actionlint(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	newShell(t, "ACTIONLINT="+actionlint).run(t, `cd "$CHECKOUT" && "$ACTIONLINT" .github/workflows/*.yml`)
}
