package textfile

import (
	"strings"
	"testing"
)

func TestRead(t *testing.T) {
	for name, raw := range map[string]string{
		"UTF-8":             "a\né\n",
		"BOM and CRLF":      "\uFEFFa\r\né\r\n",
		"CR":                "a\ré\r",
		"concatenated":      "\uFEFFa\n\uFEFFé\n",
		"UTF-16LE":          "\xff\xfea\x00\r\x00\n\x00\xe9\x00\n\x00",
		"UTF-16BE":          "\xfe\xff\x00a\x00\n\x00\xe9\x00\n",
		"UTF-16LE, no mark": "a\x00\n\x00\xe9\x00\n\x00",
		"UTF-16BE, no mark": "\x00a\x00\n\x00\xe9\x00\n",
	} {
		if got, err := Read(strings.NewReader(raw), len(raw)); got != "a\né\n" || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestReadRejects(t *testing.T) {
	for name, tc := range map[string]struct{ raw, want string }{
		"zeros":              {"\x00\x00\x00\x00", "line 1 has a NUL byte"},
		"UTF-32":             {"\xff\xfe\x00\x00a\x00\x00\x00", "save it as UTF-8"},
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
