package scrub

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
	"gregor/log"
	"gregor/log/logdir"
)

const (
	firstRetry = time.Second
	lastRetry  = time.Minute
	// rebuildStagger is how much longer each replica of a partition waits before a rebuild than the one before it, so
	// that two do not leave the ISR at the same moment.
	rebuildStagger = 5 * time.Second
)

var (
	errNoCopy = errors.New("no other in-sync replica has sent an intact copy")
	errAlone  = errors.New("the partition has no other replica")
	// errNoPatch means that the replica from which this one would be rebuilt is not known to share the damage.
	errNoPatch = errors.New("it cannot be repaired in place")
	// errUncommitted means that the damage keeps followers from fetching, and so keeps its own records uncommitted.
	errUncommitted = fmt.Errorf("%w, because the other replicas serve only committed records", errNoPatch)
)

// damagedSegment is damage that could not be repaired. It is immutable.
type damagedSegment struct {
	partition logdir.TopicPartition
	log       *log.Log
	damage    []log.Damage
	first     protocol.ScrubFinding // describes damage[0]
	rebuild   bool                  // only a rebuild can repair it
	since     time.Time
	retryAt   time.Time
}

// offset returns an offset of the segment, also if the damage lies behind its last batch.
func (d *damagedSegment) offset() int64 { return min(d.damage[0].First, d.damage[0].Next-1) }

// outcome is the result of checking one segment.
type outcome struct {
	bytes     int64
	reindexed bool
	findings  []protocol.ScrubFinding
	failure   error // why it could not be checked
}

func (s *Scrubber) isDamaged(id log.SegmentID) bool { return s.known(id) != nil }

func (s *Scrubber) known(id log.SegmentID) *damagedSegment {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.damaged[id]
}

// repair patches what it can of all the damage in a segment, and records the rest. s.repairing must be held.
func (s *Scrubber) repair(ctx context.Context, p *replica.Partition, id log.SegmentID, damage []log.Damage) outcome {
	result, before := outcome{bytes: id.Size()}, s.known(id)
	sources, errs := make([]int32, len(damage)), make([]error, len(damage))
	for i, d := range damage {
		if before == nil || !overlaps(before.damage, d) {
			s.found.Add(1)
		}
		sources[i], errs[i] = s.patch(ctx, p, d)
		if errors.Is(errs[i], errNoCopy) && needsAnotherLeader(p, d) {
			errs[i] = errUncommitted
		}
	}
	left := damage
	if slices.Contains(errs, nil) {
		// Only the disk can tell whether it has kept the patch. This also checks the indexes.
		if found, err := s.read(ctx, p, id, log.ScrubOptions{}); err == nil {
			left = found.Damage
		} else {
			left = unpatched(damage, errs)
		}
	}
	var why error
	for i, d := range damage {
		if errs[i] == nil && overlaps(left, d) {
			errs[i] = fmt.Errorf("%w: the disk does not keep what is written there", errNoPatch)
		}
		if errs[i] == nil {
			s.noteRepair(p, d, sources[i])
		} else if why == nil || errors.Is(errs[i], errNoPatch) && !errors.Is(why, errNoPatch) {
			why = errs[i]
		}
		result.findings = append(result.findings, describe(p, d, left, sources[i], errs[i]))
	}
	if len(left) < len(damage) || len(left) == 0 {
		s.config.Replicas.NoteRepair(p)
	}
	if len(left) == 0 {
		s.forget(id, len(damage) == 0)
	} else if ctx.Err() == nil {
		s.remember(p, id, left, why)
	}
	return result
}

// needsAnotherLeader reports whether d lies in records that this leader has yet to commit, and another member of the
// ISR can take over. That has every committed record.
func needsAnotherLeader(p *replica.Partition, d log.Damage) bool {
	l := p.Leadership()
	return l.IsLeader && d.Next > p.Log.HighWatermark() && len(l.ISR) > 1
}

func overlaps(all []log.Damage, d log.Damage) bool {
	return slices.ContainsFunc(all, func(other log.Damage) bool { return other.Pos < d.End && d.Pos < other.End })
}

// unchecked returns the known damage of a segment that a check up to an offset has not found again, and cannot have.
func (s *Scrubber) unchecked(id log.SegmentID, upTo int64, found []log.Damage) []log.Damage {
	known := s.known(id)
	if known == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(known.damage), func(d log.Damage) bool {
		return d.First < upTo || overlaps(found, d)
	})
}

func unpatched(damage []log.Damage, errs []error) (left []log.Damage) {
	for i, d := range damage {
		if errs[i] != nil {
			left = append(left, d)
		}
	}
	return left
}

// patchFromReplicas asks each other replica in turn, and returns the one whose batches have replaced the damage.
func (s *Scrubber) patchFromReplicas(ctx context.Context, p *replica.Partition, d log.Damage) (source int32, err error) {
	l := p.Leadership()
	if !l.Replicated() {
		return replica.NoLeader, errAlone
	}
	sources := s.sources(l)
	err = errNoCopy
	for i, id := range sources {
		batches, failed := s.gather(ctx, p, d, slices.Concat(sources[i:], sources[:i]))
		if failed == nil {
			if failed = p.Log.Patch(d, batches); failed == nil || errors.Is(failed, log.ErrSegmentChanged) {
				return id, failed
			}
		}
		// A rebuild copies from the leader, or from whichever in-sync replica takes over from this one.
		if !errors.Is(failed, errNoCopy) && (id == l.Leader || l.IsLeader && slices.Contains(l.ISR, id)) {
			err = fmt.Errorf("%w from broker %d: %w", errNoPatch, id, failed)
		}
	}
	return replica.NoLeader, err
}

