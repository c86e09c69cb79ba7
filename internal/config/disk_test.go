package config

import (
	"strings"
	"testing"
)

func TestCommitLogBytes(t *testing.T) {
	const line = commitLogBytes + "="
	for file, want := range map[string]int64{"": 512 << 20, line + "0": 0, line + "1048576": 1 << 20} {
		if got := fromValidFile(t, file).Disk.CommitLogBytes; got != want {
			t.Errorf("%q: got %d, want %d", file, got, want)
		}
	}
	for value, want := range map[string]string{"128": "at least 1048576", "-1": "at least 1048576", "64MiB": "67108864"} {
		_, _, err := NewServer(Layer{Values: map[string]string{commitLogBytes: value}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", value, err, want)
		}
	}
}
