package fetch

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/fetchsession"
	"gregor/broker/internal/conversion"
	"gregor/broker/internal/syncbarrier"
	"gregor/broker/quota"
	"gregor/log"
	"gregor/wire"
)

// fetch is a request in progress. Only its connection's goroutine uses it; other goroutines wake its watches.
type fetch struct {
	handler  *Handler
	session  *fetchsession.Context
	parts    []partitionFetch
	wake     func()
	user     string
	client   conversion.Client
	done     <-chan struct{} // closed when the client hangs up or the broker stops
	deadline time.Time
	minBytes int
	maxBytes int
	barrier  *syncbarrier.Barrier // not nil while the first read waits for syncs
	limit    log.ReadLimit

	// urgent ends the wait: a partition has an error, a diverging epoch, or all that it can return at once.
	urgent    bool
	bytesRead int // by the last read
	bytesOver int // available, but beyond the limits of the response
	bytesKept int // converted and held in memory
}

// read reads every partition again, in order, within the limits.
func (f *fetch) read() {
	f.bytesRead, f.bytesOver, f.bytesKept, f.urgent = 0, 0, 0, false
	for i := range f.parts {
		p := &f.parts[i]
		if p.partition != nil {
			f.readPart(p)
		}
		f.bytesRead += p.size()
		if p.errorCode != 0 || p.diverging || p.size() >= int(p.MaxBytes) || p.inOlderSegment() {
			f.urgent = true
		}
	}
}

func (f *fetch) readPart(p *partitionFetch) {
	p.errorCode, p.diverging = 0, false
	if err := p.partition.CheckLeader(); err != nil {
		p.fail(err)
		return
	}
	if err := p.partition.CheckEpoch(p.CurrentLeaderEpoch); err != nil {
		p.fail(err)
		return
	}
	if err := p.partition.CheckOpen(p.partition.Topic.Config().Readable, "gregor.read.enabled"); err != nil {
		p.fail(err)
		return
	}
	l := p.partition.Log
	if p.LastFetchedEpoch >= 0 && f.diverges(p, l) {
		return
	}
	// This is read before the slice, so that a watch from this offset misses no record.
	p.readable = l.HighWatermark()
	if f.limit == log.ToLastStable {
		p.readable = l.LastStable()
	}
	slice, err := f.slice(p, l)
	if failed := l.Err(); err == nil && failed != nil {
		f.urgent = true // a log whose disk has failed gets no more records
		if slice.Size == 0 && p.converted == nil {
			err = failed
		}
	}
	if err != nil {
		p.fail(f.readError(p, err))
		return
	}
	// The watermarks are read after the slice, so that they are never below its end.
	p.slice = slice
	p.highWatermark, p.lastStable, p.logStart = l.HighWatermark(), l.LastStable(), l.StartOffset()
}

// readError reports the closed log of a deleted topic as an unknown topic.
func (f *fetch) readError(p *partitionFetch, err error) error {
	if errors.Is(err, log.ErrClosed) && p.partition.Topic.Deleted() {
		return unknownTopic(f.client.Version, nil)
	}
	return err
}

// slice reads within the remaining byte limit. Only the first partition with data may exceed it.
func (f *fetch) slice(p *partitionFetch, l *log.Log) (log.Slice, error) {
	left := max(min(f.maxBytes-f.bytesRead, int(p.MaxBytes)), 0)
	if f.client.Version < 4 {
		return f.legacySlice(p, l, left)
	}
	first := f.bytesRead == 0
	slice, err := l.Read(p.FetchOffset, left, f.limit, first)
	if err == nil && !first && slice.Size < slice.FirstBatch {
		f.bytesOver += slice.Size
		slice.Release()
		slice = log.Slice{}
	}
	return slice, err
}

// diverges compares the client's last epoch with the log (KIP-595). A client that has records beyond the end of that
// epoch must truncate.
func (f *fetch) diverges(p *partitionFetch, l *log.Log) bool {
	epoch, end, ok := l.EpochEnd(p.LastFetchedEpoch)
	if !ok {
		p.fail(kerr.OffsetOutOfRange)
		return true
	}
	if epoch == p.LastFetchedEpoch && end >= p.FetchOffset {
		return false
	}
	p.diverging, p.endEpoch, p.endOffset = true, epoch, end
	p.highWatermark, p.lastStable, p.logStart = l.HighWatermark(), l.LastStable(), l.StartOffset()
	return true
}

// satisfied reports whether the response can be sent without waiting.
func (f *fetch) satisfied() bool {
	return f.urgent || f.bytesRead+f.bytesOver >= f.minBytes || len(f.parts) == 0
}

// finish builds the response from the last read: all partitions, or in a session those that changed. The response takes
// over the slices.
func (f *fetch) finish() *response {
	body := &response{
		sessionID: f.session.SessionID(),
		committed: f.limit == log.ToLastStable,
		parts:     make([]*partitionFetch, 0, len(f.parts)),
	}
	for i := range f.parts {
		p := &f.parts[i]
		if body.committed {
			f.findAborted(p)
		}
		include := f.session.Include(i, fetchsession.Answer{
			HighWatermark: p.highWatermark, LastStableOffset: p.lastStable, LogStartOffset: p.logStart,
			Error: p.errorCode != 0, Records: p.size() > 0, Redirect: p.diverging,
		})
		if f.handler.countTraffic && p.size() > 0 {
			p.partition.Topic.Traffic.FetchedBytes.Add(int64(p.size()))
		}
		if include {
			body.parts = append(body.parts, p)
		}
	}
	f.session.End()
	return body
}

// findAborted looks up the aborted transactions among p's records. If that fails, the records are withheld, because the
// client could not tell which of them to skip.
func (f *fetch) findAborted(p *partitionFetch) {
	p.aborted = nil
	if p.slice.Size == 0 {
		return
	}
	var err error
	if p.aborted, err = p.partition.Log.AbortedFor(p.FetchOffset, &p.slice); err != nil {
		p.release()
		p.fail(f.readError(p, err))
	}
}

func (f *fetch) releaseAll() {
	for i := range f.parts {
		f.parts[i].release()
	}
	f.bytesRead = 0
}

// reply responds with the last read, or without records if they would exceed the client's quota.
func (f *fetch) reply() wire.Reply {
	if f.bytesRead > 0 && f.handler.quotas.Any(quota.Consume) {
		now, quotas := time.Now(), f.handler.quotas
		if delay := quotas.Use(quota.Consume, f.user, f.client.ID, float64(f.bytesRead), now); delay > 0 {
			quotas.Undo(quota.Consume, f.user, f.client.ID, float64(f.bytesRead), now)
			f.releaseAll()
			return wire.Reply{Body: &response{sessionID: f.session.Throttle()}, Mute: delay}
		}
	}
	return wire.Reply{Body: f.finish()}
}
