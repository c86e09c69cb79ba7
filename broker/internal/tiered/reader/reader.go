package reader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/files/osfile"
	"gregor/internal/limits/lru"
	"gregor/internal/limits/throttle"
	"gregor/log"
	"gregor/log/diskroom"
	"gregor/log/vfs"
)

// memoryBytes returns the memory for each of indexes, pages of aborted transactions, and chunks that the disk does not
// take. Like the other budgets, it is lower in a small container.
func memoryBytes(s *config.Server) int64 {
	return min(max(cmp.Or(s.QueuedMaxRequestBytes, math.MaxInt64)/4, minMemoryBytes), 16<<20)
}

const minMemoryBytes = 4 << 20

// maxFiles limits the chunks, each of which holds a file open. They also take at most an eighth of the process's limit.
const maxFiles = 2048

// Segments knows which segments are in the store. Its methods do not block. An error means that it cannot tell yet.
type Segments interface {
	// Find returns the segment that holds an offset.
	Find(p *replica.Partition, offset int64) (s replica.RemoteSegment, found bool, err error)
	// CopiedEnd returns the offset after the last segment, or 0.
	CopiedEnd(p *replica.Partition) (int64, error)
	// MayBeDeleted reports whether retention may have deleted a segment since Find has returned it.
	MayBeDeleted(p *replica.Partition, s replica.RemoteSegment) bool
}

// Config is what a Reader needs.
type Config struct {
	Store    objectstore.Store
	Segments Segments
	FS       vfs.FS
	// Dir is where chunks are kept, and Room returns the bytes that its disk takes below the stop watermark.
	Dir      string
	Room     func(vfs.Usage) int64
	Account  diskroom.Account // of that disk
	Settings func() *config.Server
	Logger   *slog.Logger
}

// Reader implements replica.RemoteReader.
type Reader struct {
	config   Config
	ctx      context.Context
	stop     context.CancelFunc
	running  sync.WaitGroup
	space    *space
	indexes  *lru.Cache[key, *index]
	aborted  *lru.Cache[key, []log.AbortedTxn]
	throttle *throttle.Throttle
	buffers  sync.Pool     // of *[bufferBytes]byte
	searches chan struct{} // has an element for each search that holds a batch in memory
	busy     log.Signal    // wakes maintain

	outageWarnings, damageWarnings loglimit.Limiter

	mu    sync.Mutex
	cache cache
	loads loads
	stats Stats
}

// Stats describes the work of a Reader. The first three only grow.
type Stats struct {
	Loads, LoadedBytes, FailedLoads int64
	QueuedLoads, CachedBytes        int64
	// Damage is the last missing or damaged object that a reader has met, at the time DamagedAt.
	Damage    error
	DamagedAt time.Time
}

// New returns a Reader with an empty cache.
func New(c Config) *Reader {
	r := &Reader{
		config:   c,
		space:    newSpace(c),
		indexes:  lru.New[key, *index](memoryBytes(c.Settings())),
		aborted:  lru.New[key, []log.AbortedTxn](memoryBytes(c.Settings())),
		throttle: throttle.New(func() int64 { return config.RemoteFetchBytesPerSecond.Of(c.Settings()) }, 2, time.Second),
		buffers:  sync.Pool{New: func() any { return new([bufferBytes]byte) }},
		searches: make(chan struct{}, maxSearches),
		busy:     make(log.Signal, 1),
		cache: cache{
			chunks: map[key]*chunk{}, finished: lru.New[key, int64](maxFiles), maxFiles: min(maxFiles, osfile.Limit()/8),
		},
		loads: loads{all: map[key]*load{}},
	}
	r.ctx, r.stop = context.WithCancel(context.Background())
	r.loads.tick, r.loads.endTick = context.WithCancel(r.ctx)
	r.running.Go(r.maintain)
	return r
}

// Close ends all loads and empties the cache. Slices stay readable until they are released.
func (r *Reader) Close() {
	r.mu.Lock()
	r.stop()
	r.mu.Unlock()
	r.running.Wait()
	r.closeEvicted()
}

// Stats returns the current numbers.
func (r *Reader) Stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.stats
	s.QueuedLoads, s.CachedBytes = int64(len(r.loads.queue)), r.cache.bytes
	return s
}

// Crowded implements replica.RemoteReader.
func (r *Reader) Crowded() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return 2*r.cache.pinnedBytes >= r.space.capacity() || 2*r.cache.pinnedFiles >= r.cache.maxFiles
}

