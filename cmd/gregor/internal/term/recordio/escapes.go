package recordio

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

// unescape replaces the escapes of a format string or a delimiter.
func unescape(text string) (out []byte, err error) {
	for {
		before, rest, found := strings.Cut(text, `\`)
		if out = append(out, before...); !found {
			return out, nil
		}
		if rest == "" {
			return nil, errors.New(`ends in a backslash; write \\ for one`)
		}
		code, _ := hex.DecodeString(rest[1:min(3, len(rest))]) // shorter than a byte after an error
		isNumber := len(rest) > 1 && rest[0] == '0' && '0' <= rest[1] && rest[1] <= '9'
		switch i := strings.IndexByte(`nrt0\`, rest[0]); {
		case i >= 0 && !isNumber:
			out, text = append(out, "\n\r\t\x00\\"[i]), rest[1:]
		case rest[0] == 'x' && len(code) == 1:
			out, text = append(out, code[0]), rest[3:]
		default:
			return nil, fmt.Errorf(`has an unknown escape at \%.3s; use \n, \r, \t, \0, \\ or \xHH`, rest)
		}
	}
}

// Delimiter is a flag for the text that ends a record. It understands escapes such as \r and \0.
type Delimiter []byte

// Set implements pflag.Value.
func (d *Delimiter) Set(text string) (err error) {
	if text == "" {
		return errors.New("must be at least one character")
	}
	*d, err = unescape(text)
	return err
}

// String implements pflag.Value.
func (d *Delimiter) String() string { return string(*d) }

// Type implements pflag.Value.
func (d *Delimiter) Type() string { return "text" }
