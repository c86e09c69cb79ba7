package admin

import (
	"strings"
	"testing"
)

func TestFilesAsUsersSaveThem(t *testing.T) {
	for _, text := range []string{"a ü", "a ü\n", "a ü\r\n\r\n", "\ufeffa ü\r\n", "\xff\xfea\x00 \x00\xfc\x00\r\x00\n\x00"} {
		if got, err := ReadPassword(strings.NewReader(text), "file"); got != "a ü" || err != nil {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}

func TestRejects(t *testing.T) {
	for text, want := range map[string]string{
		"\n":                            "no password",
		"hunter2\nhunter3\n":            "several lines",
		"h\x00u\x00":                    "file: line 1 has a NUL byte",
		"hunter2\xfc":                   "not UTF-8",
		strings.Repeat("hunter2", 1000): "more than 1024 bytes",
	} {
		_, err := ReadPassword(strings.NewReader(text), "file")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%.20q: got %v, want %q", text, err, want)
		}
	}
}
