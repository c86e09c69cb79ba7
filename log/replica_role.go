package log

import (
	"sync/atomic"

	"gregor/internal/invariants"
)

// role decides who may write to a log. Guarded by Log.mu.
type role struct {
	follower *Follower // not nil between Follow and Lead
	// leadership is the current one, or a follower's last. nil stands for Log.firstLeadership, so that the results of
	// appends to a log that has never followed stay plain values.
	leadership *leadership
	epoch      int32 // the lowest leader epoch that appends are stamped with
	// appendTime is the last LogAppendTime of this leadership, in milliseconds.
	appendTime int64

	mirror       bool      // clients cannot append
	mirrorWriter *Follower // appends to a mirror that leads
	fork         Fork
}

// leadership is one uninterrupted period as the leader, which may span several leader epochs.
type leadership struct {
	high  int64 // the high watermark when it ended; written before ended
	ended atomic.Bool
}

func (l *Log) leadershipOrFirst(t *leadership) *leadership {
	if t == nil {
		return &l.firstLeadership
	}
	return t
}

// Lead makes the replica the leader, or continues its leadership under a new epoch. It invalidates the Follower, begins
// epoch at the log end, and stamps appends with at least that epoch. limit is as for LimitHighWatermark.
//
// It does no I/O: an epoch without records need not be kept, so the first append writes the checkpoint. The error is
// ErrClosed or ErrOffline.
func (l *Log) Lead(epoch int32, limit int64) error {
	l.mu.Lock()
	elected := l.role.follower != nil
	if elected {
		l.role.follower, l.role.leadership = nil, new(leadership)
		l.role.appendTime = 0
	}
	if l.role.epoch != epoch {
		l.role.epoch, l.role.mirrorWriter = epoch, nil
	}
	before := l.epochs()
	if list, changed := before.assign(epoch, l.EndOffset()); changed {
		l.setEpochsInMemory(list)
	}
	if invariants.Enabled {
		l.assertEpochAssigned(before, epoch, l.EndOffset())
	}
	l.flush.Lock()
	l.flush.leading = true
	raised := elected && l.resetHold()
	raised = l.setLimit(limit) || raised
	l.flush.Unlock()
	l.mu.Unlock()
	if raised {
		l.highRaised()
	} else {
		// The follower's last Follower.SetHighWatermark may not have moved it yet, and a leader reports it at once.
		l.advanceLastStable()
	}
	return l.writable()
}

// Follow makes the replica a follower under the given leader epoch. It waits for appends in progress; later ones fail
// with ErrNotLeader. The high watermark stays where it is until the Follower moves it, and all waiters are woken.
func (l *Log) Follow(epoch int32) *Follower {
	f := &Follower{log: l, epoch: epoch}
	l.mu.Lock()
	l.flush.Lock()
	l.flush.leading = false
	l.setLimit(l.HighWatermark())
	l.setHold(noHold()) // the leader's high watermark includes it
	l.replicatedEnd.Store(0)
	if l.role.follower == nil {
		t := l.leadershipOrFirst(l.role.leadership)
		t.high = l.HighWatermark()
		t.ended.Store(true)
	}
	l.flush.Unlock()
	l.role.follower, l.role.mirrorWriter = f, nil
	l.mu.Unlock()
	l.waiters.wakeAll()
	return f
}

// Committed reports whether the high watermark passed the append a during the leadership that wrote it. If that can no
// longer happen, the error is ErrNotLeader, ErrOffline or ErrClosed. Comparing offsets is not enough, because a
// follower's high watermark may pass the same offsets with other records in them.
//
// It takes no lock. To wait, call Watch first and Committed second, so that a Follow between them is not missed.
func (l *Log) Committed(a Appended) (bool, error) {
	err := l.writable()
	high := l.HighWatermark() // read first: it is the leader's if the leadership has not ended below
	if t := l.leadershipOrFirst(a.leadership); t.ended.Load() {
		high, err = t.high, ErrNotLeader
	}
	if high > a.LastOffset {
		return true, nil
	}
	return false, err
}

// acceptsAppends returns an error unless clients may append. Log.mu must be held.
func (l *Log) acceptsAppends() error {
	if err := l.writable(); err != nil {
		return err
	}
	if l.role.follower != nil || l.role.mirror {
		return ErrNotLeader
	}
	return nil
}
