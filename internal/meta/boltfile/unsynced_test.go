package boltfile

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestCreateUnsyncedWritesWhatBoltWrites(t *testing.T) {
	contentOf := func(create func(string) error) []byte {
		path := filepath.Join(t.TempDir(), "db")
		errCreate := create(path)
		content, err := os.ReadFile(path)
		if err := errors.Join(errCreate, err); err != nil {
			t.Fatal(err)
		}
		return content
	}
	if !bytes.Equal(contentOf(CreateUnsynced), contentOf(Create)) {
		t.Error("the files differ")
	}
}
