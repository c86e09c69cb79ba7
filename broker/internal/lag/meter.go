package lag

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/cluster"
	"gregor/broker/internal/replica"
	"gregor/log/batch"
)

// Position is a committed offset.
type Position struct {
	Partition *replica.Partition
	Offset    int64
}

// Lag is the distance from a Position to the end of its partition.
type Lag struct {
	Records int64
	// Age is the age of the next batch to read, or 0 if there is none. It is valid only if HasAge is set: the batch may
	// have no timestamp, or may not have been read in time.
	Age    time.Duration
	HasAge bool
}

// leader gives access to the partitions that one broker leads.
type leader interface {
	// bounds returns the readable range of each partition, omitting those that are not available.
	bounds(ctx context.Context, partitions []*replica.Partition) map[*replica.Partition]bounds
	// header returns at least the header of the first batch at or after a position, or nothing if there is no batch.
	header(ctx context.Context, at Position) ([]byte, error)
}

// bounds are the log start offset and the last stable offset of a partition.
type bounds struct{ start, end int64 }

// search is the progress of looking for the next record after a Position.
type search struct {
	offset    int64 // there is no record between the position and here
	found     bool  // the record is at offset
	timestamp int64 // of its batch, or -1
}

// Meter measures lag. It remembers what it has read, so an offset that does not move costs no further reads. It is not
// safe for concurrent use.
type Meter struct {
	peers    cluster.Client
	now      func() time.Time
	previous map[Position]*search
}

// NewMeter returns a meter that asks other leaders through peers. now is the wall clock.
func NewMeter(peers cluster.Client, now func() time.Time) *Meter {
	return &Meter{peers: peers, now: now}
}

// Measure returns the lag of each position whose leader is available. When ctx ends, it returns what it has.
func (m *Meter) Measure(ctx context.Context, positions []Position) map[Position]Lag {
	searches := make(map[Position]*search, len(positions))
	jobs := make(map[int32]*job)
	// Offsets that have not moved come first, so that a stuck consumer is measured even if time runs out.
	for _, unmoved := range []bool{true, false} {
		for _, at := range positions {
			s, known := m.previous[at]
			if known != unmoved || searches[at] != nil {
				continue
			}
			if !known {
				s = &search{offset: at.Offset}
			}
			searches[at] = s
			l := at.Partition.Leadership()
			if jobs[l.Leader] == nil {
				jobs[l.Leader] = &job{leader: m.leaderOf(l)}
			}
			jobs[l.Leader].positions = append(jobs[l.Leader].positions, at)
		}
	}
	m.previous = searches

	now := m.now()
	var running sync.WaitGroup
	for _, j := range jobs {
		running.Go(func() { j.run(ctx, searches, now) })
	}
	running.Wait()
	lags := make(map[Position]Lag, len(searches))
	for _, j := range jobs {
		maps.Copy(lags, j.lags)
	}
	return lags
}

func (m *Meter) leaderOf(l *replica.Leadership) leader {
	if l.IsLeader {
		return local{}
	}
	return &remote{peers: m.peers, id: l.Leader}
}

// job is the part of a measurement that concerns one leader.
type job struct {
	leader    leader
	positions []Position
	lags      map[Position]Lag
}

func (j *job) run(ctx context.Context, searches map[Position]*search, now time.Time) {
	partitions := make(map[*replica.Partition]bool)
	for _, at := range j.positions {
		partitions[at.Partition] = true
	}
	readable := j.leader.bounds(ctx, slices.Collect(maps.Keys(partitions)))
	j.lags = make(map[Position]Lag, len(j.positions))
	for _, at := range j.positions {
		if b, ok := readable[at.Partition]; ok {
			s := searches[at]
			s.advance(ctx, j.leader, at.Partition, b)
			j.lags[at] = s.lag(b.end, now)
		}
	}
}

// advance reads batch headers until it finds a record. After a failure the next measurement continues the search.
func (s *search) advance(ctx context.Context, from leader, p *replica.Partition, b bounds) {
	if s.offset < b.start {
		*s = search{offset: b.start}
	}
	for !s.found && s.offset < b.end && ctx.Err() == nil {
		raw, err := from.header(ctx, Position{p, s.offset})
		if err != nil {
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
		}
		s.found, s.timestamp = true, entry.MaxTimestamp
	}
}

func (s *search) lag(end int64, now time.Time) Lag {
	if s.offset >= end {
		return Lag{HasAge: true}
	}
	l := Lag{Records: end - s.offset}
	if s.found && s.timestamp >= 0 {
		l.Age, l.HasAge = max(now.Sub(time.UnixMilli(s.timestamp)), 0), true
	}
	return l
}
