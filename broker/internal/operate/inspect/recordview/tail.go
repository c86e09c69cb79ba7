package recordview

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol"
)

// The limits of a tail, which keep its cost the same however fast the topic grows.
const (
	tailInterval  = 200 * time.Millisecond // between steps
	tailRecords   = 200
	tailBytes     = 256 << 10
	tailScanBytes = 1 << 20
	// tailRest is how many times as long as a step has kept a leader busy the tail pauses, up to maxTailPause. This
	// covers what bytes do not: batches that are slow to decompress, and a broker that is short of CPU.
	tailRest     = 50
	maxTailPause = 5 * time.Second
	// A tail skips ahead when it is more than maxBacklog offsets behind, or has not caught up for maxLateness.
	maxBacklog  = 5000
	maxLateness = 10 * time.Second
)

// Tail follows the end of a topic. It holds nothing between calls, so it needs no closing.
type Tail struct {
	caller   relay.Caller
	source   protocol.Source
	layout   layout
	cursor   Cursor
	due      time.Time // of the next step
	caughtUp time.Time
	idle     bool
}

// TailStep is what has happened since the step before. It may be nothing.
type TailStep struct {
	protocol.Gaps
	Expired int64 // the offsets that were deleted before the tail got to them
	Before  Cursor
	Records []protocol.Record
	// Skipped counts the offsets after Records that were passed over, because the tail is too far behind. That is the
	// number of lost records, unless some were markers, aborted or removed by compaction.
	Skipped int64
	After   Cursor // must not be modified
}

// NewTail returns a tail that begins at from or, if that is nil, at the end. A partition that from lacks is taken to
// be new, and is read from its start.
func NewTail(ctx context.Context, c relay.Caller, s protocol.Source, from Cursor) (*Tail, error) {
	l, err := layoutOf(ctx, c, s.Topic, toTail)
	if err != nil {
		return nil, err
	}
	partitions, err := l.partitions(s.Partition)
	if err != nil {
		return nil, err
	}
	t := &Tail{caller: c, source: s, layout: l, cursor: Cursor{}, caughtUp: time.Now()}
	for _, partition := range partitions {
		if from == nil {
			t.cursor[partition] = atEnd
		} else if offset, ok := from[partition]; ok {
			t.cursor[partition] = offset
		}
	}
	return t, nil
}

// Next waits until a step is due and takes it. Any error ends the tail.
func (t *Tail) Next(ctx context.Context) (TailStep, error) {
	for {
		if err := t.pause(ctx); err != nil {
			return TailStep{}, err
		}
		step, err := t.step(ctx)
		if !errors.Is(err, kerr.ThrottlingQuotaExceeded) { // which says that a leader is busy
			return step, err
		}
	}
}

func (t *Tail) pause(ctx context.Context) error {
	if err := backoff.Sleep(ctx, max(time.Until(t.due), t.caller.Throttled())); err != nil {
		return err
	}
	// Other brokers are polled, because a waiting question would occupy a connection that all users share.
	self := t.caller.Cluster().Self
	if !t.idle || slices.ContainsFunc(t.layout.Leaders, func(id int32) bool { return id != self }) {
		return nil
	}
	_, err := relay.Ask(ctx, t.caller, self, askWait, stepRequest{
		Topic: t.source.Topic, Isolation: isolationOf(t.source),
		Partitions: t.cursor.positions(slices.Collect(maps.Keys(t.cursor)), 0),
	})
	return err
}

func (t *Tail) step(ctx context.Context) (TailStep, error) {
	l, err := layoutOf(ctx, t.caller, t.source.Topic, toContinue)
	if err != nil {
		return TailStep{}, err
	}
	if l.ID != t.layout.ID {
		return TailStep{}, kafkaerr.New(kerr.UnknownTopicID,
			"topic %s was deleted and created again; start a new tail", l.Topic)
	}
	t.layout = l
	partitions, err := l.partitions(t.source.Partition)
	if err != nil {
		return TailStep{}, err
	}
	// The first partitions may use up a step, so they take turns.
	rand.Shuffle(len(partitions), func(i, j int) { partitions[i], partitions[j] = partitions[j], partitions[i] })
	from := t.cursor.positions(partitions, 0)
	g, err := gather(ctx, t.caller, l, stepRequest{
		Partitions: from, Isolation: isolationOf(t.source), Live: true, Decode: t.source.Decode,
		Records: tailRecords, Bytes: tailBytes, Cut: t.source.Cut, ScanBytes: tailScanBytes,
	})
	if err != nil {
		return TailStep{}, err
	}
	step := TailStep{Gaps: g.Gaps, Records: g.records}
	step.Before, step.After = g.cursors(from)
	step.Expired = t.cursor.distanceTo(step.Before)
	step.Skipped = t.catchUp(g.partitions, len(g.records), step.After)
	t.cursor, t.due = step.After, time.Now().Add(min(max(tailInterval, tailRest*g.busy), maxTailPause))
	t.idle = len(g.records) == 0 && len(g.Unavailable) == 0
	return step, nil
}

// catchUp moves next close to the end if the tail is too far behind, and returns the number of offsets passed over.
func (t *Tail) catchUp(partitions []progress, shown int, next Cursor) (skipped int64) {
	var backlog, behind int64
	for _, p := range partitions {
		if left := p.Skips.Count(p.Next, p.Readable.To); left > 0 {
			backlog, behind = backlog+left, behind+1
		}
	}
	if backlog > 0 && backlog <= maxBacklog && time.Since(t.caughtUp) < maxLateness {
		return 0
	}
	t.caughtUp = time.Now()
	for _, p := range partitions {
		// This leaves as many records as the last step could show.
		if to := p.Skips.Move(p.Readable.To, -int64(shown)/max(behind, 1)); to > p.Next {
			next[p.Partition], skipped = to, skipped+p.Skips.Count(p.Next, to)
		}
	}
	return skipped
}
