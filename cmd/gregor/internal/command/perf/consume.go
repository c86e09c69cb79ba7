package perf

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
)

func consumeCommand(o *options) *cobra.Command {
	selection := consume.Selection{To: changes.End()}
	c := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Read a topic to its end and report throughput",
		Long:  "Reads and discards the records of a topic, without a group. Ctrl-C ends the run and prints the result.",
		Example: `  gregor cluster perf consume load-test
  gregor cluster perf consume orders --from 1h --count 1000000 --format json`,
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(o.cluster.CompleteTopics, cobra.ShellCompDirectiveNoFileComp),
		RunE: func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("count") && selection.Count < 1 {
				return fmt.Errorf("--count %d must be 1 or more", selection.Count)
			}
			selection.Topics = args
			ctx, stop := terminal.OnInterrupt(c.Context())
			defer stop()
			return o.measureReading(ctx, selection)
		},
	}
	admin.AddPositionFlag(c, &selection.From, "from", "o", "where to begin, as for consume (default start)")
	c.Flags().Int64VarP(&selection.Count, "count", "c", 0, "stop after this many records")
	return c
}

func (o *options) measureReading(ctx context.Context, selection consume.Selection) error {
	reader, err := consume.NewReader(ctx, &o.cluster, selection, o.streams.Err)
	if err != nil {
		return err
	}
	bar := terminal.NewProgressBar(o.streams, "Consuming", terminal.Records)
	var count, bytes int64
	var elapsed time.Duration
	began, expected := time.Now(), reader.Expected()
	err = reader.Run(ctx, func(records []*kgo.Record) error {
		for _, record := range records {
			bytes += int64(len(record.Key) + len(record.Value))
		}
		count += int64(len(records))
		elapsed = time.Since(began)
		bar.Set(count, expected)
		return nil
	})
	bar.Close()
	if err != nil {
		return err
	}
	if count == 0 {
		return advice.Errorf("no records were read from topic %q; write some with %s",
			selection.Topics[0], advice.Command("cluster perf produce"))
	}
	r := newResult(count, bytes, elapsed)
	return o.format.Print(o.streams.Out, r, r.print)
}
