package security

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// patience bounds every wait. It catches a hang and measures nothing.
const patience = 2 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// bounded returns a context that ends with the test or with our patience.
func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// contains returns an error unless text has all the parts.
func contains(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("%q is missing in:\n%s", part, text)
		}
	}
	return nil
}

// output runs a command that must succeed, and returns its standard output.
func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

// folder is a temporary directory for settings, keys and stores.
type folder struct {
	t   *testing.T
	dir string
	env []string // of gregor's commands
}

func newFolder(t *testing.T) folder { return folder{t: t, dir: t.TempDir()} }

func (f folder) path(name string) string { return filepath.Join(f.dir, name) }

func (f folder) read(name string) string {
	f.t.Helper()
	data, err := os.ReadFile(f.path(name))
	must(f.t, err)
	return string(data)
}

// write writes a file and returns its path.
func (f folder) write(name string, lines ...string) string {
	f.t.Helper()
	must(f.t, os.WriteFile(f.path(name), []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	return f.path(name)
}

// run runs a command line of single words in the folder. The further arguments may contain spaces.
func (f folder) run(line string, more ...string) {
	f.t.Helper()
	args := append(strings.Fields(line), more...)
	if args[0] == "keytool" {
		args = append(args, "-noprompt", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC")
	}
	cmd := exec.CommandContext(f.t.Context(), args[0], args[1:]...)
	cmd.Dir = f.dir
	output(f.t, cmd)
}
