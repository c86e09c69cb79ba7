package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/consume"
	"gregor/cmd/gregor/internal/produce"
	"gregor/cmd/gregor/internal/terminal"
	"gregor/cmd/gregor/internal/usage"
)

// streams are what a command reads and writes besides files and sockets, so that tests can hand in their own.
type streams struct {
	in       io.Reader
	out, err io.Writer
	environ  []string
	signals  func() (signals <-chan os.Signal, stop func()) // begins to deliver them; called by serve alone: they end any other command at once
}

func (s streams) terminal() terminal.Streams { return terminal.NewStreams(s.in, s.out, s.err) }

func main() {
	os.Exit(run(os.Args[1:], streams{in: os.Stdin, out: os.Stdout, err: os.Stderr, environ: os.Environ(), signals: notify}))
}

// run is the whole program. It returns the exit code: 0 for a clean end, 1 for an error, which was printed.
func run(args []string, s streams) int {
	root := &cobra.Command{
		Use:           "gregor",
		Short:         "A Kafka broker in one binary",
		Long:          "gregor is a broker that Kafka's clients speak to. `gregor serve` runs it.",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          usage.UnknownCommand,
		RunE:          func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(usage.FlagError)
	root.SetArgs(args)
	root.SetOut(s.out)
	root.SetErr(s.err)
	root.AddCommand(serveCommand(s), partitionsCommand(s), reloadCommand(s), importCommand(s), exportKRaftCommand(s), exportZooKeeperCommand(s), metaCommand(s), versionCommand(s.out))
	root.AddCommand(produce.Command(s.terminal()), consume.Command(s.terminal()))
	err := root.Execute()
	if err == nil {
		return 0
	}
	for line := range strings.Lines(err.Error()) {
		fmt.Fprintln(s.err, "gregor: "+terminal.Escape(strings.TrimSuffix(line, "\n")))
	}
	return 1
}

func versionCommand(out io.Writer) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprintln(out, "gregor "+versionLine())
			return err
		},
	}
}
