package metadatadir_test

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/core/stamp"
	"gregor/broker/internal/storage/metadatadir"
)

// The first text is stored, so every later release must read it.
func TestStoredMarkOfTheOriginal(t *testing.T) {
	dir := t.TempDir()
	if _, ok := stamp.Birth(dir); !ok {
		t.Skip("the file system records no creation times")
	}
	for content, want := range map[string]bool{
		"2fe89760 1798222583000000000\n": true,
		"2fe89760 1798222583000000001\n": false, // damaged
		"":                               false,
	} {
		if err := os.WriteFile(filepath.Join(dir, "gregor-original"), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := metadatadir.IsCopy(dir); got != want {
			t.Errorf("with the mark %q, the directory is a copy: %t, want %t", content, got, want)
		}
	}
}
