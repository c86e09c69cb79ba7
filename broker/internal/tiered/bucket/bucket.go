package bucket

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/log/diskroom"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

const stallTime = 30 * time.Second

// Bucket is an open folder or S3 prefix.
type Bucket struct {
	objectstore.Store
	// above are the stores that contain this one, by name.
	above map[string]objectstore.Store
	s3    *s3 // nil for a folder
	close func()
}

// Open reads the files that the settings name. It does not contact the store.
func Open(_ context.Context, c config.Store) (*Bucket, error) {
	if c.Dir != "" {
		return OpenFolder(realFS{vfs.OS()}, c.Dir), nil
	}
	s, err := openS3(c)
	if err != nil {
		return nil, fmt.Errorf("gregor.remote.url=%s: %w", c, err)
	}
	b := &Bucket{Store: s, s3: s, above: map[string]objectstore.Store{}, close: s.transport.CloseIdleConnections}
	for c.Prefix != "" {
		c.Prefix = c.Prefix[:strings.LastIndexByte(c.Prefix[:len(c.Prefix)-1], '/')+1]
		outer := *s
		outer.prefix = c.Prefix
		b.above[c.String()] = &outer
	}
	return b, nil
}

// OpenFolder returns the store in dir. It never creates dir, which may be a mount that is absent.
func OpenFolder(fsys vfs.FS, dir string) *Bucket {
	b := &Bucket{Store: &folder{fs: fsys, root: dir}, above: map[string]objectstore.Store{}, close: func() {}}
	for dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		b.above[config.Store{Dir: dir}.String()] = &folder{fs: fsys, root: dir}
	}
	return b
}

// TakeTurns makes a folder yield to producers if diskOf says that it shares their disk.
func (b *Bucket) TakeTurns(diskOf func(path string) *diskturn.Disk) {
	if f, ok := b.Store.(*folder); ok {
		f.diskOf.Store(&diskOf)
	}
}

// AskForRoom makes a folder that shares a disk with the logs ask its account before it stores an object.
func (b *Bucket) AskForRoom(accounts diskroom.Keeper) {
	if f, ok := b.Store.(*folder); ok {
		f.accounts.Store(&accounts)
	}
}

// Close closes idle connections.
func (b *Bucket) Close() { b.close() }

// FindAbove names an enclosing prefix or folder that has an object with this key, or returns "". It skips those that
// the credentials may not read.
func (b *Bucket) FindAbove(ctx context.Context, key string) (string, error) {
	for name, outer := range b.above {
		body, err := outer.Get(ctx, key, 0, -1)
		if err == nil {
			return name, body.Close()
		}
		if !errors.Is(err, objectstore.ErrNotFound) && !errors.Is(err, objectstore.ErrRejected) {
			return "", err
		}
	}
	return "", nil
}

// ProbeUploads begins and aborts a multipart upload, for the rights that objectstore.Probe does not need.
func (b *Bucket) ProbeUploads(ctx context.Context, name string) error {
	if s, ok := b.Store.(*s3); ok {
		return s.probeUploads(ctx, objectstore.ProbeKey(name))
	}
	return nil
}

// DeleteBatch implements objectstore.BatchDeleter.
func (b *Bucket) DeleteBatch(ctx context.Context, keys []string) ([]string, error) {
	return objectstore.DeleteBatch(ctx, b.Store, keys)
}

func refused(format string, args ...any) error {
	return fmt.Errorf("%w: %w", objectstore.ErrRefused, fmt.Errorf(format, args...))
}

func rejected(format string, args ...any) error {
	return fmt.Errorf("%w: %w", objectstore.ErrRejected, fmt.Errorf(format, args...))
}
