package terminal

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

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
	var encoded strings.Builder
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return err
	}
	// encoding/json leaves DEL, the C1 controls and the bidirectional controls as they are.
	out := bufio.NewWriter(w)
	for _, r := range encoded.String() {
		if r != '\n' && IsControl(r) {
			fmt.Fprintf(out, `\u%04x`, r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.Flush()
}
