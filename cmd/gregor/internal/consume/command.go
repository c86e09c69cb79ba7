package consume

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/connect"
	"gregor/cmd/gregor/internal/interrupt"
	"gregor/cmd/gregor/internal/position"
	"gregor/cmd/gregor/internal/recordio"
	"gregor/cmd/gregor/internal/terminal"
	"gregor/cmd/gregor/internal/usage"
)

// writeGrace is how long a write may go on after an interrupt. A pager may never take the rest.
const writeGrace = time.Second

type options struct {
	cluster   connect.Options
	selection Selection
	format    terminal.Format
	separator recordio.Separator
}

// Command returns `gregor consume`.
func Command(s terminal.Streams) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Print the records of a topic",
		Long: `Prints the value of each record from the start of the topic, then waits for more.
--format json adds the key, headers, partition, offset and timestamp.

--from and --to apply to each partition. A position is
` + position.Forms + `.

A group resumes at its committed offsets; --from applies where it has none.`,
		Example: `  gregor consume test
  gregor consume orders --from 10m --to end --format json
  gregor consume orders --partition 2 --from 1500 --count 1
  gregor consume orders --group archive --to end >> orders.txt`,
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(o.cluster.CompleteTopics, cobra.ShellCompDirectiveNoFileComp),
		RunE: func(c *cobra.Command, args []string) error {
			o.selection.Topic = args[0]
			switch {
			case c.Flags().Changed("count") && o.selection.Count < 1:
				return fmt.Errorf("--count %d must be 1 or more", o.selection.Count)
			case c.Flags().Changed("group") && o.selection.Group == "":
				return errors.New("--group is empty; name a group, or omit the flag to read without committing")
			case o.format == terminal.JSON && o.separator != nil:
				return errors.New("--key-separator is for text; JSON always has the key")
			case o.selection.Group != "" && len(o.selection.Partitions) > 0:
				return errors.New("a group assigns the partitions itself; omit --partition or --group")
			}
			ctx, stop := interrupt.Context(c.Context())
			defer stop()
			return o.run(ctx, s)
		},
	}
	o.cluster.AddFlags(c)
	o.format.AddFlag(c)
	o.selection.From.AddFlag(c, "from", "o", "where to begin (default start)")
	o.selection.To.AddFlag(c, "to", "", "stop before this position, at the latest at the present end")
	f := c.Flags()
	f.StringVarP(&o.selection.Group, "group", "g", "", "join this consumer group and commit what was printed")
	f.StringArrayVarP(&o.selection.Partitions, "partition", "p", nil, "read only these `PARTITIONS`, such as 0-3,7")
	f.Int64VarP(&o.selection.Count, "count", "c", 0, "stop after this many records")
	f.BoolVar(&o.selection.Uncommitted, "read-uncommitted", false, "include open and aborted transactions")
	f.VarP(&o.separator, "key-separator", "K", `print the key and this text, such as : or '\t', before the value`)
	_ = c.RegisterFlagCompletionFunc("group", o.cluster.CompleteGroups) // the flag exists
	return c
}

func (o *options) run(ctx context.Context, s terminal.Streams) error {
	finished, err := o.print(ctx, s)
	// An interrupt is the usual way to stop following, but a script must not take part of an export for all of it.
	if hasEnd := o.selection.To.IsSet() || o.selection.Count > 0; err == nil && ctx.Err() != nil && hasEnd && !finished {
		return errors.New("interrupted; the output is incomplete")
	}
	return err
}

// print reports whether it has printed the whole selection.
func (o *options) print(ctx context.Context, s terminal.Streams) (finished bool, err error) {
	ctx, stop := interrupt.OnClosedPipe(ctx, s.Out)
	defer stop()
	reader, err := NewReader(ctx, &o.cluster, o.selection, s.Err)
	if err != nil {
		if ctx.Err() != nil {
			return false, nil
		}
		return false, err
	}
	writer := recordio.NewWriter(s, o.format, o.separator)
	err = reader.Run(ctx, func(records []*kgo.Record) error {
		err := write(ctx, writer, records)
		if errors.Is(err, syscall.EPIPE) {
			return errStop
		}
		return err
	})
	return reader.complete, err
}

// write abandons a write that stays blocked after ctx has ended.
func write(ctx context.Context, writer *recordio.Writer, records []*kgo.Record) error {
	done := make(chan error, 1)
	go func() { done <- writer.Write(records) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(writeGrace):
		return errStop
	}
}
