package terminal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

// Format is the value of the flag --format.
type Format string

// The output formats.
const (
	Text Format = "text"
	JSON Format = "json"
)

// AddFlag adds --format to c and its subcommands.
func (f *Format) AddFlag(c *cobra.Command) {
	*f = Text
	c.PersistentFlags().Var(f, "format", "text or json")
	formats := cobra.FixedCompletions([]string{string(Text), string(JSON)}, cobra.ShellCompDirectiveNoFileComp)
	_ = c.RegisterFlagCompletionFunc("format", formats) // fails only for a flag that does not exist
}

// Set implements pflag.Value.
func (f *Format) Set(value string) error {
	if Format(value) != Text && Format(value) != JSON {
		return errors.New("must be text or json")
	}
	*f = Format(value)
	return nil
}

// String implements pflag.Value.
func (f *Format) String() string { return string(*f) }

// Type implements pflag.Value.
func (f *Format) Type() string { return "format" }

// Print writes result as one line of JSON or, in the text format, the page that text fills.
func (f *Format) Print(w io.Writer, result any, text func(*Page)) error {
	if *f == JSON {
		return WriteJSON(w, result)
	}
	return WritePage(w, text)
}

// WriteJSON writes v as one line of JSON without any raw control character.
func WriteJSON(w io.Writer, v any) error {
	var encoded bytes.Buffer
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return err
	}
	// encoding/json leaves DEL, the C1 controls and the bidirectional controls as they are.
	isRaw := func(r rune) bool { return r > '~' && IsControl(r) }
	rest := encoded.Bytes()
	var escaped []byte
	for i := bytes.IndexFunc(rest, isRaw); i >= 0; i = bytes.IndexFunc(rest, isRaw) {
		r, size := utf8.DecodeRune(rest[i:])
		escaped = fmt.Appendf(escaped, `%s\u%04x`, rest[:i], r)
		rest = rest[i+size:]
	}
	if escaped != nil {
		rest = append(escaped, rest...)
	}
	_, err := w.Write(rest)
	return err
}
