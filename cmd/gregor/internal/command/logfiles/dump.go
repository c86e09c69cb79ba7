package logfiles

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/log/batch"
)

type dumper struct {
	format  terminal.Format
	records bool

	out     *bufio.Writer
	reader  batch.Reader
	json    *recordio.Writer // for records; it is never used together with out
	scratch kgo.Record
}

func dumpCommand(s terminal.Streams) *cobra.Command {
	var d dumper
	c := &cobra.Command{
		Use:   "dump PATH...",
		Short: "Print the batches and records in segment files",
		Long: `Prints one line for each batch. A path is a segment, a partition's directory or a
data directory. Each file is printed up to its first damage.

With --records --format json, only the records are printed, in the form that
produce reads. They include the records of aborted transactions.`,
		Example: `  gregor data log dump orders-0/00000000000000000000.log
  gregor data log dump orders-0 --records
  gregor data log dump orders-0 --records --format json | gregor produce saved --format json`,
		Args: usage.Args,
		RunE: func(_ *cobra.Command, paths []string) error {
			segments, err := find(paths)
			if err != nil {
				return err
			}
			warnOfCommitLogs(s, segments)
			d.out, d.json = bufio.NewWriter(s.Out), recordio.NewWriter(s, terminal.JSON, nil)
			return d.dump(segments)
		},
	}
	d.format.AddFlag(c)
	c.Flags().BoolVar(&d.records, "records", false, "print keys, values and headers")
	return c
}

func (d *dumper) dump(segments []segment) error {
	var s scanner
	var problems []error
	for _, seg := range segments {
		if d.format == terminal.Text {
			fmt.Fprintf(d.out, "%s:\n", terminal.Escape(seg.path))
		}
		problems = append(problems, s.scan(seg, func(b *checkedBatch) error { return d.printBatch(seg.path, b) }))
		if err := cmp.Or(d.out.Flush(), d.json.Flush()); err != nil {
			return err
		}
	}
	return errors.Join(problems...)
}

func (d *dumper) printBatch(file string, b *checkedBatch) (err error) {
	switch {
	case d.format == terminal.Text:
		_, err = fmt.Fprintln(d.out, summarize(file, b))
	case !d.records:
		err = terminal.WriteJSON(d.out, summarize(file, b))
	}
	if err != nil || !d.records || b.Magic == 2 && b.header.Control() {
		return err
	}
	var record batch.Record
	for err = d.reader.Reset(b.data, 0); err == nil && d.reader.Next(&record); {
		err = d.printRecord(&record)
	}
	return err
}

func (d *dumper) printRecord(r *batch.Record) error {
	if d.format == terminal.JSON {
		d.scratch = kgo.Record{Offset: r.Offset, Timestamp: time.UnixMilli(r.Timestamp), Key: r.Key, Value: r.Value}
		for h := range r.Headers.All() {
			d.scratch.Headers = append(d.scratch.Headers, kgo.RecordHeader(h))
		}
		return d.json.Buffer(&d.scratch)
	}
	fmt.Fprintf(d.out, "  offset=%d time=%s key=%s value=%s", r.Offset, timeText(r.Timestamp), quote(r.Key), quote(r.Value))
	for h := range r.Headers.All() {
		fmt.Fprintf(d.out, " header=%q:%s", h.Key, quote(h.Value))
	}
	return d.out.WriteByte('\n')
}

func quote(b []byte) string {
	if b == nil {
		return "null"
	}
	return strconv.Quote(string(b))
}
