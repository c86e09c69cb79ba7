package lag

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/skipped"
)

// Position is a committed offset.
type Position struct {
	Partition *replica.Partition
	Offset    int64
}

// Lag is the distance from a Position to the end of its partition.
type Lag struct {
	Records int64
	// Skips are those of the partition. Records does not include them.
	Skips skipped.Ranges
	// Age is the age of the next batch to read, or 0 if there is none. It is valid only if HasAge is set: the batch may
	// have no timestamp, or may not have been read in time.
	Age    time.Duration
	HasAge bool
}

// Unfinished returns the lag of a share group with the given start offset and count of complete offsets.
func (l Lag) Unfinished(start, complete int64) int64 {
	return max(l.Records-l.Skips.Finished(start, complete), 0)
}

// leader gives access to the partitions that one broker leads.
type leader interface {
	// bounds returns the readable range of each partition, omitting those that are not available.
	bounds(ctx context.Context, partitions []*replica.Partition) map[*replica.Partition]bounds
	// header returns at least the header of the first batch at or after a position, or nothing if there is no batch.
	header(ctx context.Context, at Position) ([]byte, error)
}

// bounds are the log start offset and the meter's end of a partition, and the offsets that it has skipped.
type bounds struct {
	start, end int64
	skips      skipped.Ranges
}

// search is the progress of looking for the next record after a Position.
type search struct {
	offset        int64 // there is no record between the position and here
	found         bool  // the record is at offset
	timestamp     int64 // of its batch, or -1
	transactional bool  // its batch is part of a transaction
	failed        bool  // the last read has waited in vain, as for tiered storage
}

// Reading is a Position with the result of its measurement.
type Reading struct {
	Position
	// Leader is the broker that was asked. Another may lead the partition by now.
	Leader int32
	// Known is false if the partition's leader is not available. The fields below are then not set.
	Known bool
	Lag
	// Start and End are the log start offset and the end that the meter measures to.
	Start, End int64
	// Transactional reports that the next batch to read is part of a transaction. If that was aborted, a read_committed
	// consumer may have passed the batch without committing.
	Transactional bool
	// Next is the offset of the next record to read. It is valid only if Found is set.
	Next  int64
	Found bool
}

func (r *Reading) take(s search, now time.Time) {
	r.Lag, r.Transactional = s.lag(r.End, r.Skips, now), s.transactional
	r.Next, r.Found = s.offset, s.found
}

// Meter measures lag. It remembers what it has read, so an offset that does not move costs no further reads. It is safe
// for concurrent use.
type Meter struct {
	peers  cluster.Client
	now    func() time.Time
	limit  log.ReadLimit
	memory memory
}

// NewMeter returns a meter that asks other leaders through peers. now is the wall clock.
func NewMeter(peers cluster.Client, now func() time.Time) *Meter {
	return &Meter{peers: peers, now: now, limit: log.ToLastStable}
}

// NewHighMeter returns a meter that also counts what open transactions hold back, as Kafka's tools do.
func NewHighMeter(peers cluster.Client, now func() time.Time) *Meter {
	return &Meter{peers: peers, now: now, limit: log.ToHighWatermark}
}

// Measure returns the lag of each position whose leader is available. When ctx ends, it returns what it has. It is for
// a caller that measures all its positions every time: the meter forgets those that were left out.
func (m *Meter) Measure(ctx context.Context, positions []Position) map[Position]Lag {
	readings := make([]Reading, len(positions))
	for i, at := range positions {
		readings[i].Position = at
	}
	m.memory.turn(0)
	m.read(ctx, readings, math.MaxInt64)
	lags := make(map[Position]Lag, len(readings))
	for _, r := range readings {
		if r.Known {
			lags[r.Position] = r.Lag
		}
	}
	return lags
}

// Read measures the Position of each reading. For a negative offset, it finds only the bounds of the partition.
//
// It stops reading batch headers once it has spent patience on them. A position that it has not reached by then has no
// age, and its lag may include transaction markers. The next call continues with it.
func (m *Meter) Read(ctx context.Context, readings []Reading, patience time.Duration) {
	m.memory.turn(rememberFor)
	m.read(ctx, readings, patience)
}

