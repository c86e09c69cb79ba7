package leader

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/plan"
	"gregor/broker/internal/tiered/segments"
	"gregor/log"
)

// ErrEnded means that the leadership of a Session has ended, or that tiered storage was turned on or off.
var ErrEnded = errors.New("the partition has changed")

// Log is the leader's replica.
type Log interface {
	// Err returns ErrEnded once the session must not act any more.
	Err() error
	Local(context.Context) (plan.Local, error)
	// MoveStart raises the log start offset.
	MoveStart(offset int64) error
	// Export and HasBatch are those of log.Log.
	Export(from int64) (Export, error)
	HasBatch(offset int64, crc uint32) (bool, error)
}

// Export is a *log.Export.
type Export interface {
	io.ReadCloser
	Extent() log.Extent
	Finish() (log.Exported, error)
}

// Journal is the partition's metadata; see metastore.Journal.
type Journal interface {
	Known() segments.Known
	Load(context.Context) (*segments.Set, error)
	Append(ctx context.Context, epoch int32, version int64, records []segments.Record) (int64, error)
}

// Shared is what all sessions of a broker use.
type Shared struct {
	Store objectstore.Store
	// Pace waits until bytes may be copied, and returns how many of those wanted.
	Pace func(ctx context.Context, wanted int) (int, error)
	// Settle is the longest time that a request which was given up may still take effect in the store.
	Settle time.Duration
	// NeededFrom, unless it is nil, returns the offset from which a backup needs the segments that have been given up.
	NeededFrom func(segments.Partition) int64
	Broker     int32
	Now        func() time.Time
	Logger     *slog.Logger

	CopiedSegments, CopiedBytes, DeletedSegments atomic.Int64
}

// Session is the work on one partition under one leader epoch.
type Session struct {
	shared  *Shared
	journal Journal
	log     Log // nil for a deleted topic
	epoch   int32

	changing chan struct{} // a lock that a context can give up on
	sameLog  atomic.Bool
	claimed  atomic.Bool
	diverged []segments.Segment // set before claimed

	mu      sync.Mutex
	copying [16]byte
	swept   map[[16]byte]time.Time // segments whose objects were deleted once, and have to be deleted again
	// incomplete has the unfinished copies whose objects resume did not find.
	incomplete map[[16]byte]bool
	search     searchState

	// Only Review uses these.
	seen   []sighting
	intact bool // no offset is missing from both tiers
}

// New returns the session of the leader of an epoch.
func New(shared *Shared, j Journal, l Log, epoch int32) *Session {
	return &Session{
		shared: shared, journal: j, log: l, epoch: epoch, changing: make(chan struct{}, 1), swept: map[[16]byte]time.Time{},
		incomplete: map[[16]byte]bool{},
	}
}

// NewRemover returns a session that removes what is left of a deleted topic. It has only the step Delete.
func NewRemover(shared *Shared, j Journal) *Session {
	s := New(shared, j, nil, segments.RemoverEpoch)
	s.claimed.Store(true)
	return s
}

// Claimed reports whether no earlier session can change the metadata any more, so that the journal is current.
func (s *Session) Claimed() bool { return s.claimed.Load() }

// SameLog reports whether the recorded segments are known to be copies of this log. That takes no write.
func (s *Session) SameLog() bool { return s.sameLog.Load() }

// state looks at the log after the metadata was read. A session that has ended therefore never acts on a version that
// its successor has written.
func (s *Session) state(ctx context.Context, remote *segments.Set) (state plan.State, err error) {
	if state.Remote = remote; s.log == nil {
		return state, nil
	}
	state.Local, err = s.log.Local(ctx)
	if ended := s.log.Err(); ended != nil {
		return state, ended
	}
	return state, err
}

// change commits the records that decide derives from the latest state. When it succeeds, the journal shows them.
func (s *Session) change(ctx context.Context, decide func(*plan.State) ([]segments.Record, error)) error {
	select {
	case s.changing <- struct{}{}:
		defer func() { <-s.changing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	remote, err := s.journal.Load(ctx)
	if err != nil {
		return err
	}
	state, err := s.state(ctx, remote)
	if err != nil {
		return err
	}
	records, err := decide(&state)
	if err != nil {
		return err
	}
	if s.log != nil && (!s.Claimed() || len(records) > 0 && state.Start != remote.LogStart) {
		claim := segments.Leader{Epoch: s.epoch, LogStart: state.Start, Purges: state.Purge}
		records = append(records, remote.Partition.Claim(claim))
	}
	if len(records) == 0 {
		return nil
	}
	version, err := s.journal.Append(ctx, s.epoch, remote.Version, records)
	if err != nil || records[0].Kind == segments.KindPartition { // which leaves nothing to load
		return err
	}
	if remote, err = s.journal.Load(ctx); err == nil && remote.Version < version {
		return segments.ErrLoading
	}
	return err
}
