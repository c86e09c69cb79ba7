package boltfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"gregor/internal/testkit/seedtest"
)

type testDB struct {
	*File
	t    *testing.T
	bolt *bbolt.DB
	name string
}

// openTestDB commits a transaction during the opening, as raft-boltdb does.
func openTestDB(t *testing.T, name string) *testDB {
	t.Helper()
	d := &testDB{t: t, name: name}
	var err error
	d.File, err = Open(name, bbolt.Options{NoSync: true}, func(options *bbolt.Options) (_ io.Closer, err error) {
		if d.bolt, err = bbolt.Open(name, 0o600, options); err != nil {
			return nil, err
		}
		return d.bolt, d.bolt.Update(func(tx *bbolt.Tx) error {
			_, err := tx.CreateBucketIfNotExists([]byte("b"))
			return err
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

// set deletes the key if the value is empty.
func (d *testDB) set(key, value string) error {
	return d.Write(func() error {
		return d.bolt.Update(func(tx *bbolt.Tx) error {
			if value == "" {
				return tx.Bucket([]byte("b")).Delete([]byte(key))
			}
			return tx.Bucket([]byte("b")).Put([]byte(key), []byte(value))
		})
	})
}

func (d *testDB) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *testDB) contents() map[string]string {
	all := map[string]string{}
	err := d.Read(func() error {
		return d.bolt.View(func(tx *bbolt.Tx) error {
			return tx.Bucket([]byte("b")).ForEach(func(key, value []byte) error {
				all[string(key)] = string(value)
				return nil
			})
		})
	})
	if err != nil {
		d.t.Error(err)
	}
	return all
}

// stored returns what a start would find if the process were killed now.
func (d *testDB) stored() map[string]string {
	content, err := os.ReadFile(d.name)
	d.must(errors.Join(err, os.WriteFile(d.name+".killed", content, 0o600)))
	all := map[string]string{}
	_, err = Check(d.name+".killed", func(_ string, key, value []byte) error {
		all[string(key)] = string(value)
		return nil
	})
	d.must(err)
	return all
}

func (d *testDB) memoryBytes() int64 {
	info, err := d.memory.Stat()
	d.must(err)
	return info.Sys().(*syscall.Stat_t).Blocks * 512
}

func TestTheFileIsLockedAndNeverMapped(t *testing.T) {
	d := openTestDB(t, filepath.Join(t.TempDir(), "db"))
	d.must(d.set("grows the file", string(make([]byte, 20<<20))))
	mappings, err := os.ReadFile("/proc/self/maps")
	if err != nil || bytes.Contains(mappings, []byte(d.name)) {
		t.Errorf("the file is mapped, or: %v", err)
	}
	_, err = bbolt.Open(d.name, 0, &bbolt.Options{ReadOnly: true, Timeout: 1})
	if !errors.Is(err, bolterrors.ErrTimeout) {
		t.Errorf("a plain bbolt got %v", err)
	}
}

func TestCopyAndFileAgreeBesideReaders(t *testing.T) {
	random, name, want := seedtest.Rand(t), filepath.Join(t.TempDir(), "db"), map[string]string{}
	for range 4 {
		d := openTestDB(t, name)
		var reader sync.WaitGroup
		for step := range 100 {
			reader.Go(func() {
				for key, value := range d.contents() {
					if value != string(bytes.Repeat([]byte(key), len(value)/len(key))) {
						t.Errorf("a reader got a wrong value for %s", key)
					}
				}
			})
			key := fmt.Sprint(random.IntN(20))
			want[key] = string(bytes.Repeat([]byte(key), random.IntN(1<<random.IntN(20))))
			d.must(d.set(key, want[key]))
			if want[key] == "" {
				delete(want, key)
			}
			if !maps.Equal(d.contents(), want) || (step%25 == 0 && !maps.Equal(d.stored(), want)) {
				t.Errorf("the contents differ after step %d", step)
			}
		}
		reader.Wait()
		d.must(d.Close())
	}
}

func TestFreePagesTakeNoMemory(t *testing.T) {
	const size = 8 << 20
	d := openTestDB(t, filepath.Join(t.TempDir(), "db"))
	d.must(d.set("large", string(make([]byte, size))))
	if got := d.memoryBytes(); got < size {
		t.Fatalf("the copy has only %d bytes", got)
	}
	d.must(d.set("large", "small"))
	afterDeletion := d.memoryBytes()
	d.must(d.Close())
	if afterOpening := openTestDB(t, d.name).memoryBytes(); max(afterDeletion, afterOpening) > size/8 {
		t.Errorf("the copy has %d bytes after the deletion, and %d after opening", afterDeletion, afterOpening)
	}
}

func TestFailureToUpdateTheCopyIsFinal(t *testing.T) {
	d := openTestDB(t, filepath.Join(t.TempDir(), "db"))
	d.must(d.memory.Close())
	if d.set("a", "1") == nil || d.set("b", "2") == nil {
		t.Error("a change has succeeded")
	}
	if got := d.stored(); !maps.Equal(got, map[string]string{"a": "1"}) {
		t.Errorf("the file has %v", got)
	}
}
