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

// The go in this test is the one that Go 1.26 fetches for go.mod. It ends the release at the first build.
func TestReleaseIsBuiltWithTheNewestPatchOfGo(t *testing.T) {
	sh := newShell(t).withHelm(t)
	sh.run(t, `
		cat >bin/go <<-'END'
			#!/bin/sh
			case "$*" in
			"env GOVERSION") echo go1.27.0 ;;
			"list -m "*go@1.27) test -z "${OFFLINE:-}" && echo 1.27.99 ;;
			build* | run* | test*) echo "compiled by $GOTOOLCHAIN" >&2 && exit 1 ;;
			esac
		END
		chmod +x bin/go`)
	for environment, want := range map[string]string{
		"GOTOOLCHAIN=":           "compiled by go1.27.99",
		"GOTOOLCHAIN=local":      "compiled by go1.27.99",
		"GOTOOLCHAIN=go1.27.12":  "compiled by go1.27.12",
		"GOTOOLCHAIN= OFFLINE=1": "cannot find the newest patch of Go 1.27",
	} {
		err := sh.try(t, environment+` make -s -C "$CHECKOUT" release VERSION=1.2.0 PLATFORMS=linux/amd64 DIST="$PWD/dist"`)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s make release: got %v, want %q", environment, err, want)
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