func (m *Meter) read(ctx context.Context, readings []Reading, patience time.Duration) {
	byLeader, byPartition := make(map[int32]*job), make(map[*replica.Partition]*job)
	for i := range readings {
		p := readings[i].Partition
		j := byPartition[p]
		if j == nil {
			l := p.Leadership()
			if byLeader[l.Leader] == nil {
				byLeader[l.Leader] = &job{id: l.Leader, leader: m.leaderOf(l), memory: &m.memory, now: m.now()}
			}
			j = byLeader[l.Leader]
			byPartition[p], j.partitions = j, append(j.partitions, p)
		}
		readings[i].Leader, j.readings = j.id, append(j.readings, &readings[i])
	}
	var running sync.WaitGroup
	for _, j := range byLeader {
		running.Go(func() { j.run(ctx, patience) })
	}
	running.Wait()
}

func (m *Meter) leaderOf(l *replica.Leadership) leader {
	if l.IsLeader {
		return local{m.limit}
	}
	return &remote{peers: m.peers, id: l.Leader, limit: m.limit}
}

// job is the part of a measurement that concerns one leader.
type job struct {
	id         int32 // of the leader
	leader     leader
	memory     *memory
	now        time.Time
	partitions []*replica.Partition
	readings   []*Reading
}

func (j *job) run(ctx context.Context, patience time.Duration) {
	readable := j.leader.bounds(ctx, j.partitions)
	var unmoved, moved, failed []*Reading
	for _, r := range j.readings {
		b, ok := readable[r.Partition]
		r.Skips = b.skips
		if r.Known, r.Start, r.End = ok, b.start, b.end; !ok || r.Offset < 0 {
			continue
		}
		if b.skips.Next(r.Offset) >= b.end {
			r.Lag = Lag{Skips: b.skips, HasAge: true}
			continue
		}
		s, known := j.memory.recall(r.Position, b.start)
		switch r.take(s, j.now); {
		case s.found || s.offset >= b.end:
		case s.failed:
			failed = append(failed, r)
		case known:
			unmoved = append(unmoved, r)
		default:
			moved = append(moved, r)
		}
	}
	// Offsets that have not moved come first, so that a stuck consumer is measured even if time runs out.
	began := time.Now()
	for _, r := range slices.Concat(unmoved, moved, failed) {
		if time.Since(began) > patience || ctx.Err() != nil {
			return
		}
		s, _ := j.memory.recall(r.Position, r.Start) // another reading may have had the same position
		s.advance(ctx, j.leader, r)
		j.memory.store(r.Position, s)
		r.take(s, j.now)
	}
}

// advance reads batch headers until it finds a record. After a failure the next measurement continues the search.
func (s *search) advance(ctx context.Context, from leader, r *Reading) {
	for !s.found && r.Skips.Next(s.offset) < r.End && ctx.Err() == nil {
		s.offset = r.Skips.Next(s.offset)
		raw, err := from.header(ctx, Position{r.Partition, s.offset})
		if s.failed = err == nil && len(raw) == 0 || errors.Is(err, kerr.RequestTimedOut); err != nil {
			return
		}
		entry, err := batch.ReadEntry(raw)
		if err != nil || entry.LastOffset < s.offset {
			return
		}
		if entry.Magic == 2 {
			h, err := batch.ReadHeader(raw)
			if err != nil {
				return
			}
			if h.Control() || h.Count == 0 {
				s.offset = entry.LastOffset + 1
				continue
			}
			s.offset = max(s.offset, h.BaseOffset) // compaction leaves gaps
			s.transactional = h.Transactional()
		}
		s.found, s.timestamp = true, entry.MaxTimestamp
	}
}

func (s *search) lag(end int64, skips skipped.Ranges, now time.Time) Lag {
	if skips.Next(s.offset) >= end {
		return Lag{Skips: skips, HasAge: true}
	}
	l := Lag{Records: skips.Count(s.offset, end), Skips: skips}
	if s.found && s.timestamp >= 0 {
		l.Age, l.HasAge = max(now.Sub(time.UnixMilli(s.timestamp)), 0), true
	}
	return l
}
