package archives

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/cmd/gregor/internal/command/logfiles"
	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/log/batch"
)

type printer struct {
	selection
	format               terminal.Format
	separator            recordio.Separator
	uncommitted, batches bool

	out    *bufio.Writer
	writer *recordio.Writer
	reader batch.Reader
}

func catCommand(s terminal.Streams) *cobra.Command {
	var pr printer
	c := &cobra.Command{
		Use:   "cat TOPIC DIR...",
		Short: "Print archived records",
		Long: `Prints records as gregor consume does, one partition after the other. An offset
that several brokers have archived is printed once, and aborted records are not.

Missing offsets are reported on standard error. A damaged file is printed up to the
damage, and named; the command goes on with the next file, and fails in the end.`,
		Example: `  gregor data archive cat orders /mnt/archive
  gregor data archive cat orders /mnt/archive --partition 2 --from 1500 --to 1600 --format json`,
		Args: usage.Args,
		RunE: func(c *cobra.Command, args []string) error {
			if pr.separator != nil && (pr.format == terminal.JSON || pr.batches) {
				return errors.New("--key-separator is for records as text; omit it, or --format json and --batches")
			}
			found, _, err := pr.find(args[0], args[1:])
			if err != nil {
				return err
			}
			warnOfDoubts(s, found)
			return pr.print(c.Context(), s, found)
		},
	}
	pr.addFlags(c)
	pr.format.AddFlag(c)
	f := c.Flags()
	f.VarP(&pr.separator, "key-separator", "K", `print the key and this text, such as : or '\t', before the value`)
	f.BoolVar(&pr.uncommitted, "read-uncommitted", false, "include aborted transactions")
	f.BoolVar(&pr.batches, "batches", false, "print a line for each batch, as gregor data log dump does")
	return c
}

func (pr *printer) print(ctx context.Context, s terminal.Streams, found broker.Archives) error {
	// The record writer flushes after each call. This buffer keeps that from being a system call for each record.
	pr.out = bufio.NewWriterSize(s.Out, 32<<10)
	s.Out = pr.out
	pr.writer = recordio.NewWriter(s, pr.format, pr.separator)
	problems := found.Problems
	for _, p := range found.Partitions {
		r := pr.within(p)
		warnOfDivergences(ctx, s, p, r)
		err := p.Read(ctx, r, broker.ArchiveVisitor{
			Batch: func(b *broker.ArchiveBatch) error { return pr.printBatch(b, r.Next) },
			Problem: func(err error) error {
				problems = append(problems, err)
				return nil
			},
			Gap: func(gap broker.ArchiveRange) error {
				err := pr.out.Flush()
				warnf(s, "%s", describeGap(p, gap))
				return err
			},
		})
		if flushErr := pr.out.Flush(); err != nil || flushErr != nil {
			return errors.Join(append(problems, cmp.Or(err, flushErr))...)
		}
	}
	return errors.Join(problems...)
}

func (pr *printer) printBatch(b *broker.ArchiveBatch, end int64) error {
	if pr.batches {
		return logfiles.PrintBatch(pr.out, pr.format, b.Segment.Path(), b.Position, b.Data)
	}
	if b.Marker || b.Aborted && !pr.uncommitted {
		return nil
	}
	record := kgo.Record{Topic: b.Segment.Topic, Partition: b.Segment.Partition}
	one := []*kgo.Record{&record}
	return eachRecord(&pr.reader, b, end, func(r *batch.Record) error {
		record.Offset, record.Timestamp = r.Offset, time.UnixMilli(r.Timestamp)
		record.Key, record.Value, record.Headers = r.Key, r.Value, record.Headers[:0]
		for h := range r.Headers.All() {
			record.Headers = append(record.Headers, kgo.RecordHeader(h))
		}
		return pr.writer.Write(one)
	})
}

// eachRecord visits the records of b from b.From up to end.
func eachRecord(reader *batch.Reader, b *broker.ArchiveBatch, end int64, visit func(*batch.Record) error) error {
	err := reader.Reset(b.Data, 0)
	for record := new(batch.Record); err == nil && reader.Next(record); {
		if record.Offset < b.From || record.Offset >= end {
			continue
		}
		if err := visit(record); err != nil {
			return err
		}
	}
	if err = cmp.Or(err, reader.Err()); err != nil {
		return fmt.Errorf("%s at byte %d: %w", b.Segment.Path(), b.Position, err)
	}
	return nil
}
