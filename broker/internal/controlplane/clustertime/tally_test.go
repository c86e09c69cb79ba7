package clustertime

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

const day = skew(24 * time.Hour / time.Millisecond)

// node is a simulated broker. All uptimes have one origin, so the skew of a right clock is 0.
type node struct {
	clock   skew
	up      bool
	started time.Duration
	tally   tally
	votes   votes
	heard   bool
}

// world is a cluster in which the clock of node 0 does anything, and the others are within a second of the true time.
type world struct {
	rand  *rand.Rand
	now   time.Duration
	nodes []*node
}

func newWorld(seed uint64) *world {
	w := &world{rand: rand.New(rand.NewPCG(seed, 1))}
	for range 2 + w.rand.IntN(4) {
		w.nodes = append(w.nodes, &node{clock: skew(w.rand.IntN(2001) - 1000)})
	}
	return w
}

// step lets time pass, changes one thing, and has the nodes that can reach each other exchange their clocks.
func (w *world) step() {
	w.now += []time.Duration{askInterval, askInterval, time.Minute, 5 * time.Minute}[w.rand.IntN(4)]
	switch n := w.nodes[w.rand.IntN(len(w.nodes))]; w.rand.IntN(6) {
	case 0:
		w.jump()
	case 1:
		*n = node{clock: n.clock, up: !n.up, started: w.now}
	case 2:
		*n = node{clock: n.clock, up: true, started: w.now}
	}
	for _, n := range w.nodes {
		if !n.up {
			continue
		}
		for id, other := range w.nodes {
			if other != n && other.up && w.rand.IntN(3) > 0 {
				n.tally.record(int32(id), reading{other.clock, w.now - n.started})
				n.heard = true
			}
		}
		n.votes = n.tally.count(reading{n.clock, w.now - n.started}, awaited)
	}
}

func (w *world) jump() {
	sizes := []skew{0, 3_000, 7_000, 60_000, 8 * day, 20_000 * day}
	w.nodes[0].clock = sizes[w.rand.IntN(len(sizes))] * skew(1-2*w.rand.IntN(2))
}

func TestTrueTimeLiesBetweenTheBounds(t *testing.T) {
	// A clock that is almost Tolerance off counts as right, may become the agreed time, and be near yet another one.
	slack := skew(2*Tolerance.Milliseconds() + 1000)
	checked := 0
	for seed := range uint64(300) {
		w := newWorld(seed)
		for step := range 200 {
			w.step()
			if w.rand.IntN(4) == 0 {
				w.jump() // between two counts
			}
			for id, n := range w.nodes {
				if !n.up || !n.heard {
					if n.votes.known && w.now-n.started <= patience {
						t.Fatalf("seed %d, step %d: node %d trusts its clock without another", seed, step, id)
					}
					continue
				}
				checked++
				if earliest, latest := n.votes.bounds(n.clock); earliest > slack || latest < -slack || !n.votes.known {
					t.Fatalf("seed %d, step %d: node %d has %d to %d by %+v", seed, step, id, earliest, latest, n.votes)
				}
			}
		}
	}
	if checked < 10_000 {
		t.Errorf("only %d checks", checked)
	}
}

func TestBoundsMeetOnceTheClocksAgree(t *testing.T) {
	for seed := range uint64(100) {
		w := newWorld(seed)
		for range 50 {
			w.step()
		}
		w.nodes[0].clock, w.now = 0, w.now+time.Minute
		for id, n := range w.nodes {
			for peer, other := range w.nodes {
				if peer != id {
					n.tally.record(int32(peer), reading{other.clock, w.now - n.started})
				}
			}
			v := n.tally.count(reading{n.clock, w.now - n.started}, awaited)
			if earliest, latest := v.bounds(n.clock); earliest != n.clock || latest != n.clock {
				t.Fatalf("seed %d: node %d has %d to %d, and not its own clock %d", seed, id, earliest, latest, n.clock)
			}
		}
	}
}

