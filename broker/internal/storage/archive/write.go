package archive

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"gregor/log"
	"gregor/log/diskroom"
	"gregor/log/vfs"
)

const (
	bufferBytes = 64 << 10
	// syncBytes is how much is written between syncs. On a disk that also has logs, their syncs wait behind this much.
	syncBytes = 16 << 20
)

// Folder is one broker's part of an archive. It is for one goroutine at a time.
type Folder struct {
	FS          vfs.FS
	Root        string
	Broker      int32
	Compression Compression
	Now         func() time.Time
	// Expiring, if set, is called for each directory that Expire looks at.
	Expiring func()
	// Cluster is the id of the broker's cluster. Broker ids alone do not keep apart two clusters that share a root.
	Cluster string
	// HasTopic, if set, reports whether a topic with that id exists in this cluster.
	HasTopic func(Origin) bool
}

// Create makes the root and its parents, if they are missing. Store never does: a root that disappears is more likely
// an unmounted volume than a wish to fill the disk beneath it.
func (f *Folder) Create() error {
	existing := f.Root
	for filepath.Dir(existing) != existing {
		if _, err := f.FS.Stat(existing); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		existing = filepath.Dir(existing)
	}
	if existing == f.Root {
		return nil
	}
	if err := f.FS.MkdirAll(f.Root); err != nil {
		return err
	}
	return f.syncDirs(filepath.Dir(f.Root), existing)
}

// syncDirs syncs dir and its parents up to top.
func (f *Folder) syncDirs(dir, top string) error {
	for {
		if err := f.FS.SyncDir(dir); err != nil || dir == top || dir == filepath.Dir(dir) {
			return err
		}
		dir = filepath.Dir(dir)
	}
}

// Store archives r, which must end between two batches and not above the last stable offset. If an earlier run has
// archived the same records, or the first of them, it writes nothing and returns that segment. Either way, the
// segment is durable.
func (f *Folder) Store(ctx context.Context, src Source, r Range) (s *Segment, written bool, err error) {
	if _, err := f.FS.Stat(f.Root); err != nil {
		return nil, false, err
	}
	for n := 1; ; n++ {
		dir := f.dir(src.Origin, n)
		s, err := load(f.FS, dir, r.From)
		if errors.Is(err, fs.ErrNotExist) {
			s, err = f.write(ctx, &src, dir, r)
			return s, err == nil, err
		}
		same := false
		if err == nil && s.Next <= r.Next {
			same, err = f.matches(ctx, &src, s)
		}
		if same { // the process that wrote it may have been killed before its last sync
			return s, false, f.syncDirs(dir, f.Root)
		}
		if _, damage := errors.AsType[*DamageError](err); err != nil && !damage {
			return nil, false, err
		}
	}
}

// dir returns the nth folder that this broker may use for a partition.
func (f *Folder) dir(o Origin, n int) string {
	own := f.ownName()
	if n > 1 {
		own += fmt.Sprintf(".%d", n)
	}
	return filepath.Join(f.Root, o.Topic, o.TopicID, own, fmt.Sprintf("%s-%d", o.Topic, o.Partition))
}

func (f *Folder) ownName() string { return fmt.Sprintf("broker-%d", f.Broker) }

func (f *Folder) owns(name string) bool {
	name, _, _ = strings.Cut(name, ".")
	return name == f.ownName()
}

// matches reports whether s is intact, and has what the log has at its offsets.
func (f *Folder) matches(ctx context.Context, src *Source, s *Segment) (bool, error) {
	content, _, err := src.copyTo(ctx, io.Discard, s.Range)
	if errors.Is(err, errWithinBatch) {
		return false, nil
	}
	if err != nil || content.Bytes != s.Bytes || content.Checksum != s.Checksum {
		return false, err
	}
	err = s.Verify(ctx)
	return err == nil, err
}