// remember records damage that remains, logs it once, and asks for a rebuild if that can help.
func (s *Scrubber) remember(p *replica.Partition, id log.SegmentID, damage []log.Damage, why error) {
	now, before := time.Now(), s.known(id)
	if why == nil { // found only by the check after a patch
		why = errNoCopy
	}
	d := &damagedSegment{partition: p.ID(), log: p.Log, damage: damage, since: now}
	d.first, d.rebuild = describe(p, damage[0], damage, replica.NoLeader, why), errors.Is(why, errNoPatch)
	if before != nil {
		d.since = before.since
	}
	d.retryAt = now.Add(min(max(now.Sub(d.since), firstRetry), lastRetry))
	s.mu.Lock()
	s.damaged[id] = d
	s.mu.Unlock()
	for _, one := range damage {
		if before == nil || !overlaps(before.damage, one) {
			f := describe(p, one, damage, replica.NoLeader, why)
			symptom := "segment is damaged"
			if isUnreadable(one) {
				symptom = "segment cannot be read"
			}
			s.logger.Error(symptom+", and "+why.Error(), "partition", p.ID().String(),
				"file", f.File, "position", f.Position, "first_offset", f.FirstOffset, "last_offset", f.LastOffset,
				"error", f.Error, "fix", f.Advice.For(f.Fix))
		}
	}
	if before == nil {
		s.saveProgress()
		s.damageChanged.Wake()
	}
	l := p.Leadership()
	turn := time.Duration(slices.Index(l.Replicas, s.config.Replicas.NodeID())) * rebuildStagger
	if errors.Is(why, errUncommitted) {
		// Producers are waiting. One retry repairs it in place if the followers had already fetched the records.
		turn = firstRetry
	}
	if d.rebuild && s.Rebuild != nil && now.Sub(d.since) >= turn && !p.Log.NeedsRebuild() {
		s.Rebuild(p, &damage[0].CorruptError)
	}
}

// forget drops a segment that is intact or gone. announce is false if its repair has been logged.
func (s *Scrubber) forget(id log.SegmentID, announce bool) {
	s.mu.Lock()
	d := s.damaged[id]
	delete(s.damaged, id)
	s.mu.Unlock()
	if d == nil {
		return
	}
	id.SetBeyondRepair(false)
	if announce {
		s.logger.Info("a damaged segment has been replaced, restored or deleted", "partition", d.partition.String(),
			"file", d.damage[0].File)
	}
	s.saveProgress()
}

// runRetries looks after the damage that remains. It has no timer while there is none.
func (s *Scrubber) runRetries(ctx context.Context) {
	var tick <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.damageChanged:
		case <-tick:
		}
		waiting := s.checkStored(ctx)
		s.mu.Lock()
		damaged := maps.Clone(s.damaged)
		s.mu.Unlock()
		for id, d := range damaged {
			s.retry(ctx, id, d)
		}
		if tick = nil; waiting || len(damaged) > 0 {
			tick = time.After(firstRetry)
		}
	}
}

// checkStored checks the segments that were damaged before the start. It reports whether some wait for their partition.
func (s *Scrubber) checkStored(ctx context.Context) (waiting bool) {
	s.mu.Lock()
	stored := s.progress.Damaged
	s.mu.Unlock()
	if len(stored) == 0 {
		return false
	}
	left := slices.DeleteFunc(slices.Clone(stored), func(at place) bool {
		p := s.find(at.Topic, at.Partition)
		if p == nil { // the controller may not have told this broker yet
			return time.Since(s.started) > startDelay
		}
		o := log.ScrubOptions{Cached: p.Log.HighWatermark() <= at.Offset} // its checkpoint may be behind
		_, err := s.check(ctx, p, p.Log.SegmentAt(at.Offset), o)
		return ctx.Err() == nil && !errors.Is(err, log.ErrSegmentChanged)
	})
	s.mu.Lock()
	s.progress.Damaged = left
	s.mu.Unlock()
	if len(left) < len(stored) {
		s.saveProgress()
	}
	return len(left) > 0
}

// retry repairs known damage when that is due, and follows it when its segment is replaced.
func (s *Scrubber) retry(ctx context.Context, id log.SegmentID, d *damagedSegment) {
	var p *replica.Partition
	if t := s.catalog.ByName(d.partition.Topic); t != nil {
		p = t.Partition(d.partition.Partition)
	}
	first, next := d.offset(), d.damage[len(d.damage)-1].Next
	switch {
	case p != nil && p.Log == nil && slices.Contains(p.Leadership().Replicas, s.config.Replicas.NodeID()):
		// It is suspended, or offline.
	case p == nil || p.Log == nil:
		s.forget(id, true)
	case p.Log != d.log || p.Log.SegmentAt(first) != id || p.Log.StartOffset() >= d.damage[0].Next:
		// A rebuild, a trim or retention ends the damage, but a move copies it, and a truncation may keep it.
		intact := true
		err := s.checkRange(ctx, p, first, min(next, p.Log.EndOffset()), nil, func(o outcome, _ int64) {
			intact = intact && len(o.findings) == 0
		})
		if err == nil && (intact || p.Log.SegmentAt(first) != id) {
			s.forget(id, intact)
			if intact && d.rebuild && p.Log.LocalStart() < next {
				s.noteRepair(p, d.damage[0], p.Leadership().Leader)
			}
			if intact {
				s.config.Replicas.NoteRepair(p)
			}
		}
	case !time.Now().Before(d.retryAt):
		s.repairing.Lock()
		defer s.repairing.Unlock()
		if s.known(id) == d {
			s.repair(ctx, p, id, d.damage)
		}
	}
}
