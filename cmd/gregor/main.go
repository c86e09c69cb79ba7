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
	"strings"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/command/acl"
	"gregor/cmd/gregor/internal/command/apply"
	"gregor/cmd/gregor/internal/command/archives"
	"gregor/cmd/gregor/internal/command/backup"
	"gregor/cmd/gregor/internal/command/cluster"
	"gregor/cmd/gregor/internal/command/configcheck"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/debug"
	"gregor/cmd/gregor/internal/command/explain"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/command/health"
	"gregor/cmd/gregor/internal/command/logfiles"
	"gregor/cmd/gregor/internal/command/mirror"
	"gregor/cmd/gregor/internal/command/partitions"
	"gregor/cmd/gregor/internal/command/perf"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/command/profile"
	"gregor/cmd/gregor/internal/command/queue"
	"gregor/cmd/gregor/internal/command/quota"
	"gregor/cmd/gregor/internal/command/repair"
	"gregor/cmd/gregor/internal/command/schemas"
	"gregor/cmd/gregor/internal/command/scrub"
	"gregor/cmd/gregor/internal/command/security"
	"gregor/cmd/gregor/internal/command/stats"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/cmd/gregor/internal/command/txn"
	"gregor/cmd/gregor/internal/command/user"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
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

// run is the whole program. It returns the exit code: 0 for a clean end, 1 for an error, which was printed,
// find.ExitNone for a search without a result, and apply.ExitDiffers for a failed check.
func run(args []string, s streams) int {
	root := rootCommand(s)
	root.SetArgs(args)
	command, err := root.ExecuteContextC(connect.WithEnvironment(context.Background(), s.environ))
	if err == nil {
		return 0
	}
	for line := range strings.Lines(terminal.WithFlags(err.Error(), connect.GivenFlags(command))) {
		fmt.Fprintln(s.err, "gregor: "+terminal.Escape(strings.TrimSuffix(line, "\n")))
	}
	if errors.Is(err, find.ErrNone) {
		return find.ExitNone
	}
	if errors.Is(err, apply.ErrDiffers) {
		return apply.ExitDiffers
	}
	return 1
}

func rootCommand(s streams) *cobra.Command {
	root := usage.Parent(&cobra.Command{
		Use:   "gregor",
		Short: "A Kafka broker in one binary",
		Long:  "gregor is a Kafka broker in one binary, and a command line for any Kafka cluster.",
		Example: `  gregor serve
  gregor topic create orders -p 3
  echo hello | gregor produce orders
  gregor consume orders --to end`,
		SilenceErrors: true,
		SilenceUsage:  true,
	})
	addVersion(root, versionCommand(s.out))
	root.SetFlagErrorFunc(usage.FlagError)
	root.SetOut(s.out)
	root.SetErr(s.err)

	t := s.terminal()
	clusterCommand := cluster.Command(t)
	clusterCommand.AddCommand(recoverCommand(s))
	configCommand := configs.Command(t)
	configCommand.AddCommand(configcheck.Command(t, &checkedSettings{environ: s.environ}))
	addGroup(root, "Run a broker:", serveCommand(s), reloadCommand(s), explain.Command(t), partitions.Command(t),
		repair.Command(t), scrub.Command(t), backup.Command(t), mirror.Command(t), security.Command(t, &brokerSettings{streams: s}))
	addGroup(root, "Write and read records (any Kafka):",
		produce.Command(t), consume.Command(t), find.Command(t), schemas.Command(t), queue.Command(t), perf.Command(t))
	addGroup(root, "Manage a cluster (any Kafka):",
		topic.Command(t), group.Command(t), txn.Command(t), configCommand, health.Command(t), stats.Command(t),
		clusterCommand, cluster.ReplicasCommand(t), user.Command(t, &brokerSettings{streams: s}), acl.Command(t),
		quota.Command(t), apply.Command(t), profile.Command(t), debug.Command(t, versionLine))
	addGroup(root, "Work with data directories:",
		logfiles.Command(t), archives.Command(t), importCommand(s), exportKRaftCommand(s), exportZooKeeperCommand(s),
		metaCommand(s), restoreCommand(s), recallCommand(s))
	return root
}

// addGroup adds commands that the help lists under one title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range commands {
		c.GroupID = title
		root.AddCommand(c)
	}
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
