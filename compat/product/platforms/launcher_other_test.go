//go:build !windows

package platforms

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"gregor/compat/deps"
)

// launcher returns the command that runs a program for Windows, in an installation of Wine that belongs to the test.
func launcher(t *testing.T) []string {
	if runtime.GOARCH != "amd64" {
		t.Skip("needs Wine on amd64")
	}
	wine, err := deps.Wine(t.Context())
	check(t, err)
	prefix := t.TempDir()
	t.Setenv("WINEPREFIX", prefix)
	t.Setenv("WINEDEBUG", "-all")
	t.Setenv("WINEDLLOVERRIDES", "mscoree,mshtml,winemenubuilder.exe=") // no downloads, and no menus for the user
	// Wine's services would keep the pipes of the first program open, so they start now, and stay.
	check(t, exec.Command("wineserver", "--persistent").Run())
	t.Cleanup(func() {
		check(t, exec.Command("wineserver", "--kill").Run())
		check(t, exec.Command("wineserver", "--wait").Run())
	})
	check(t, exec.CommandContext(t.Context(), wine, "wineboot", "--init").Run())

	// Wine 8 lacks the library that gives Go its random numbers. This one forwards the call to an older function.
	library := filepath.Join(prefix, "drive_c/windows/system32/bcryptprimitives.dll")
	if _, err := os.Stat(library); err != nil {
		exports := filepath.Join(prefix, "exports.def")
		check(t, os.WriteFile(exports, []byte("EXPORTS\nProcessPrng = advapi32.SystemFunction036\n"), 0o644))
		output(t, exec.Command("ld", "-m", "i386pep", "--shared", "-e", "0", "-o", library, exports))
	}
	return []string{wine}
}
