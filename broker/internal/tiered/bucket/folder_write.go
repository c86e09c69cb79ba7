package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/diskroom"
	"gregor/log/vfs"
)

const (
	// uploadPrefix starts the names of unfinished files. They are in the root, where Delete finds them without listing
	// all segments of a partition. No topic's name can start like this.
	uploadPrefix = ".upload+"
	// syncBytes keeps each sync short enough to count as progress.
	syncBytes = 16 << 20
)

func uploadName(key string) string { return uploadPrefix + objectstore.KeyDigest(key) }

func (f *folder) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	r, pipe := io.Pipe()
	done := make(chan error, 1)
	go func() {
		done <- f.run(ctx, key, func(w *watchdog) error {
			return f.upload(w, key, r, size)
		})
		r.Close()
	}()
	block := f.block()
	defer f.blocks.Put(block)
	_, err := io.CopyBuffer(pipe, io.LimitReader(body, size), block[:])
	pipe.CloseWithError(cmp.Or(err, io.ErrUnexpectedEOF))
	return <-done
}

// upload stores an object, unless the folder shares a disk with the logs and that disk cannot spare the room.
func (f *folder) upload(w *watchdog, key string, body io.Reader, size int64) error {
	var room diskroom.Claim = diskroom.Unlimited{}
	if accounts := f.accounts.Load(); accounts != nil && size > diskroom.Negligible {
		room = (*accounts).AccountOf(f.root).Open(diskroom.Addition, size)
	}
	defer room.Keep()
	if err := room.Reserve(w.ctx, size); err != nil {
		return fmt.Errorf("storing an object in %s: %w", f.root, err)
	}
	return f.store(w, key, uploadName(key)+rand.Text(), func(file vfs.File) error {
		err := f.fill(w, file, io.TeeReader(body, diskroom.Writer(w.ctx, room, io.Discard)), size)
		if err != nil {
			room.Free()
		}
		return err
	})
}

func (f *folder) Create(ctx context.Context, key string, data []byte) error {
	return f.putIf(ctx, key, data, func() error {
		if _, err := f.fs.Stat(f.path(key)); !errors.Is(err, fs.ErrNotExist) {
			return cmp.Or(err, objectstore.ErrExists)
		}
		return nil
	})
}

func (f *folder) Replace(ctx context.Context, key string, old, data []byte) error {
	accepted := []string{string(old), string(data)} // the condition may outlive this call
	return f.putIf(ctx, key, data, func() error {
		current, err := vfs.ReadFile(f.fs, f.path(key), blockBytes)
		if ignoreMissing(err) != nil {
			return err
		}
		if !slices.Contains(accepted, string(current)) {
			return fmt.Errorf("%s: %w", key, objectstore.ErrChanged)
		}
		return nil
	})
}

// putIf uses its unfinished file as a lock, because not every network file system has locks or hard links.
func (f *folder) putIf(ctx context.Context, key string, data []byte, condition func() error) error {
	body, lock := bytes.NewReader(bytes.Clone(data)), uploadName(key)
	return f.run(ctx, key, func(w *watchdog) error {
		for w.err() == nil {
			err := f.store(w, key, lock, func(file vfs.File) error {
				if err := condition(); err != nil {
					return err
				}
				return f.fill(w, file, body, body.Size())
			})
			if !errors.Is(err, fs.ErrExist) {
				return err
			}
			f.removeIfOlder(lock, 2*stallTime)
			time.Sleep(20 * time.Millisecond)
		}
		return w.err()
	})
}

// removeIfOlder clears away what a crash has left. If that fails, a later call tries again.
func (f *folder) removeIfOlder(name string, age time.Duration) {
	if info, err := f.fs.Stat(f.path(name)); err == nil && time.Since(info.ModTime()) > age {
		_ = f.fs.Remove(f.path(name))
	}
}

func (f *folder) store(w *watchdog, key, upload string, fill func(vfs.File) error) error {
	file, err := f.create(upload, key)
	if err != nil {
		return err
	}
	if err = cmp.Or(fill(file), file.Close(), w.err()); err == nil {
		err = f.rename(upload, key)
	}
	if err != nil {
		_ = f.fs.Remove(f.path(upload)) // otherwise Delete or Discard does
		return err
	}
	// Another call may have created the directories and not yet synced them.
	for dir := key; dir != "." && err == nil; w.progress() {
		dir = path.Dir(dir)
		err = f.fs.SyncDir(f.path(dir))
	}
	return err
}

// rename tries again if a Delete removes the empty directory in between.
func (f *folder) rename(upload, key string) (err error) {
	for range 10 {
		if err := f.checkRoot(); err != nil {
			return err
		}
		if err = f.fs.MkdirAll(f.path(path.Dir(key))); err == nil {
			err = f.fs.Rename(f.path(upload), f.path(key))
		}
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return err
}

// fill writes and syncs a file, and reads it back.
func (f *folder) fill(w *watchdog, file vfs.File, body io.Reader, size int64) error {
	file = f.inTurn(file)
	block := f.block()
	defer f.blocks.Put(block)
	written, read := crc32.NewIEEE(), crc32.NewIEEE()
	for at := int64(0); at < size; at += blockBytes {
		data := block[:min(blockBytes, size-at)]
		w.pause()
		_, err := io.ReadFull(body, data)
		if w.progress(); err == nil {
			_, err = file.WriteAt(data, at)
		}
		if err == nil && (at+blockBytes)%syncBytes == 0 {
			err = file.Sync()
		}
		if err != nil {
			return err
		}
		written.Write(data)
	}
	if err := file.Sync(); err != nil {
		return err
	}
	if err := f.send(w, read, file, 0, size); err != nil || read.Sum32() == written.Sum32() {
		return err
	}
	return fmt.Errorf("%s returned other bytes than were written; check its disk", f.root)
}

func (f *folder) Delete(ctx context.Context, key string) error {
	return f.run(ctx, key, func(*watchdog) error {
		if err := cmp.Or(f.removeUploads(key), ignoreMissing(f.fs.Remove(f.path(key)))); err != nil {
			return err
		}
		dir := path.Dir(key)
		// Remove fails unless the directory is empty. With the slash, it also fails for a link to one.
		for dir != "." && ignoreMissing(f.fs.Remove(f.path(dir)+"/")) == nil {
			dir = path.Dir(dir)
		}
		return ignoreMissing(f.fs.SyncDir(f.path(dir)))
	})
}

func (f *folder) removeUploads(key string) error {
	own := uploadName(key)
	entries, err := f.fs.List(f.root)
	for _, entry := range entries {
		if name := entry.Name(); strings.HasPrefix(name, own) {
			err = cmp.Or(err, ignoreMissing(f.fs.Remove(f.path(name))), f.fs.SyncDir(f.root))
		} else if strings.HasPrefix(name, uploadPrefix) {
			f.removeIfOlder(name, 24*time.Hour)
		}
	}
	return err
}
