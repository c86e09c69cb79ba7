package meta

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
)

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestChangedBitIsFoundOrHarmless(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	good := fill(t, path, 8) // enough for a branch page
	want, err := checkFile(path)
	succeed(t, err)
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	succeed(t, err)
	defer f.Close()
	for at, b := range good {
		if b == 0 && at%os.Getpagesize() > 256 {
			continue // mostly padding
		}
		_, errChange := f.WriteAt([]byte{b ^ 1<<(at%7)}, int64(at))
		if got, err := checkFile(path); err == nil && (got.sum != want.sum || got.transaction != want.transaction) {
			t.Errorf("a change of byte %d goes unnoticed", at)
		}
		_, errUndo := f.WriteAt([]byte{b}, int64(at))
		succeed(t, errChange, errUndo)
	}
}

// mappedFile returns the name of what bbolt has mapped for the database at path, whose base name must be unique.
func mappedFile(path string) string {
	descriptors, _ := filepath.Glob("/proc/self/fd/*")
	for _, descriptor := range descriptors {
		if name, _ := os.Readlink(descriptor); strings.HasPrefix(name, "/memfd:"+filepath.Base(path)) {
			return descriptor
		}
	}
	return path
}

func TestDamageWhileOpen(t *testing.T) {
	for old, with := range map[string]string{"2592000000": "0592000000", "orders": "orderr"} {
		path := filepath.Join(t.TempDir(), "damaged-while-open")
		l, err := OpenLocal(path)
		succeed(t, err)
		succeed(t, l.Multi(t.Context(), CreateOp("/orders", []byte("2592000000"), Persistent)))
		path = mappedFile(path)
		content, err := os.ReadFile(path)
		succeed(t, err, os.WriteFile(path, bytes.ReplaceAll(content, []byte(old), []byte(with)), 0o600))
		if data, _, err := l.Get(t.Context(), "/orders"); !errors.Is(err, ErrDamaged) {
			t.Errorf("after a change of %s: got %q, %v", old, data, err)
		}
		succeed(t, l.Close())
	}
}

func TestFileChangedByAnEarlierRelease(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	fill(t, path, 1)
	db, err := bbolt.Open(path, 0o600, nil)
	succeed(t, err)
	succeed(t, db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucketName()).Put(keyOf("/old"), encodeNode(node{}))
	}), db.Close())

	l, err := OpenLocal(path)
	succeed(t, err)
	succeed(t, l.Multi(t.Context(), DeleteOp("/old", 0)), l.Close())
	c, err := checkFile(path)
	if err != nil || string(c.stored) != string(encodeChecksum(c.transaction, c.sum)) {
		t.Errorf("the next change has not renewed the checksum: %v", err)
	}
}

func TestChecksumFormat(t *testing.T) {
	const want = "000000000000000740a4756de8008944a0d5f3de"
	if got := hex.EncodeToString(encodeChecksum(7, entrySum([]byte("key"), []byte("value")))); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
