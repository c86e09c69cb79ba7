package clustertime

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Tolerance is how far a clock may be from the others and still count as right.
const Tolerance = 5 * time.Second

const (
	// freshFor is how long a reading counts after other brokers have given newer ones, and how long it is reported.
	freshFor = 30 * time.Second
	// memory is how long a broker goes by what it last heard when no other clock can be read any more.
	memory = 24 * time.Hour
	// patience is how long after its start a broker waits for another clock before it trusts its own.
	patience = time.Hour
)

// A skew identifies a clock. It is the clock's Unix time minus this broker's uptime, in milliseconds, so it stays the
// same while that clock runs evenly, whatever happens to this broker's wall clock.
type skew int64

func (s skew) near(other skew) bool { return int64(max(s-other, other-s)) <= Tolerance.Milliseconds() }

type reading struct {
	skew skew
	at   time.Duration // uptime
}

// company is what a broker can expect of the others while it has read no clock.
type company int

const (
	awaited company = iota // some have not responded yet
	mute                   // all have responded, and none tells its time
	nobody                 // the cluster has no other broker
)

// tally holds the clocks that a broker knows.
type tally struct {
	peers map[int32]reading
	// agreed is the last time on which a majority of at least two clocks agreed. It settles a dispute between two.
	agreed *reading
	// witness is the clock of ZooKeeper, read once. It stands in for agreed until there is a majority.
	witness *reading
	// steady is this broker's own clock before any jump. It is kept only while there is no other evidence.
	steady *reading
}

func (t *tally) record(broker int32, r reading) {
	if t.peers == nil {
		t.peers = make(map[int32]reading)
	}
	t.peers[broker] = r
}

// count forgets what is out of date, and returns the votes against which the broker's own clock is to be held.
func (t *tally) count(own reading, others company) votes {
	t.forget(own.at)
	var peers []skew
	for _, r := range t.peers {
		peers = append(peers, r.skew)
	}
	slices.Sort(peers)
	if middle, ok := majority(own.skew, peers); ok {
		t.agreed, t.witness = &reading{middle, own.at}, nil
	}
	if len(peers) == 0 && t.agreed == nil && t.witness != nil && others != nobody {
		if t.witness.skew.near(own.skew) {
			t.witness = &own // or else the drift of the monotonic clock would add up
		}
		return votes{others: []skew{t.witness.skew}, known: true, witnessed: true}
	}
	third := cmp.Or(t.agreed, t.witness)
	if len(peers) < 2 && third != nil && others != nobody && own.at-third.at <= memory {
		peers = append(peers, third.skew)
		slices.Sort(peers)
	}
	if len(peers) > 0 || others == nobody {
		t.steady = nil
		return votes{others: peers, known: true}
	}
	if t.steady == nil || t.steady.skew.near(own.skew) || own.at-t.steady.at > memory {
		t.steady = &own
	}
	return votes{others: []skew{t.steady.skew}, known: others == mute || own.at > patience}
}

func (t *tally) forget(now time.Duration) {
	var newest time.Duration
	for _, r := range t.peers {
		newest = max(newest, r.at)
	}
	maps.DeleteFunc(t.peers, func(_ int32, r reading) bool { return newest-r.at > freshFor || now-r.at > memory })
	if t.agreed != nil && now-t.agreed.at > memory {
		t.agreed = nil
	}
}

// majority returns the median of all clocks, and whether most of them, and at least two, are near it.
func majority(own skew, peers []skew) (middle skew, ok bool) {
	middle = rank(own, peers, len(peers)/2)
	near := 0
	for _, s := range append([]skew{own}, peers...) {
		if s.near(middle) {
			near++
		}
	}
	return middle, near >= 2 && 2*near > len(peers)+1
}

// rank returns element i of the sorted list that others would be with own in it.
func rank(own skew, others []skew, i int) skew {
	if i > 0 {
		own = max(own, others[i-1])
	}
	if i < len(others) {
		own = min(own, others[i])
	}
	return own
}

// votes is the immutable result of a count. The broker's own clock is not in it, because that may jump at any time.
type votes struct {
	others []skew // sorted
	known  bool   // false while the broker waits for a second clock
	// witnessed is set if the only other clock is that of ZooKeeper.
	witnessed bool
	// own is the broker's clock at the count, and has no vote. rereading is set while a jump of it is being checked.
	own       skew
	rereading bool
}

// bounds returns the lower and the upper median of all clocks. One that is near own is replaced by own.
func (v *votes) bounds(own skew) (earliest, latest skew) {
	n := len(v.others)
	earliest, latest = rank(own, v.others, n/2), rank(own, v.others, (n+1)/2)
	if earliest.near(own) {
		earliest = own
	}
	if latest.near(own) {
		latest = own
	}
	return earliest, latest
}
