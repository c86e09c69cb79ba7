// Java accepts certificates with a negative serial number, and some old authorities have issued them. crypto/tls parses
// what a peer presents, and only a main package can tell it to accept them too.
//go:debug x509negativeserial=1

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/command/apply"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/cmd/gregor/internal/command/kafkatools"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/files/ownership"
	"gregor/internal/problem/advice"
	"gregor/internal/problem/paste"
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
	if name, ok := kafkatools.Name(os.Args[0]); ok {
		ctx := connect.WithEnvironment(context.Background(), os.Environ())
		os.Exit(kafkatools.Run(ctx, name, os.Args[1:], terminal.NewStreams(os.Stdin, os.Stdout, os.Stderr)))
	}
	os.Exit(run(os.Args[1:], streams{in: os.Stdin, out: os.Stdout, err: os.Stderr, environ: os.Environ(), signals: notify}))
}

// run is the whole program. It returns the exit code: 0 for a clean end, 1 for an error, which was printed,
// find.ExitNone for a search without a result, apply.ExitDiffers for a failed check, and exitWrongSetting for systemd.
func run(args []string, s streams) int {
	root := rootFor(args, s)
	root.SetArgs(args)
	command, err := root.ExecuteContextC(connect.WithEnvironment(context.Background(), s.environ))
	if err == nil {
		return 0
	}
	if ownership.Refused(err) {
		err = ownership.Explain(err)
	}
	for line := range strings.Lines(advice.Of(err).With(connect.GivenFlags(command))) {
		if !paste.IsLine(line) {
			line = "gregor: " + line
		}
		fmt.Fprintln(s.withPriorities(s.err), terminal.Escape(strings.TrimSuffix(line, "\n")))
	}
	if errors.Is(err, find.ErrNone) {
		return find.ExitNone
	}
	if errors.Is(err, apply.ErrDiffers) {
		return apply.ExitDiffers
	}
	if failsUnit(err) {
		return exitWrongSetting
	}
	return 1
}

// The libraries' initialization and one client just fill the heap at which Go first collects garbage. quickGCPercent
// doubles that size.
const defaultGCPercent, quickGCPercent = 100, 200

// rootFor returns a tree that has the command of args. Scripts run produce and consume once for each record, and
// building all other commands would take a fifth of that time. Reading and writing schemas leaves so much garbage that
// apply gains from the larger heap too.
func rootFor(args []string, s streams) *cobra.Command {
	alone := map[string]func(terminal.Streams) *cobra.Command{
		"produce": produce.Command, "consume": consume.Command, "apply": apply.Command,
	}
	if len(args) == 0 || alone[args[0]] == nil {
		return rootCommand(s)
	}
	if percent := debug.SetGCPercent(quickGCPercent); percent != defaultGCPercent {
		debug.SetGCPercent(percent) // GOGC has chosen it
	}
	root := bareRoot(s)
	root.AddCommand(alone[args[0]](s.terminal()))
	return root
}

func rootCommand(s streams) *cobra.Command {
	root := bareRoot(s)
	addCommands(root, s)
	return root
}

func bareRoot(s streams) *cobra.Command {
	root := usage.Parent(&cobra.Command{
		Use:   "gregor",
		Short: "A Kafka broker in one binary",
		Long:  "gregor is a Kafka broker in one binary, and a command line for any Kafka cluster.",
		Example: `  gregor serve
  gregor topic create orders -p 3
  echo hello | gregor produce orders
  gregor consume orders --to end
  source <(gregor completion bash)`,
		SilenceErrors: true,
		SilenceUsage:  true,
	})
	addVersion(root, versionCommand(s.out))
	root.SetFlagErrorFunc(usage.FlagError)
	root.SetOut(s.out)
	root.SetErr(s.err)

	root.CompletionOptions.HiddenDefaultCmd = true
	return root
}

// addVersion adds the command, and --version as another way to run it. Cobra's own flag would need a template for the
// same line, and any use of text/template stops the linker from dropping unused methods, which costs megabytes.
func addVersion(root, version *cobra.Command) {
	root.AddCommand(version)
	asked := root.Flags().BoolP("version", "v", false, "print the version")
	root.RunE = func(c *cobra.Command, args []string) error {
		if *asked {
			return version.RunE(c, args)
		}
		return c.Help()
	}
}

func versionCommand(out io.Writer) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: "  gregor version",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprintln(out, "gregor "+versionLine())
			return err
		},
	}
}
