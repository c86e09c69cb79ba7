package logfiles

import (
	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// Command returns `gregor data log`.
func Command(s terminal.Streams) *cobra.Command {
	return usage.Parent(&cobra.Command{
		Use:   "log",
		Short: "Print and verify segment files",
		Long: `Reads the segment files of gregor or Apache Kafka. It needs no broker, and only
replay and salvage change files.`,
		Example: `  gregor data log verify /var/lib/gregor
  gregor data log dump /var/lib/gregor/orders-0 --records`,
	}, dumpCommand(s), verifyCommand(s), replayCommand(s), salvageCommand(s))
}
