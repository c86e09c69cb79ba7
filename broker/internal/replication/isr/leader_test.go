package isr_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/replication/isr"
)

// script drives broker 0, the leader of the replicas 0, 1 and 2, whose log ends at 10 when it is elected.
type script struct {
	*isr.Leader
	isr.Conditions
	t      *testing.T
	health [3]isr.Health
}

func newScript(t *testing.T, minISR int, members ...int32) *script {
	s := &script{t: t}
	s.Conditions = isr.Conditions{
		Now: time.Unix(1e9, 0), End: 10, MinISR: minISR, MaxLag: 30 * time.Second,
		Health: func(id int32) isr.Health { return s.health[id] },
	}
	s.Leader = isr.NewLeader(0, isr.State{LeaderEpoch: 4, Replicas: []int32{0, 1, 2}, ISR: members}, s.End, s.Now)
	return s
}

func (s *script) fetch(id int32, offset int64) {
	s.t.Helper()
	if err := s.Fetched(isr.Fetch{Replica: id, BrokerEpoch: 7, LeaderEpoch: 4, Offset: offset}, s.End, s.Now); err != nil {
		s.t.Fatal(err)
	}
}

// want checks the proposed ISR; no members means that there is no proposal.
func (s *script) want(when string, members ...int32) {
	s.t.Helper()
	s.HighWatermark = max(s.HighWatermark, min(s.Limit(s.Conditions), s.End))
	var got []int32
	if s.Propose(s.Conditions) {
		got = s.Pending().ISR
	}
	if !slices.Equal(got, members) {
		s.t.Fatalf("%s: proposed %v, want %v", when, got, members)
	}
}

func TestOnlyARepeatedClaimOfTheWholeLogIsIdle(t *testing.T) {
	s := newScript(t, 1, 0, 1)
	want := func(when string, idle bool, id int32, offset int64) {
		t.Helper()
		if got := s.Idle(isr.Fetch{Replica: id, LeaderEpoch: 4, Offset: offset}, s.End); got != idle {
			t.Errorf("%s: idle is %v", when, got)
		}
	}
	want("first claim", false, 1, 10)
	s.fetch(1, 10)
	s.fetch(2, 10)
	want("repeated claim", true, 1, 10)
	want("lower claim", false, 1, 9)
	want("outside the ISR", false, 2, 10)
	want("no replica", false, 3, 10)
	s.End++
	want("behind", false, 1, 10)
	want("caught up again", false, 1, 11)
}

func TestFollowerThatTrailsSteadilyStaysInSync(t *testing.T) {
	s := newScript(t, 2, 0, 1, 2)
	s.End = 50
	for range 100 {
		s.Now, s.End = s.Now.Add(time.Second), s.End+10
		s.fetch(1, s.End-10)
		s.fetch(2, s.End-50) // five fetches behind
		s.want("under load")
	}
	for range 2 {
		s.Now = s.Now.Add(16 * time.Second)
		s.fetch(1, s.End)
	}
	s.want("after replica.lag.time.max.ms", 0, 1)
}

func TestUnreachableFollower(t *testing.T) {
	for _, c := range []struct {
		name          string
		minISR        int
		members, want []int32
	}{
		{"leaves at once", 2, []int32{0, 1, 2}, []int32{0, 1}},
		{"stays if producers need it", 3, []int32{0, 1, 2}, nil},
		{"stays if one copy would remain", 1, []int32{0, 2}, nil},
	} {
		s := newScript(t, c.minISR, c.members...)
		s.health[2], s.Now = isr.Suspected, s.Now.Add(time.Second)
		s.want(c.name, c.want...)
	}
	s := newScript(t, 2, 0, 1, 2)
	s.health[2], s.Now = isr.Suspected, s.Now.Add(time.Second)
	s.fetch(2, 5)
	s.want("it misses heartbeats, but fetches")
}

func TestFollowerJoinsOnlyWithAllThatMayBeCommitted(t *testing.T) {
	s := newScript(t, 2, 0)
	s.fetch(1, 5)
	s.want("above the high watermark, but below the start of the epoch")
	if s.HighWatermark != 0 {
		t.Errorf("high watermark is %d below min.insync.replicas", s.HighWatermark)
	}
	s.fetch(1, 10)
	s.want("caught up", 0, 1)
}

func TestMemberThatLostCommittedRecordsLeaves(t *testing.T) {
	s := newScript(t, 1, 0, 1)
	s.fetch(1, 10)
	s.want("in sync")
	s.fetch(1, 3)
	s.want("below the high watermark", 0)
}

func TestInvalidClaims(t *testing.T) {
	s := newScript(t, 1, 0, 1)
	s.fetch(1, 2)
	for want, f := range map[error]isr.Fetch{
		isr.ErrOldEpoch:   {Replica: 1, BrokerEpoch: 7, LeaderEpoch: 3, Offset: 10},
		isr.ErrNewEpoch:   {Replica: 1, BrokerEpoch: 7, LeaderEpoch: 5, Offset: 10},
		isr.ErrNotReplica: {Replica: 8, BrokerEpoch: 7, LeaderEpoch: 4, Offset: 10},
		isr.ErrOldBroker:  {Replica: 1, BrokerEpoch: 6, LeaderEpoch: 4, Offset: 10},
		isr.ErrBeyondEnd:  {Replica: 1, BrokerEpoch: 7, LeaderEpoch: 4, Offset: 11},
	} {
		if err := s.Fetched(f, s.End, s.Now); !errors.Is(err, want) || s.Limit(s.Conditions) != 2 {
			t.Errorf("%+v: %v and limit %d, want %v and 2", f, err, s.Limit(s.Conditions), want)
		}
	}
}

func TestClaimDoesNotAllocate(t *testing.T) {
	s := newScript(t, 2, 0, 1, 2)
	if n := testing.AllocsPerRun(100, func() {
		s.fetch(1, 10)
		s.want("in sync")
	}); n != 0 {
		t.Errorf("%v allocations per fetch", n)
	}
}

func TestAPauseOfTheLeaderIsNoLagOfItsFollowers(t *testing.T) {
	s := newScript(t, 2, 0, 1, 2)
	s.fetch(1, 10)
	s.fetch(2, 10)
	s.End, s.Now = 11, s.Now.Add(time.Hour)
	s.Paused = func(time.Time) time.Duration { return time.Hour }
	s.want("after the pause")
	s.fetch(1, 11)
	s.Now = s.Now.Add(s.MaxLag + time.Second)
	s.want("when a follower stays behind", 0, 1)
}
