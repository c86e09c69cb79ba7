package restore

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/term/terminal"
)

// RecallCommand returns "gregor data recall" without the flags for the broker's settings. run calls
// MetadataTools.Recall.
func RecallCommand(t terminal.Streams, run func(context.Context, broker.RecallOptions) error) *cobra.Command {
	return &cobra.Command{
		Use:   "recall [TOPIC...]",
		Short: "Bring the remote records of tiered topics back to the disk",
		Long: `Downloads the records that are only in the remote store into the data directory
of a stopped single broker, and turns tiering off for their topics. Run it
before an export, because Apache Kafka cannot read that store.

Without a TOPIC, it takes all tiered topics. It only reads the store. If it is
interrupted, run it again.`,
		Example: `  gregor data recall --config /etc/gregor/server.properties
  gregor data recall orders --data-dir data --set gregor.remote.url=file:///mnt/tier`,
		RunE: func(c *cobra.Command, topics []string) error {
			steps := &stepProgress{streams: t, printed: time.Now()}
			defer steps.close()
			return run(c.Context(), broker.RecallOptions{Topics: topics, Progress: steps.set, Waiting: steps.wait})
		},
	}
}