// write makes the files of a new segment. After an error it removes them: a later sync could succeed without making
// them durable, and a full disk needs the space.
func (f *Folder) write(ctx context.Context, src *Source, dir string, r Range) (_ *Segment, err error) {
	s := &Segment{fs: f.FS, dir: dir, Manifest: Manifest{Version: version, Origin: src.Origin, Range: r}}
	s.Compression = f.Compression
	s.Cluster = f.Cluster
	if err := f.FS.MkdirAll(dir); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil { // what cannot be removed now is replaced by the next attempt
			if src.Room != nil {
				src.Room.Free()
			}
			_ = f.FS.Remove(filepath.Join(dir, tempName))
			_ = f.remove(dir, r.From)
		}
	}()
	if err := f.remove(dir, r.From); err != nil { // a crash may have left files with the other compression
		return nil, err
	}
	aborted, err := f.writeRecords(ctx, src, s)
	if err != nil {
		return nil, err
	}
	if err := f.writeAborted(s, aborted); err != nil {
		return nil, err
	}
	if err := f.syncDirs(dir, f.Root); err != nil {
		return nil, err
	}
	if err := cmp.Or(ctx.Err(), src.Check()); err != nil {
		return nil, err
	}
	s.ArchivedAt = f.Now().UTC()
	_, err = f.put(s.path(manifestExt), func(out io.Writer) error {
		b, err := s.encode()
		if err == nil {
			_, err = out.Write(b)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return s, f.FS.SyncDir(dir)
}

func (f *Folder) writeRecords(ctx context.Context, src *Source, s *Segment) (aborted []log.AbortedTxn, err error) {
	s.StoredBytes, err = f.put(s.Path(), func(out io.Writer) (err error) {
		if src.Room != nil {
			out = diskroom.Writer(ctx, src.Room, out)
		}
		if s.Compression == None {
			s.Content, aborted, err = src.copyTo(ctx, out, s.Range)
			return err
		}
		encoder, err := zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
		if err != nil {
			return err
		}
		s.Content, aborted, err = src.copyTo(ctx, encoder, s.Range)
		return cmp.Or(err, encoder.Close())
	})
	return aborted, err
}

func (f *Folder) writeAborted(s *Segment, aborted []log.AbortedTxn) error {
	if len(aborted) == 0 {
		return nil
	}
	b, err := encodeAborted(aborted)
	if err != nil {
		return err
	}
	s.Aborted, s.AbortedChecksum = len(aborted), checksum(0, b)
	_, err = f.put(s.path(abortedExt), func(out io.Writer) error {
		_, err := out.Write(b)
		return err
	})
	return err
}

// put writes a file, which gets its name only once its content is durable, and returns its size.
func (f *Folder) put(name string, fill func(io.Writer) error) (int64, error) {
	temp := filepath.Join(filepath.Dir(name), tempName)
	if err := ignoreMissing(f.FS.Remove(temp)); err != nil {
		return 0, err
	}
	file, err := f.FS.Create(temp)
	if err != nil {
		return 0, err
	}
	out := &syncingWriter{file: file}
	buffer := bufio.NewWriterSize(out, bufferBytes)
	if err = fill(buffer); err == nil {
		err = buffer.Flush()
	}
	if err == nil {
		err = file.Sync()
	}
	if err = cmp.Or(err, file.Close()); err != nil {
		return 0, err
	}
	return out.size, f.FS.Rename(temp, name)
}

// syncingWriter appends to a file, and syncs it every syncBytes.
type syncingWriter struct {
	file         vfs.File
	size, synced int64
}

func (w *syncingWriter) Write(b []byte) (int, error) {
	n, err := w.file.WriteAt(b, w.size)
	if w.size += int64(n); err == nil && w.size-w.synced >= syncBytes {
		w.synced, err = w.size, w.file.Sync()
	}
	return n, err
}

// remove deletes the files of a range, and first its manifest, so that a crash cannot leave a damaged segment.
func (f *Folder) remove(dir string, from int64) error {
	err := f.FS.Remove(fileName(dir, from, manifestExt))
	if err == nil {
		err = f.FS.SyncDir(dir)
	}
	for _, ext := range []string{logExt, zstdExt, abortedExt} {
		if ignoreMissing(err) != nil {
			break
		}
		err = f.FS.Remove(fileName(dir, from, ext))
	}
	return ignoreMissing(err)
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