// Segment implements replica.RemoteReader.
func (r *Reader) Segment(p *replica.Partition, offset int64) (replica.RemoteSegment, error) {
	s, found, err := r.config.Segments.Find(p, offset)
	if err != nil || found {
		return s, r.notKnownYet(err)
	}
	err = fmt.Errorf("__remote_log_metadata has no segment with offset %d of %s", offset, p.ID())
	if !p.Leadership().IsLeader { // the view of a follower may be behind
		return s, r.notKnownYet(err)
	}
	if offset >= p.Log.StartOffset() && r.damageWarnings.Allow() {
		r.config.Logger.Error("remote records are not listed, although their objects may be in the bucket; "+
			"gregor health names the offsets and the fix", "partition", p.ID().String(), "error", err)
	}
	return s, damageError{err}
}

// CopiedEnd implements replica.RemoteReader.
func (r *Reader) CopiedEnd(p *replica.Partition) (int64, error) {
	end, err := r.config.Segments.CopiedEnd(p)
	return end, r.notKnownYet(err)
}

func (r *Reader) notKnownYet(cause error) error {
	if cause == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.retryLater(cause)
}

// segment is a remote segment with the name of its objects.
type segment struct {
	replica.RemoteSegment
	name      layout.Name
	partition *replica.Partition
}

func named(p *replica.Partition, s replica.RemoteSegment) segment {
	name := layout.Name{Topic: p.Topic.Name, TopicID: p.Topic.ID, Partition: p.Index, StartOffset: s.Start, ID: s.ID}
	return segment{s, name, p}
}

// Read implements replica.RemoteReader.
func (r *Reader) Read(p *replica.Partition, read replica.RemoteRead) (_ log.Slice, next int64, _ error) {
	s, err := r.Segment(p, read.Offset)
	if err != nil {
		return log.Slice{}, 0, err
	}
	c, err := r.pin(named(p, s), read.Offset)
	if c == nil {
		return log.Slice{}, s.End, err
	}
	slice, err := c.slice(read.Offset, min(read.Limit, s.End))
	if slice.Size == 0 {
		c.ReleaseSlice()
		return log.Slice{}, s.End, err
	}
	return r.lend(p, named(p, s), c, slice, read), s.End, nil
}

// lend cuts a slice of a pinned chunk to the size that was asked for, and prepares for a consumer's next read.
func (r *Reader) lend(p *replica.Partition, s segment, c *chunk, slice log.Slice, read replica.RemoteRead) log.Slice {
	if read.MinOne {
		read.MaxBytes = max(read.MaxBytes, slice.FirstBatch)
	}
	slice.Size = min(slice.Size, max(read.MaxBytes, 0))
	if read.Sequential && slice.Size >= slice.FirstBatch {
		// Share groups ask for everything and take a few batches.
		r.consume(p, s, c, read.LocalStart, read.MaxBytes < math.MaxInt && slice.Pos+int64(slice.Size) == c.length)
	} else if !read.Sequential {
		r.browse(c)
	}
	return slice
}

// pin returns the chunk with the first batch that ends at or after offset, or nil if the segment has none. The chunk
// stays in the cache until its ReleaseSlice.
func (r *Reader) pin(s segment, offset int64) (*chunk, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	x, err := r.indexOf(s)
	if err != nil {
		return nil, err
	}
	for {
		i := x.find(offset)
		from := x.borders[i]
		if from.pos == s.Size {
			return nil, nil
		}
		c := r.cache.chunks[key{s.ID, chunkKind, from.pos}]
		switch {
		case c == nil:
			return nil, r.demand(r.chunkLoad(x, i))
		case !from.exact && offset < c.marks[0].offset:
			x.remove(from.pos)
		case offset >= c.next:
			x.learn(c)
		default:
			r.cache.pin(c)
			return c, nil
		}
	}
}

// damageError is an object that is missing or wrong. Waiting does not help.
type damageError struct{ error }

// Unwrap returns a code at which clients keep their position.
func (damageError) Unwrap() error { return kerr.KafkaStorageError }

func damaged(format string, args ...any) error { return damageError{fmt.Errorf(format, args...)} }

func isDamage(err error) bool {
	_, ok := errors.AsType[damageError](err)
	return ok || errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrDamaged) ||
		errors.Is(err, layout.ErrEncrypted)
}
