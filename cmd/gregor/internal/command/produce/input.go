package produce

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/files/textfile"
	"gregor/internal/schema/recordjson"
)

const (
	stdinName = "-"
	// jsonExpansion is the most that JSON makes of one byte: \u0000.
	jsonExpansion = 6
	// jsonCutShort is the message of an error that encoding/json does not export.
	jsonCutShort = "unexpected end of JSON input"
)

// input is a file or the standard input. It reads the clock once for each read, instead of once for each record.
type input struct {
	ctx    context.Context
	from   io.Reader
	readAt time.Time
}

// Read returns as soon as the context ends, although a read from a terminal or pipe cannot be cancelled. That read
// may still write to p, so the caller must not use p after such an error.
func (in *input) Read(p []byte) (int, error) {
	if in.ctx.Err() != nil {
		return 0, context.Cause(in.ctx)
	}
	var n int
	done := make(chan error, 1)
	go func() {
		var err error
		n, err = in.from.Read(p)
		done <- err
	}()
	select {
	case err := <-done:
		in.readAt = time.Now()
		return n, err
	case <-in.ctx.Done():
		return 0, context.Cause(in.ctx)
	}
}

// checkFiles finds a mistyped name before anything is written.
func checkFiles(names []string) error {
	for _, name := range names {
		if name == stdinName {
			continue
		}
		info, err := os.Stat(name)
		if err != nil {
			return fmt.Errorf("%w (arguments after the topic are files; pipe text into standard input)", err)
		}
		if info.IsDir() {
			return fmt.Errorf("%s is a directory; name the files in it", name)
		}
	}
	return nil
}

func (o *options) sendFile(ctx context.Context, sender *Sender, name string, stdin io.Reader) error {
	send := o.sendLines
	if o.wholeFile {
		send = o.sendWhole
	}
	if name == stdinName {
		return send(sender, "standard input", &input{ctx: ctx, from: stdin})
	}
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	return send(sender, name, &input{ctx: ctx, from: file})
}

