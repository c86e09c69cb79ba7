package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/files/ownership"
	"gregor/log/diskroom"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

const (
	// maxAbandoned bounds the threads that a hung mount can hold on to.
	maxAbandoned = 128
	blockBytes   = 256 << 10
)

// folder keeps each object in a file. Data passes between the caller and the file system through a pipe, so that a
// system call that hangs never holds a buffer of the caller.
type folder struct {
	fs        vfs.FS
	root      string
	abandoned atomic.Int32
	blocks    sync.Pool
	diskOf    atomic.Pointer[func(path string) *diskturn.Disk] // see Bucket.TakeTurns
	accounts  atomic.Pointer[diskroom.Keeper]                  // see Bucket.AskForRoom
}

// inTurn returns a file of the folder that yields to the logs on the same disk, if there are any.
func (f *folder) inTurn(file vfs.File) vfs.File {
	if diskOf := f.diskOf.Load(); diskOf != nil {
		return (*diskOf)(f.root).File(diskturn.RemoteStore, file)
	}
	return file
}

func (f *folder) path(key string) string { return filepath.Join(f.root, filepath.FromSlash(key)) }

func (f *folder) block() *[blockBytes]byte {
	if b, ok := f.blocks.Get().(*[blockBytes]byte); ok {
		return b
	}
	return new([blockBytes]byte)
}

// run waits for work unless it stalls or the context ends. After an error, work may still be running.
func (f *folder) run(ctx context.Context, key string, work func(*watchdog) error) error {
	if err := errors.Join(objectstore.CheckKey(key), ctx.Err()); err != nil {
		return err
	}
	if f.abandoned.Load() >= maxAbandoned {
		return fmt.Errorf("%s does not respond; check its mount", f.root)
	}
	w := watch(ctx)
	defer w.stop()
	done := make(chan error, 1)
	go func() {
		err := f.checkRoot()
		if err == nil {
			err = work(w)
		}
		done <- err
	}()
	select {
	case err := <-done:
		if ownership.Refused(err) {
			const advice = "%w; let the broker's user write to %s (under systemd, with ReadWritePaths=)"
			return ownership.Explain(rejected(advice, err, f.root))
		}
		return err
	case <-w.ctx.Done():
		f.abandoned.Add(1)
		go func() {
			<-done
			f.abandoned.Add(-1)
		}()
		return fmt.Errorf("%s: %w", f.root, w.err())
	}
}

func (f *folder) checkRoot() error {
	info, err := f.fs.Stat(f.root)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
		return rejected("there is no folder %s; mount or create it", f.root)
	}
	return err
}

func (f *folder) Get(ctx context.Context, key string, from, n int64) (io.ReadCloser, error) {
	r, pipe := io.Pipe()
	opened := make(chan error, 2)
	go func() {
		err := f.run(ctx, key, func(w *watchdog) error {
			file, err := f.fs.OpenRead(f.path(key))
			if errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%s: %w", key, objectstore.ErrNotFound)
			} else if err != nil {
				return err
			}
			defer file.Close()
			size, err := file.Size()
			if err != nil {
				return err
			}
			if n < 0 {
				n = size - from
			}
			if from < 0 || from > size || n > size-from {
				return fmt.Errorf("%s has only %d bytes: %w", key, size, objectstore.ErrDamaged)
			}
			opened <- nil
			return f.send(w, pipe, f.inTurn(file), from, from+n)
		})
		pipe.CloseWithError(err)
		opened <- err
	}()
	if err := <-opened; err != nil {
		return nil, err
	}
	return r, nil
}

func (f *folder) send(w *watchdog, to io.Writer, file vfs.File, from, end int64) error {
	block := f.block()
	defer f.blocks.Put(block)
	for ; from < end && w.err() == nil; from += blockBytes {
		data := block[:min(blockBytes, end-from)]
		if n, err := file.ReadAt(data, from); n < len(data) {
			return fmt.Errorf("reading at position %d: %v", from, err) // an io.EOF must not look like the end
		}
		w.pause()
		_, err := to.Write(data)
		if w.progress(); err != nil {
			return err
		}
	}
	return w.err()
}

func (f *folder) List(ctx context.Context, prefix string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		start, _ := path.Split(prefix)
		for dirs := []string{start}; len(dirs) > 0; dirs = dirs[1:] {
			var found listing
			dir := dirs[0]
			err := f.run(ctx, dir+"*", func(w *watchdog) error { return f.readDir(w, dir, prefix, &found) })
			if err != nil {
				yield(objectstore.Object{}, err)
				return
			}
			for _, o := range found.objects {
				if !yield(o, nil) {
					return
				}
			}
			dirs = append(dirs, found.dirs...)
		}
	}
}

// listing is the content of one directory. The keys of directories end with a slash.
type listing struct {
	objects []objectstore.Object
	dirs    []string
}

func (f *folder) readDir(w *watchdog, dir, prefix string, found *listing) error {
	entries, err := f.fs.List(f.path(dir))
	for _, entry := range entries {
		switch key := dir + entry.Name(); {
		case !strings.HasPrefix(key, prefix):
		case key == "lost+found" || key == ".snapshot" || key == ".zfs": // these belong to the file system
		case entry.IsDir():
			found.dirs = append(found.dirs, key+"/")
		case !strings.HasPrefix(key, uploadPrefix):
			info, err := f.fs.Stat(f.path(key))
			if w.progress(); err == nil {
				found.objects = append(found.objects, objectstore.Object{Key: key, Size: info.Size(), Modified: info.ModTime()})
			} else if ignoreMissing(err) != nil {
				return err
			}
		}
	}
	return ignoreMissing(err)
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