func wantBounds(t *testing.T, v votes, own, earliest, latest skew) {
	t.Helper()
	if low, high := v.bounds(own); low != earliest || high != latest || !v.known {
		t.Errorf("got %d to %d, known %t; want %d to %d", low, high, v.known, earliest, latest)
	}
}

func TestTwoNodesRememberTheTimeThatTheyAgreedOn(t *testing.T) {
	var votes tally
	votes.record(2, reading{0, 0})
	votes.count(reading{0, 0}, awaited)
	votes.record(2, reading{-8 * day, time.Minute})
	wantBounds(t, votes.count(reading{0, time.Minute}, awaited), 0, 0, 0)

	votes.record(2, reading{-8 * day, 2 * memory})
	wantBounds(t, votes.count(reading{0, 2 * memory}, awaited), 0, -8*day, 0)
}

func TestDeadPeerDoesNotStopExpiryForEver(t *testing.T) {
	var never tally
	if never.count(reading{0, patience}, awaited).known {
		t.Error("the time is known without a second clock")
	}
	wantBounds(t, never.count(reading{0, patience + time.Second}, awaited), 0, 0, 0)

	var wrong tally
	wrong.record(2, reading{-20_000 * day, 0})
	wantBounds(t, wrong.count(reading{0, memory}, awaited), 0, -20_000*day, 0)
	wantBounds(t, wrong.count(reading{0, memory + time.Second}, awaited), 0, 0, 0)
}

func TestJumpAmongPeersThatTellNoTime(t *testing.T) {
	var votes tally
	wantBounds(t, votes.count(reading{0, 0}, mute), 8*day, 0, 8*day)
	wantBounds(t, votes.count(reading{8 * day, memory}, mute), 8*day, 0, 8*day)
	wantBounds(t, votes.count(reading{8 * day, memory + time.Second}, mute), 8*day, 8*day, 8*day)
}

func TestZooKeeperIsTheSecondOrThirdClock(t *testing.T) {
	beside := tally{witness: &reading{}}
	wantBounds(t, beside.count(reading{8 * day, 2 * memory}, mute), 8*day, 0, 8*day)

	two := tally{witness: &reading{}}
	two.record(2, reading{8 * day, 0})
	wantBounds(t, two.count(reading{0, 0}, awaited), 0, 0, 0)

	outvoted := tally{witness: &reading{skew: -8 * day}}
	outvoted.record(2, reading{})
	wantBounds(t, outvoted.count(reading{}, awaited), 0, 0, 0)

	only := tally{witness: &reading{}}
	wantBounds(t, only.count(reading{8 * day, 0}, nobody), 8*day, 8*day, 8*day)
}

func TestOnlyBrokerGoesByItsOwnClock(t *testing.T) {
	var votes tally
	wantBounds(t, votes.count(reading{0, 0}, nobody), 8*day, 8*day, 8*day)
}

func TestOffsetsNameTheWrongClock(t *testing.T) {
	for _, tc := range []struct {
		own    skew
		others []skew
		peers  map[int32]reading
		want   string
	}{
		{0, []skew{0, 8 * day}, map[int32]reading{2: {}, 3: {skew: 8 * day}}, "broker 3 is 8 d ahead of the cluster's"},
		{-8 * day, []skew{0, 0}, map[int32]reading{2: {}, 3: {}}, "broker 1 is 8 d behind the cluster's"},
		{0, []skew{8 * day}, map[int32]reading{2: {skew: 8 * day}}, "broker 2 is 8 d ahead of that of broker 1"},
		{8 * day, []skew{0}, map[int32]reading{2: {}}, "broker 2 is 8 d behind that of broker 1"},
		{8 * day, []skew{0}, nil, "broker 1 is 8 d ahead of the time that it has kept"},
		{-8 * day, []skew{0}, nil, "broker 1 is 8 d behind the time that it has kept"},
	} {
		var large []string
		for _, o := range (&votes{others: tc.others}).offsets(1, tc.own, tc.peers) {
			if o.Large() {
				large = append(large, o.String())
			}
		}
		if len(large) != 1 || !strings.Contains(large[0], tc.want) {
			t.Errorf("got %q, want %q", large, tc.want)
		}
	}
}