func (o *options) sendWhole(sender *Sender, name string, in *input) error {
	limit := sender.topic.batchBytes
	content, err := io.ReadAll(io.LimitReader(in, int64(limit)+1))
	if err == nil && len(content) > limit {
		err = fmt.Errorf("the record has over %d bytes; %s", limit, sender.sizeAdvice())
	}
	if err == nil && o.schemas.Value != "" {
		var text string
		text, err = textfile.Decode(content)
		content = []byte(text)
	}
	if err == nil {
		record := o.template
		if record.Value = content; o.tombstones && len(content) == 0 {
			record.Value = nil
		}
		err = o.send(sender, &record)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func (o *options) sendLines(sender *Sender, name string, in *input) error {
	limit, parse, isJSON := sender.topic.batchBytes, o.parseText, o.format == terminal.JSON
	if isJSON {
		limit, parse = limit*jsonExpansion, o.parseJSON
	} else if !o.schemas.Empty() {
		limit *= jsonExpansion
	}
	lines := recordio.NewLineReader(in, limit, o.raw || o.delimiter != nil)
	if o.delimiter != nil {
		lines.SplitAt(o.delimiter)
	}
	var record kgo.Record
	for number := 1; ; number++ {
		line, err := lines.Next()
		switch {
		case err == io.EOF:
			return nil
		case errors.Is(err, recordio.ErrLineTooLong):
			err = fmt.Errorf("%w; %s", err, sender.sizeAdvice())
		case errors.Is(err, textfile.ErrInvalid):
			err = fmt.Errorf("%w; to send its bytes as they are, use --raw or --whole-file", err)
		case err == nil && number == 1 && o.expectsText() && lines.LooksBinary(line):
			return fmt.Errorf("%s has NUL bytes, so it is not lines of text; unpack it or save it as UTF-8, send it as "+
				"one record with --whole-file, or cut it at each LF with --raw", name)
		case err == nil && o.isFiller(line):
			continue
		case err == nil:
			if !isJSON && number <= 2 {
				o.warnOfMisreading(name, number, line, lines.SplitsAtCR())
			}
			record = o.template
			record.Timestamp = in.readAt
			if err = parse(line, &record); err != nil {
				break
			}
			if isJSON && !o.warnedExpiry && sender.topic.hasExpired(record.Timestamp, in.readAt) {
				o.warnOfExpiry(name, number, record.Timestamp)
			}
			err = o.send(sender, &record)
		}
		if err != nil {
			return fmt.Errorf("%s, line %d: %w", name, number, err)
		}
	}
}

func (o *options) send(sender *Sender, r *kgo.Record) error {
	if err := o.schemas.encode(r); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok && !o.wholeFile && syntax.Error() == jsonCutShort {
			return fmt.Errorf("%w; write each value on one line, or send a single one with --whole-file", err)
		}
		return err
	}
	if err := o.keys.admit(r); err != nil {
		return err
	}
	o.schemas.watch(r)
	return sender.Send(r, nil)
}

// expectsText reports whether the flags leave no reason for a NUL byte in the input.
func (o *options) expectsText() bool {
	return !o.raw && o.delimiter == nil && bytes.IndexByte(o.separator, 0) < 0
}

// isFiller reports a blank line in a format in which it cannot be a record.
func (o *options) isFiller(line []byte) bool {
	takesEmpty := o.schemas.Value == "" || o.tombstones
	if o.format != terminal.JSON && o.separator == nil && takesEmpty || len(bytes.TrimSpace(line)) > 0 {
		return false
	}
	return o.separator == nil || !bytes.Contains(line, o.separator)
}

// warnOfMisreading looks at the first lines of a text for signs that the user means other records than they will get.
func (o *options) warnOfMisreading(name string, number int, line []byte, splitsAtCR bool) {
	var problem string
	switch {
	case number == 2 && splitsAtCR:
		problem = "its lines end in CR, and each becomes a record; to send it as one record, use --whole-file"
	case number > 1 || o.raw || o.delimiter != nil:
	case bytes.IndexByte(line, '\r') >= 0:
		problem = `line 1 has a CR, which stays in the record; if CR ends your lines, use --delimiter '\r'`
	case o.schemas.Value == "" && recordio.IsKcatJSON(line):
		problem = "it looks like the output of kcat -J, but each line becomes a value; " +
			"to write the records that the lines describe, use --format json"
	}
	if problem != "" {
		fmt.Fprintf(o.warnings, "gregor: warning: %s: %s\n", terminal.Escape(name), problem)
	}
}

// warnOfExpiry reports the first record that the broker will acknowledge although retention may delete it at once.
func (o *options) warnOfExpiry(name string, line int, timestamp time.Time) {
	o.warnedExpiry = true
	fix := `raise retention.ms, or omit "timestamp"`
	if timestamp.UTC().Year() == 1970 {
		fix = "write milliseconds, not seconds"
	}
	fmt.Fprintf(o.warnings, "gregor: warning: %s, line %d: timestamp %d (%s) is older than the topic's retention.ms, "+
		"so the broker may delete such records at once; %s\n",
		terminal.Escape(name), line, timestamp.UnixMilli(), timestamp.UTC().Format(time.RFC3339), fix)
}

// parseText adds a line to r, which has what the flags give every record.
func (o *options) parseText(line []byte, r *kgo.Record) error {
	r.Value = line
	if o.separator != nil {
		var found bool
		if r.Key, r.Value, found = bytes.Cut(line, o.separator); !found {
			return fmt.Errorf("the key separator %q is missing", []byte(o.separator))
		}
		if len(r.Key) == 0 {
			r.Key = nil // as consume prints it; empty keys would all go to one partition
		}
	}
	if o.tombstones && len(r.Value) == 0 {
		r.Value = nil
	}
	return nil
}

// parseJSON is parseText for --format json.
func (o *options) parseJSON(line []byte, r *kgo.Record) error {
	parsed, err := o.parser.Parse(line)
	if errors.Is(err, recordio.ErrKcat) || errors.Is(err, recordjson.ErrDecoded) {
		return err
	}
	if err != nil {
		return fmt.Errorf(`%w; write lines like {"key":"k","value":"v"}, or omit --format json to send them as values`, err)
	}
	r.Value, r.Headers = parsed.Value, append(parsed.Headers, r.Headers...)
	if parsed.Key != nil {
		r.Key = parsed.Key
	}
	if !parsed.Timestamp.IsZero() {
		r.Timestamp = parsed.Timestamp
	}
	if o.keepPartition {
		if r.Partition = parsed.Partition; r.Partition < 0 {
			return errors.New(`--keep-partition needs a "partition" of 0 or more in every line`)
		}
	}
	return nil
}
