package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/vfs"
)

func TestConformance(t *testing.T) {
	for kind, open := range map[string]func(*testing.T) objectstore.Store{
		"memory": func(*testing.T) objectstore.Store { return memstore.New() },
		"folder": func(t *testing.T) objectstore.Store { return OpenFolder(vfs.OS(), t.TempDir()) },
		"s3":     func(t *testing.T) objectstore.Store { return open(t, serve(t, fakeS3(t))) },
	} {
		for name, test := range map[string]func(*testing.T, objectstore.Store){
			"ranges": testRanges, "listing": testListing, "broken put": testBrokenPut, "races": testRaces,
			"replace": testReplace,
		} {
			t.Run(kind+"/"+name, func(t *testing.T) { test(t, open(t)) })
		}
	}
}

func content(size int) []byte {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(size)}).Read(data)
	return data
}

func read(t *testing.T, s objectstore.Store, key string, from, n int) ([]byte, error) {
	body, err := s.Get(t.Context(), key, int64(from), int64(n))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("the error is %v, want %v", err, want)
	}
}

func wantKeys(t *testing.T, s objectstore.Store, prefix string, want ...string) {
	t.Helper()
	var keys []string
	for o, err := range s.List(t.Context(), prefix) {
		must(t, err)
		keys = append(keys, o.Key)
	}
	if slices.Sort(keys); !slices.Equal(keys, want) {
		t.Errorf("keys with the prefix %q: %q, want %q", prefix, keys, want)
	}
}

func testRanges(t *testing.T, s objectstore.Store) {
	_, err := read(t, s, "a/b", 0, -1)
	wantError(t, err, objectstore.ErrNotFound)
	for _, size := range []int{0, 1, blockBytes + 1, partBytes, 2*partBytes + 7, 3} {
		data := content(size)
		must(t, objectstore.PutBytes(t.Context(), s, "a/b", data))
		for _, r := range [][2]int{{0, -1}, {0, min(1, size)}, {size / 2, -1}, {size / 3, size / 2}} {
			want := data[r[0]:]
			if r[1] >= 0 {
				want = want[:r[1]]
			}
			if got, err := read(t, s, "a/b", r[0], r[1]); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("range %v of %d bytes: %d bytes, %v", r, size, len(got), err)
			}
		}
		for _, from := range []int{size / 2, size + 1} {
			_, err = read(t, s, "a/b", from, size+1)
			wantError(t, err, objectstore.ErrDamaged)
		}
		unread, err := s.Get(t.Context(), "a/b", 0, -1)
		must(t, err)
		must(t, unread.Close())
	}
}

func testListing(t *testing.T, s objectstore.Store) {
	must(t, objectstore.Probe(t.Context(), s, "1"))
	keys := []string{".t/0/a", "t/1/a", "t/1/ab", "t/10/a", "top"}
	for _, key := range keys {
		must(t, objectstore.PutBytes(t.Context(), s, key, []byte(key)))
	}
	wantKeys(t, s, "", keys...)
	wantKeys(t, s, "t/1", keys[1:4]...)
	wantKeys(t, s, "none/")
	for _, key := range []string{"t/1/a", "t/1/a", "never/there"} {
		must(t, s.Delete(t.Context(), key))
	}
	wantKeys(t, s, "t/1/", "t/1/ab")
	for o := range s.List(t.Context(), "") {
		if o.Size != int64(len(o.Key)) || o.Modified.IsZero() {
			t.Errorf("listed %+v", o)
		}
		break
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	var last error
	for _, last = range s.List(ended, "") {
	}
	wantError(t, last, context.Canceled)
}

func testBrokenPut(t *testing.T, s objectstore.Store) {
	for _, size := range []int{0, 10, partBytes + 1} {
		for _, end := range []error{io.EOF, io.ErrNoProgress} {
			body := io.MultiReader(bytes.NewReader(content(size)), iotest.ErrReader(end))
			if err := s.Put(t.Context(), "a", body, int64(size+1)); err == nil || end != io.EOF && !errors.Is(err, end) {
				t.Errorf("a body that ends with %v after %d bytes: %v", end, size, err)
			}
		}
	}
	for _, key := range []string{"", "../a", "a//b", "a/"} {
		if objectstore.PutBytes(t.Context(), s, key, []byte("x")) == nil {
			t.Errorf("the key %q was accepted", key)
		}
	}
	wantKeys(t, s, "")
}

func testRaces(t *testing.T, s objectstore.Store) {
	var group sync.WaitGroup
	var winners atomic.Int32
	for i := range 6 {
		group.Go(func() {
			if err := s.Create(t.Context(), "owner", []byte{byte(i)}); err == nil {
				winners.Add(1)
			} else {
				wantError(t, err, objectstore.ErrExists)
			}
			for range 10 {
				key := fmt.Sprint("t/0/", i)
				wantError(t, errors.Join(objectstore.PutBytes(t.Context(), s, key, []byte{1}), s.Delete(t.Context(), key)), nil)
			}
		})
	}
	if group.Wait(); winners.Load() != 1 {
		t.Errorf("%d calls created the object", winners.Load())
	}
	wantKeys(t, s, "", "owner")
}

func testReplace(t *testing.T, s objectstore.Store) {
	wantError(t, s.Replace(t.Context(), "owner", []byte("a"), []byte("b")), objectstore.ErrChanged)
	var current []byte
	for round := range byte(2) {
		var group sync.WaitGroup
		var winners atomic.Int32
		for i := range byte(4) {
			group.Go(func() {
				if err := s.Replace(t.Context(), "owner", current, []byte{round, i}); err == nil {
					winners.Add(1)
				} else {
					wantError(t, err, objectstore.ErrChanged)
				}
			})
		}
		group.Wait()
		if winners.Load() != 1 {
			t.Errorf("%d calls replaced %v", winners.Load(), current)
		}
		stored, err := read(t, s, "owner", 0, -1)
		must(t, errors.Join(err, s.Replace(t.Context(), "owner", current, stored)))
		current = stored
	}
}
