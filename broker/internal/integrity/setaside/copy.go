package setaside

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"

	"gregor/log"
	"gregor/log/atomicfile"
	"gregor/log/diskroom"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const maxNameLength = 255

// Name returns a name for a stray directory, which is the same for the same key.
func Name(id logdir.TopicPartition, key string) string {
	sum := sha256.Sum256([]byte(id.String() + key))
	tail := fmt.Sprintf("-%d.%x-stray", id.Partition, sum[:16])
	return id.Topic[:min(len(id.Topic), maxNameLength-len(tail))] + tail
}

// Stray is a directory for copied records.
type Stray struct {
	Dir, Reason string
	TopicID     [16]byte // has the directory deleted with its topic
}

func (s Stray) create(fsys vfs.FS) error {
	return errors.Join(fsys.MkdirAll(s.Dir), Mark(fsys, s.Dir, s.Reason), logdir.WriteTopicID(fsys, s.Dir, s.TopicID),
		fsys.SyncDir(filepath.Dir(s.Dir)))
}

// Copy durably adds the local batches that begin below to and end at from or later to a marked directory, as segments.
// It reports whether there were any.
func Copy(fsys vfs.FS, l *log.Log, from, to int64, into Stray) (copied bool, err error) {
	err = eachSegment(l, from, to, func(base int64, batches *io.SectionReader) error {
		if !copied {
			if err := into.create(fsys); err != nil {
				return err
			}
		}
		copied = true
		return writeFile(fsys, filepath.Join(into.Dir, fmt.Sprintf("%020d.log", base)), batches)
	})
	return copied, err
}

// CopyUnconfirmed durably copies the batches from an offset on into the log's own directory, where nothing reports
// them. It returns the path of the last file.
func CopyUnconfirmed(fsys vfs.FS, l *log.Log, from int64) (path string, err error) {
	entries, err := fsys.List(l.Dir())
	if err != nil {
		return "", err
	}
	for _, e := range log.SurplusKept(entries, log.UnconfirmedExt) {
		_ = fsys.Remove(filepath.Join(l.Dir(), e.Name())) // the next copy tries again
	}
	epoch, _ := l.LatestEpoch()
	err = eachSegment(l, from, math.MaxInt64, func(base int64, batches *io.SectionReader) error {
		path = filepath.Join(l.Dir(), fmt.Sprintf("%020d-%d%s", base, epoch, log.UnconfirmedExt))
		return writeFile(fsys, path, batches)
	})
	return path, err
}

func eachSegment(l *log.Log, from, to int64, do func(base int64, batches *io.SectionReader) error) error {
	for from = max(from, l.LocalStart()); from < min(to, l.EndOffset()); {
		slice, err := l.Fetch(log.FetchRequest{Offset: from, MaxBytes: math.MaxInt, Limit: log.ToLogEnd, MinOne: true})
		if err != nil {
			return err
		}
		size, next, err := sizeBelow(&slice.Slice, to)
		if size > 0 {
			err = do(min(from, slice.Offset), io.NewSectionReader(slice.File, slice.Pos, size))
		}
		slice.Release()
		if err != nil || size == 0 {
			return err
		}
		from = next
	}
	return nil
}

// sizeBelow returns the size of the batches that begin below an offset, and the offset that follows them.
func sizeBelow(slice *log.Slice, offset int64) (size, next int64, err error) {
	for h, err := range slice.Headers() {
		if err != nil {
			return 0, 0, err
		}
		if h.BaseOffset >= offset {
			break
		}
		size += int64(h.Size)
		next = h.LastOffset + 1
	}
	return size, next, nil
}

// writeFile leaves what an earlier attempt has completed, and never takes space that producers need.
func writeFile(fsys vfs.FS, path string, content *io.SectionReader) error {
	dir, temporary := filepath.Dir(path), path+".tmp"
	if info, err := fsys.Stat(path); err == nil && info.Size() >= content.Size() {
		return fsys.SyncDir(dir)
	}
	if err := fsys.RemoveAll(temporary); err != nil {
		return err
	}
	// The log gives these records up once they are copied, so either their space or that of a failed copy comes back.
	ctx, room := context.Background(), diskroom.Of(fsys, dir).Open(diskroom.Replacement, content.Size())
	defer room.Free()
	if err := room.Reserve(ctx, content.Size()); err != nil {
		return &fs.PathError{Op: "write", Path: path, Err: err}
	}
	err := atomicfile.ReplaceWith(fsys, path, func(out vfs.File) error {
		_, err := io.CopyN(diskroom.Writer(ctx, room, io.NewOffsetWriter(out, 0)), content, content.Size())
		return errors.Join(err, out.Sync())
	})
	if err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
