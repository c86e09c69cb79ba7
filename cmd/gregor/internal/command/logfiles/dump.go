package logfiles

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"slices"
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
	line    []byte
}

// writeTo must be called before anything is printed.
func (d *dumper) writeTo(s terminal.Streams) {
	d.out, d.json = bufio.NewWriterSize(s.Out, 64<<10), recordio.NewWriter(s, terminal.JSON, nil)
}

func (d *dumper) flush() error { return cmp.Or(d.out.Flush(), d.json.Flush()) }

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
			d.writeTo(s)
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
		if err := d.flush(); err != nil {
			return err
		}
	}
	return errors.Join(problems...)
}

func (d *dumper) printBatch(file string, b *checkedBatch) (err error) {
	switch {
	case d.format == terminal.Text:
		err = d.writeLine(summarize(file, b).appendText(d.line[:0]))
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
	line := appendNumber(d.line[:0], "  offset=", r.Offset)
	line = appendTime(line, r.Timestamp)
	line = appendQuoted(append(line, " key="...), r.Key)
	line = appendQuoted(append(line, " value="...), r.Value)
	for h := range r.Headers.All() {
		line = strconv.AppendQuote(append(line, " header="...), h.Key)
		line = appendQuoted(append(line, ':'), h.Value)
	}
	return d.writeLine(line)
}

// writeLine keeps the line's memory for the next one.
func (d *dumper) writeLine(line []byte) error {
	d.line = append(line, '\n')
	_, err := d.out.Write(d.line)
	return err
}

// appendQuoted quotes as strconv does, which is slow enough to be left the rest from the first unusual byte on.
func appendQuoted(line, b []byte) []byte {
	if b == nil {
		return append(line, "null"...)
	}
	line = append(line, '"')
	for i, c := range b {
		switch {
		case c == '"' || c == '\\':
			line = append(line, '\\')
		case c < ' ' || c > '~':
			opening := len(line)
			return slices.Delete(strconv.AppendQuote(line, string(b[i:])), opening, opening+1)
		}
		line = append(line, c)
	}
	return append(line, '"')
}
