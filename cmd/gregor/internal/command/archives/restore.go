package archives

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/topickey"
	"gregor/log/batch"
)

type restorer struct {
	*admin.Session
	selection
	topic     string
	replicas  int16
	allowGaps bool
}

// restored is the result for one partition.
type restored struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	broker.ArchiveRange
	Records int64 `json:"records"`
}

func restoreCommand(s terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "restore TOPIC DIR...",
		Short: "Make a new topic from archived records",
		Long: `Creates a topic with the archived records in their partitions, at their original
offsets, with their keys, headers and timestamps. Aborted records are left out. The
topic has unlimited retention, and must not exist yet.

Every file is verified first. If offsets are missing or damaged, nothing is created
unless --allow-gaps is given. The same holds if two files have different records at
one offset.`,
		Example: `  gregor data archive restore orders /mnt/archive --as orders-2025
  gregor data archive restore orders /mnt/broker1 /mnt/broker2 --as audit --partition 2 --from 1500`,
		Args: usage.Args,
	}
	r := restorer{Session: admin.NewSession(c, s)}
	r.addFlags(c)
	f := c.Flags()
	f.StringVar(&r.topic, "as", "", "the `NAME` of the new topic (default: that of the archived one)")
	f.Int16Var(&r.replicas, "replication-factor", -1, "copies of each partition; -1 is the broker's default")
	f.BoolVar(&r.allowGaps, "allow-gaps", false, "restore the intact files even if offsets are missing")
	c.RunE = r.Run(func(_ context.Context, args []string) error {
		r.topic = cmp.Or(r.topic, args[0])
		ctx, stop := r.UntilInterrupted()
		defer stop()
		return r.restore(ctx, args[0], args[1:])
	})
	return c
}

func (r *restorer) restore(ctx context.Context, original string, dirs []string) error {
	found, count, err := r.find(original, dirs)
	if err != nil {
		return err
	}
	warnOfDoubts(r.Streams, found)
	target := changes.Restore{Cluster: r.Transport(), Topic: r.topic, Timeout: r.Connection.Timeout}
	if err := target.Validate(ctx, count, r.replicas); err != nil { // before the long verification
		if changes.NamedSetting(err, topickey.Restoring) != "" {
			return errors.New("this broker cannot restore at the original offsets; " +
				"pipe gregor data archive cat --format json into gregor produce --format json")
		}
		return err
	}
	if err := r.verify(ctx, &found); err != nil {
		return err
	}
	if err := target.Create(ctx, count, r.replicas); err != nil {
		return err
	}
	r.AwaitTopics(ctx, count, r.topic)
	var results []restored
	for _, p := range found.Partitions {
		copier := target.Copier(p.Partition)
		err := r.copyPartition(ctx, copier, p)
		result := r.describe(copier.Result)
		if err != nil {
			return r.unfinished(err, len(results), len(found.Partitions), result)
		}
		results = append(results, result)
	}
	if err := target.Finish(ctx); err != nil {
		return r.notWritable(err)
	}
	return r.Print(results, func(page *terminal.Page) {
		page.Row("TOPIC", "PARTITION", "OFFSETS", "RECORDS")
		for _, p := range results {
			page.Row(p.Topic, p.Partition, p.ArchiveRange.String(), p.Records)
		}
		page.Linef("The topic has unlimited retention. Delete it when it is no longer needed.")
	})
}

// verify leaves only intact segments in found, and fails if that is less than the user has asked for.
func (r *restorer) verify(ctx context.Context, found *broker.Archives) error {
	missing := found.Problems
	var hidden []error
	for _, p := range found.Partitions {
		wanted := r.within(p)
		p.Segments = slices.DeleteFunc(p.Segments, func(s *broker.ArchiveSegment) bool {
			if s.Next <= wanted.From || s.From >= wanted.Next {
				return true
			}
			err := s.Verify(ctx)
			if err != nil && ctx.Err() == nil {
				r.Warnf("%v", err)
			}
			return err != nil
		})
		for _, gap := range p.Gaps(wanted) {
			missing = append(missing, errors.New(describeGap(p, gap)))
		}
		hidden = append(hidden, divergences(ctx, p, wanted)...)
	}
	found.Partitions = slices.DeleteFunc(found.Partitions, func(p *broker.ArchivePartition) bool {
		return len(p.Segments) == 0
	})
	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted before anything was created")
	case len(found.Partitions) == 0:
		return errors.Join(append(missing, errors.New("no intact segment has the selected partitions and offsets"))...)
	case len(missing) > 0 && !r.allowGaps:
		return errors.Join(append(missing, errors.New("nothing was created; add folders, or --allow-gaps"))...)
	case len(hidden) > 0 && !r.allowGaps:
		return errors.Join(append(hidden, errors.New("nothing was created; restore each history to a topic of its own, "+
			"or leave out the hidden records with --allow-gaps"))...)
	}
	for _, err := range slices.Concat(missing, hidden) {
		r.Warnf("%v", err)
	}
	return nil
}

func (r *restorer) copyPartition(ctx context.Context, c *changes.Copier, p *broker.ArchivePartition) error {
	var reader batch.Reader
	wanted := r.within(p)
	if err := c.Begin(ctx, wanted.From); err != nil {
		return err
	}
	err := p.Read(ctx, wanted, broker.ArchiveVisitor{
		Batch: func(b *broker.ArchiveBatch) error {
			if b.Marker || b.Aborted {
				return nil
			}
			err := eachRecord(&reader, b, wanted.Next, func(record *batch.Record) error {
				return c.Add(ctx, record, b.Codec)
			})
			if err != nil {
				return err
			}
			return c.EndBatch(ctx)
		},
		Problem: func(err error) error { return err },
		Gap:     func(broker.ArchiveRange) error { return nil }, // verify has dealt with them
	})
	if err != nil {
		return err
	}
	return c.Flush(ctx)
}

func (r *restorer) describe(p changes.Restored) restored {
	return restored{r.topic, p.Partition, broker.ArchiveRange{From: p.From, Next: p.Next}, p.Records}
}

func (r *restorer) notWritable(err error) error {
	return fmt.Errorf("all records are restored, but topic %q refuses other writes until its setting %s is "+
		"removed: %w", r.topic, topickey.Restoring, r.Connection.Explain(err))
}

// unfinished says what a failed run has left.
func (r *restorer) unfinished(cause error, complete, all int, last restored) error {
	if errors.Is(cause, context.Canceled) {
		cause = errors.New("interrupted")
	}
	return advice.Errorf("%v\ntopic %q is incomplete, and keeps %s=true: %d of %s restored, and %s of partition %d. "+
		"Remove it with %s, and restore again", r.Connection.Explain(cause), r.topic, topickey.Restoring,
		complete, terminal.Count(all, "partition"), terminal.Count(last.Records, "record"), last.Partition,
		advice.Command("topic delete", advice.Operand(r.topic)))
}
