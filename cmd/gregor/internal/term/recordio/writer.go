package recordio

import (
	"bufio"
	"encoding/json"
	"errors"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/term/terminal"
)

// Separator is a flag for the text between key and value. It understands escapes such as \t.
type Separator []byte

// Set implements pflag.Value.
func (s *Separator) Set(text string) error {
	if unquoted, err := strconv.Unquote(`"` + text + `"`); err == nil {
		text = unquoted
	}
	if text == "" || strings.Contains(text, "\n") {
		return errors.New("must be at least one character, without a newline")
	}
	*s = Separator(text)
	return nil
}

// String implements pflag.Value.
func (s *Separator) String() string { return string(*s) }

// Type implements pflag.Value.
func (s *Separator) Type() string { return "text" }

// Writer prints one record on each line. On a terminal it escapes control characters.
type Writer struct {
	out       *bufio.Writer
	format    terminal.Format
	separator Separator
	template  Template
	decode    Decoder
	escape    bool
	encoder   *json.Encoder
	scratch   JSON
	field     []byte // a field of the template, before it is escaped
}

// NewWriter writes to s.Out. In the text format it prints values, after their keys if there is a separator.
func NewWriter(s terminal.Streams, format terminal.Format, separator Separator) *Writer {
	w := &Writer{out: bufio.NewWriterSize(s.Out, bufferSize), format: format, separator: separator}
	w.escape = s.OutIsTerminal
	w.encoder = json.NewEncoder(w.out)
	w.encoder.SetEscapeHTML(false)
	return w
}

// SetTemplate replaces the text format with t, unless that is empty.
func (w *Writer) SetTemplate(t Template) { w.template = t }

// Write prints the records. If it returns nil, none of them is left in a buffer.
func (w *Writer) Write(records []*kgo.Record) error {
	for _, r := range records {
		if err := w.Buffer(r); err != nil {
			return err
		}
	}
	return w.Flush()
}

// Buffer prints a record by the next Flush at the latest. It does not keep r.
func (w *Writer) Buffer(r *kgo.Record) error {
	if w.decode != nil {
		return w.writeDecoded(r)
	}
	return w.writePlain(r)
}

// Flush prints what is left in the buffer.
func (w *Writer) Flush() error { return w.out.Flush() }

func (w *Writer) writePlain(r *kgo.Record) error {
	switch {
	case w.format == terminal.JSON:
		return w.writeJSON(r)
	case len(w.template.parts) > 0:
		return w.writeTemplate(r)
	}
	return w.writeText(r)
}

func (w *Writer) writeJSON(r *kgo.Record) error {
	w.scratch.Set(r)
	return w.encode(&w.scratch)
}

func (w *Writer) encode(record any) error {
	if w.escape {
		return terminal.WriteJSON(w.out, record)
	}
	return w.encoder.Encode(record)
}

func (w *Writer) writeText(r *kgo.Record) error {
	if w.separator != nil {
		w.writeField(r.Key)
		w.out.Write(w.separator)
	}
	w.writeField(r.Value)
	return w.out.WriteByte('\n') // also returns the error of an earlier write
}

func (w *Writer) writeField(b []byte) {
	if w.escape {
		b = terminal.AppendEscaped(w.out.AvailableBuffer(), b)
	}
	w.out.Write(b)
}
