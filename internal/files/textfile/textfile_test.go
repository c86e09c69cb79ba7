package textfile

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
)

func TestRead(t *testing.T) {
	for name, raw := range map[string]string{
		"UTF-8":        "a\né\n",
		"BOM and CRLF": "\uFEFFa\r\né\r\n",
		"CR":           "a\ré\r",
		"concatenated": "\uFEFFa\n\uFEFFé\n",
		"UTF-16LE":     "\xff\xfea\x00\r\x00\n\x00\xe9\x00\n\x00",
		"UTF-16BE":     "\xfe\xff\x00a\x00\n\x00\xe9\x00\n",
		"UTF-32LE":     "\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00\xe9\x00\x00\x00\n\x00\x00\x00",
	} {
		if got, err := Read(strings.NewReader(raw), len(raw)); got != "a\né\n" || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestReadRejects(t *testing.T) {
	for name, tc := range map[string]struct{ raw, want string }{
		"zeros":              {"\x00\x00\x00\x00", "line 1 has a NUL byte"},
		"UTF-16LE, no mark":  {"a\x00\n\x00", "without a byte order mark"},
		"UTF-16BE, no mark":  {"\x00a\x00\n", "without a byte order mark"},
		"UTF-32BE":           {"\x00\x00\xfe\xff\x00\x00\x00a", "save it as UTF-8"},
		"half a pair":        {"\xff\xfe\xfd\xff\x3d\xd8a\x00", "damaged"},
		"beyond Unicode":     {"\xff\xfe\x00\x00\x00\x00\x11\x00", "damaged"},
		"UTF-16 after UTF-8": {"a=1\nb\x00\n\x00", "line 2 has a NUL byte"},
		"UTF-8 after UTF-16": {"\xff\xfea\x00\n\x00b=1\n", "another encoding"},
		"half a character":   {"\xff\xfea", "cut short"},
		"too large":          {strings.Repeat("a", 21), "larger than 20 bytes"},
	} {
		if got, err := Read(strings.NewReader(tc.raw), 20); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %q, %v; want an error with %q", name, got, err, tc.want)
		}
	}
}

func TestReaderReturnsAShortLineAtOnce(t *testing.T) {
	for _, line := range []string{"\n", "\xff\n"} {
		text := make([]byte, 10)
		n, err := NewReader(iotest.TimeoutReader(strings.NewReader(line))).Read(text)
		if string(text[:n]) != line || err != nil {
			t.Errorf("%q: got %q, %v", line, text[:n], err)
		}
	}
}

// FuzzReader requires that the input can be rebuilt from the text, so that nothing was replaced or dropped.
func FuzzReader(f *testing.F) {
	for _, raw := range []string{
		"", "\xff", "\xef\xbb", "\xff\xfe", "\xff\xfe\x00", "\x00\xff\xfe\ufffd", "\uFEFFa\xff",
		"\xff\xfe\xfd\xff\x3d\xd8\x00\xde\xfd\xff", "\xfe\xff\xff\xfd\xdc\x00\xff\xfd", "\xff\xfe\x00\x00\xfd\xff\x00\x00a",
	} {
		f.Add([]byte(raw))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		found, mark := findMark(raw, true)
		for _, r := range []io.Reader{bytes.NewReader(raw), iotest.OneByteReader(bytes.NewReader(raw))} {
			text, err := io.ReadAll(NewReader(r))
			encoded, _ := found.NewEncoder().Bytes(text)
			rest, isPrefix := bytes.CutPrefix(raw[mark:], encoded)
			if !isPrefix || (len(rest) > 0) != (err != nil) || (found == encoding.Nop && err != nil) {
				t.Errorf("got %q, %v", text, err)
			}
		}
	})
}
