package replica

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/log"
)

// RemoteReader reads the segments that partitions have in tiered storage. Package wholelog joins it with the local
// log. Methods without a context never wait for the store, and return a *NotLoadedError instead.
type RemoteReader interface {
	// Read is log.Log.Fetch for an offset below the local log start. If the rest of its segment has no batches,
	// the slice has no file, and the caller continues at next.
	Read(p *Partition, r RemoteRead) (slice log.Slice, next int64, err error)
	// AbortedIn lists the aborted transactions that overlap [from, to) and have their markers below the offset local.
	// It reports whether there are no others.
	AbortedIn(p *Partition, from, to, local int64) (aborted []log.AbortedTxn, complete bool, err error)
	// SearchTimestamp finds the first record in [from, to) with at least the given timestamp.
	SearchTimestamp(ctx context.Context, p *Partition, timestamp, from, to int64) (log.TimestampOffset, bool, error)
	// Segment returns the segment that holds an offset below the local log start.
	Segment(p *Partition, offset int64) (RemoteSegment, error)
	// CopiedEnd returns the offset after the last one in the store, or 0.
	CopiedEnd(p *Partition) (int64, error)
	// Crowded reports whether slices hold so much of the cache that a response should not take a second one.
	Crowded() bool
}

// RemoteRead asks for the batches from Offset on that begin below Limit.
type RemoteRead struct {
	Offset, Limit int64
	MaxBytes      int
	MinOne        bool
	// Sequential says that the reader is a consumer, which will probably ask for what follows up to LocalStart.
	Sequential bool
	LocalStart int64
}

// RemoteSegment is a segment in the store, with the offsets [Start, End).
type RemoteSegment struct {
	ID           [16]byte
	Start, End   int64
	Size         int64
	MaxTimestamp int64
	NoAborts     bool // it is known to have no abort markers
}

// NotLoadedError says that something has yet to come from the store. Loading goes on without the caller.
type NotLoadedError struct {
	// Retry ends when the call is worth repeating.
	Retry context.Context
	// Cause is what holds the load up, if that is known.
	Cause error
}

func (e *NotLoadedError) Error() string {
	if e.Cause != nil {
		return "the records are in tiered storage, and cannot be loaded for now: " + e.Cause.Error()
	}
	return "the records are still being loaded from tiered storage; try again"
}

// Unwrap returns the code for a request that cannot wait any longer.
func (e *NotLoadedError) Unwrap() error { return kerr.RequestTimedOut }

// AwaitLoaded repeats a call for as long as it returns a *NotLoadedError and ctx has not ended.
func AwaitLoaded(ctx context.Context, call func() error) error {
	for {
		err := call()
		pending, ok := errors.AsType[*NotLoadedError](err)
		if !ok {
			return err
		}
		select {
		case <-pending.Retry.Done():
		case <-ctx.Done():
			return call() // which may know the cause by now
		}
	}
}

// SetRemoteReader makes the remote segments of all partitions readable.
func (m *Manager) SetRemoteReader(r RemoteReader) { m.remoteReader.Store(&r) }

// RemoteReader returns nil if the broker has no tiered storage.
func (p *Partition) RemoteReader() RemoteReader {
	if p.manager != nil {
		if r := p.manager.remoteReader.Load(); r != nil {
			return *r
		}
	}
	return nil
}
