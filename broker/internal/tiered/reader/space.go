package reader

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/loglimit"
	"gregor/internal/config"
	"gregor/log/diskroom"
	"gregor/log/vfs"
)

const (
	// fileName is the name that each chunk has for a moment. Kafka and gregor ignore plain files in a log directory.
	fileName = ".remote-chunk.tmp"

	maxDefaultBytes = 1 << 30
	minCacheBytes   = 1 << 20
	// diskBackoff is how long the disk is left alone after an error.
	diskBackoff = 10 * time.Second

	// Chunks are as large as they can be while minChunks fit into the cache.
	minChunks     = 32
	maxChunkBytes = 4 << 20
)

// space provides the files of chunks, and decides how large the cache may be.
type space struct {
	config   Config
	limit    atomic.Int64
	inMemory atomic.Bool
	onDisk   atomic.Int64 // the bytes of the open files
	entries  sync.Map     // from each of those files to its diskroom.Entry
	failed   atomic.Pointer[time.Time]
	warnings loglimit.Limiter
	naming   chan struct{} // has an element while a file has its name
}

func newSpace(c Config) *space {
	s := &space{config: c, naming: make(chan struct{}, 1)}
	s.measure()
	return s
}

func (s *space) capacity() int64 { return s.limit.Load() }

func (s *space) chunkBytes() int64 { return min(s.capacity()/minChunks, maxChunkBytes) }

// measure sets the capacity. The cache takes at most half of the room below the stop watermark, so it has shrunk to
// nothing before producers are stopped.
func (s *space) measure() {
	usage, err := s.config.FS.Usage(s.config.Dir)
	known := err == nil && usage.Total > 0
	limit := config.RemoteCacheBytes.Of(s.config.Settings())
	if limit < 0 {
		if limit = maxDefaultBytes; known {
			limit = min(limit, usage.Total/10)
		}
	}
	limit = max(limit, minCacheBytes)
	onDisk := limit
	if known {
		onDisk = min(limit, (s.onDisk.Load()+s.config.Room(usage))/2)
	}
	if failed := s.failed.Load(); failed != nil && time.Since(*failed) < diskBackoff {
		onDisk = 0
	}
	least := min(limit, memoryBytes(s.config.Settings()))
	s.limit.Store(max(onDisk, least))
	s.inMemory.Store(onDisk < least)
}

// avoidDisk keeps the next chunks in memory.
func (s *space) avoidDisk(cause error) {
	s.failed.Store(new(time.Now()))
	s.measure()
	if s.warnings.Allow() {
		s.config.Logger.Warn("remote segments are read through a small cache in memory, because the disk takes no chunks",
			"dir", s.config.Dir, "error", cause)
	}
}

// create returns an empty file for size bytes, which must be passed to discard. Files are never reused, because a
// socket refers to their pages for some time after sendfile has returned.
func (s *space) create(size int64) vfs.File {
	if !s.inMemory.Load() {
		file, err := s.createUnnamed()
		if err == nil {
			s.onDisk.Add(size)
			s.entries.Store(file, s.config.Account.Hold(size, nil))
			return file
		}
		s.avoidDisk(err)
	}
	data := make([]byte, size)
	return &memoryFile{ReaderAt: bytes.NewReader(data), data: data}
}

func (s *space) createUnnamed() (vfs.File, error) {
	s.naming <- struct{}{}
	defer func() { <-s.naming }()
	fsys, name := s.config.FS, filepath.Join(s.config.Dir, fileName)
	file, err := fsys.Create(name)
	if errors.Is(err, fs.ErrExist) && fsys.Remove(name) == nil { // a crash has left it
		file, err = fsys.Create(name)
	}
	if err != nil {
		return nil, err
	}
	if err := fsys.Remove(name); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func (s *space) discard(file vfs.File, size int64) {
	if entry, onDisk := s.entries.LoadAndDelete(file); onDisk {
		entry.(diskroom.Entry).Keep() // see diskroom.Account.Hold
		s.onDisk.Add(-size)
	}
	_ = file.Close() // nothing in it is needed
}

func isInMemory(file vfs.File) bool {
	_, ok := file.(*memoryFile)
	return ok
}

// memoryFile is a vfs.File of a fixed size.
type memoryFile struct {
	io.ReaderAt
	data []byte
}

func (m *memoryFile) WriteAt(b []byte, pos int64) (int, error) { return copy(m.data[pos:], b), nil }
func (m *memoryFile) Size() (int64, error)                     { return int64(len(m.data)), nil }
func (*memoryFile) Truncate(int64) error                       { return vfs.ErrUnsupported }
func (*memoryFile) Preallocate(int64) error                    { return vfs.ErrUnsupported }
func (*memoryFile) Sync() error                                { return nil }
func (*memoryFile) Close() error                               { return nil }
