package perf

import (
	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// options are what both subcommands need.
type options struct {
	streams terminal.Streams
	cluster connect.Options
	format  terminal.Format
}

// Command returns `gregor cluster perf`.
func Command(s terminal.Streams) *cobra.Command {
	o := &options{streams: s}
	c := &cobra.Command{
		Use:   "perf",
		Short: "Measure throughput and latency",
		Example: `  gregor cluster perf produce load-test
  gregor cluster perf consume load-test`,
	}
	o.cluster.AddFlags(c)
	o.format.AddFlag(c)
	return usage.Parent(c, produceCommand(o), consumeCommand(o))
}
