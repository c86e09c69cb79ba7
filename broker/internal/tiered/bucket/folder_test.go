package bucket

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
)

// hookedFS calls hook before the steps at which a test stops or crashes.
type hookedFS struct {
	vfs.FS
	hook func()
}

func (h hookedFS) Stat(name string) (fs.FileInfo, error) { h.hook(); return h.FS.Stat(name) }
func (h hookedFS) SyncDir(dir string) error              { h.hook(); return h.FS.SyncDir(dir) }

func newDisk(t *testing.T) *crashfs.FS {
	disk := crashfs.New()
	must(t, errors.Join(disk.MkdirAll("/tier"), disk.SyncDir("/")))
	return disk
}

func TestPowerCut(t *testing.T) {
	const key = "topic/0/segment"
	disk, data, random := newDisk(t), content(blockBytes+5), rand.New(rand.NewPCG(1, 2))
	var crashes []*crashfs.FS
	store := OpenFolder(hookedFS{disk, func() {
		for range 20 {
			crashes = append(crashes, disk.CrashClone(random, crashfs.Random()))
		}
	}}, "/tier")
	must(t, objectstore.PutBytes(t.Context(), store, key, data))
	for i, crashed := range append(crashes, disk.CrashClone(random, crashfs.LoseAll())) {
		after := OpenFolder(crashed, "/tier")
		got, err := read(t, after, key, 0, -1)
		if !bytes.Equal(got, data) && (i == len(crashes) || !errors.Is(err, objectstore.ErrNotFound)) {
			t.Fatalf("crash %d of %d left %d bytes, %v", i, len(crashes), len(got), err)
		}
		must(t, after.Delete(t.Context(), key))
		if left, _ := crashed.CrashClone(random, crashfs.LoseAll()).List("/tier"); len(left) > 0 {
			t.Fatalf("after crash %d, Delete left %s", i, left[0].Name())
		}
	}
}

func TestAbsentFolderIsNotEmpty(t *testing.T) {
	store := OpenFolder(newDisk(t), "/tier/unmounted")
	wantError(t, objectstore.PutBytes(t.Context(), store, "a/b", nil), objectstore.ErrRejected)
	wantError(t, store.Delete(t.Context(), "a/b"), objectstore.ErrRejected)
	_, err := read(t, store, "a/b", 0, -1)
	wantError(t, err, objectstore.ErrRejected)
}

func TestDeleteKeepsLinkedDirectory(t *testing.T) {
	root := t.TempDir()
	must(t, os.Symlink(t.TempDir(), filepath.Join(root, "topic")))
	store := OpenFolder(vfs.OS(), root)
	must(t, objectstore.PutBytes(t.Context(), store, "topic/0/a", nil))
	must(t, store.Delete(t.Context(), "topic/1/a"))
	wantKeys(t, store, "topic/", "topic/0/a")
}

func TestHungMount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stuck atomic.Int32
		back := make(chan struct{})
		store := OpenFolder(hookedFS{newDisk(t), func() { stuck.Add(1); <-back }}, "/tier")
		wantError(t, objectstore.PutBytes(t.Context(), store, "a", content(10)), errStalled)
		wantError(t, store.Delete(t.Context(), "b"), errStalled)
		for range 2 * maxAbandoned {
			if _, err := read(t, store, "a", 0, -1); err == nil || errors.Is(err, objectstore.ErrNotFound) {
				t.Errorf("Get: %v", err)
			}
		}
		if stuck.Load() != maxAbandoned {
			t.Errorf("%d calls hang", stuck.Load())
		}
		close(back)
		synctest.Wait()
		wantKeys(t, store, "")
	})
}

type slowReader struct{ io.Reader }

func (s slowReader) Read(p []byte) (int, error) {
	time.Sleep(2 * stallTime)
	return s.Reader.Read(p)
}

func TestSlowCallerIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := content(partBytes + 1)
		for _, store := range []*Bucket{OpenFolder(newDisk(t), "/tier"), openOnPipes(t, fakeS3(t))} {
			must(t, store.Put(t.Context(), "a", slowReader{bytes.NewReader(data)}, int64(len(data))))
			body, err := store.Get(t.Context(), "a", 0, -1)
			must(t, err)
			_, err = io.CopyN(io.Discard, slowReader{body}, int64(len(data)))
			must(t, errors.Join(err, body.Close()))
		}
	})
}
