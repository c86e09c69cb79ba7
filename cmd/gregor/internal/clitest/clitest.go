package clitest

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/term/terminal"
)

// Command runs a command in the test's process.
type Command struct {
	T        testing.TB
	Build    func(terminal.Streams) *cobra.Command
	Flags    []string // follow the arguments of every run
	Stdin    string
	Terminal bool // whether the streams claim to be terminals
}

// Run runs the command and returns what it wrote.
func (c Command) Run(args ...string) (stdout, stderr string, err error) {
	var out, errOut strings.Builder
	command := c.Build(terminal.Streams{
		In: strings.NewReader(c.Stdin), Out: &out, Err: &errOut,
		InIsTerminal: c.Terminal, OutIsTerminal: c.Terminal, ErrIsTerminal: c.Terminal,
	})
	command.SilenceErrors, command.SilenceUsage = true, true
	command.SetOut(&out)
	command.SetErr(&errOut)
	command.SetArgs(append(append([]string{}, args...), c.Flags...))
	err = command.ExecuteContext(c.T.Context())
	return out.String(), errOut.String(), err
}

// Output returns the standard output of a run that must succeed.
func (c Command) Output(args ...string) string {
	c.T.Helper()
	stdout, stderr, err := c.Run(args...)
	if err != nil {
		c.T.Fatalf("%q: %v\n%s%s", args, err, stdout, stderr)
	}
	return stdout
}

// Prints checks that a run succeeds and that its output contains want, with runs of spaces reduced to one.
func (c Command) Prints(want string, args ...string) {
	c.T.Helper()
	stdout := c.Output(args...)
	words := strings.FieldsFunc(stdout, func(r rune) bool { return r == ' ' })
	if !strings.Contains(strings.Join(words, " "), want) {
		c.T.Errorf("%q: the output lacks %q:\n%s", args, want, stdout)
	}
}

// Previews runs a destructive command with --dry-run, and on a terminal whose user declines. The caller checks that
// nothing has changed.
func (c Command) Previews(args ...string) {
	c.T.Helper()
	c.Terminal, c.Stdin = true, "n\n"
	c.Fails(terminal.ErrDeclined.Error(), args...)
	c.Prints("Dry run", append(args, "--dry-run")...)
}

// Fails checks that a run fails with an error that contains want.
func (c Command) Fails(want string, args ...string) {
	c.T.Helper()
	if stdout, _, err := c.Run(args...); err == nil || !strings.Contains(err.Error(), want) {
		c.T.Errorf("%q: got error %v, want %q\n%s", args, err, want, stdout)
	}
}

// Check ends the test if err is not nil.
func Check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
