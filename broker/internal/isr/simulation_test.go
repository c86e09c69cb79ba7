//go:build !race

package isr_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/isr"
)

// The simulation runs three to five replicas and a controller over a network that delays, reorders and loses messages,
// while brokers crash, lose their unsynced records or their whole disk, and are wrongly suspected. It has one
// goroutine, so the race detector would only slow it down.

var seeds = flag.Uint64("seeds", 10_000, "the number of simulated histories")

const maxLag = 3 * time.Second

// rule names a rule that a run breaks on purpose.
type rule string

const (
	claimUnsynced           rule = "a follower claims records that it has not synced"
	leaderCountsUnsynced    rule = "the leader commits records that it has not synced"
	claimWhileDiverging     rule = "a diverging fetch counts as a claim"
	forgetProposal          rule = "a proposed member does not hold the high watermark back"
	trustAnyRejection       rule = "a rejection withdraws a proposal that was sent twice"
	ignoreBrokerEpoch       rule = "the claim of an earlier registration admits a follower"
	keepEpochAfterRestart   rule = "a restarted leader goes on under its old epoch"
	stayInISRWhenWiped      rule = "a wiped replica stays in the ISR"
	truncateToHighWatermark rule = "a follower truncates to its high watermark"
)

func TestSimulation(t *testing.T) {
	var committed, elections, changes int
	for seed := range *seeds {
		w := simulate(seed, "")
		if w.violation != nil {
			t.Fatalf("seed %d: %v", seed, w.violation)
		}
		committed += len(w.committed)
		elections += int(w.state.LeaderEpoch)
		changes += int(w.state.PartitionEpoch - w.state.LeaderEpoch)
	}
	t.Logf("%d seeds: %d records committed, %d leader epochs, %d changes of the ISR by leaders",
		*seeds, committed, elections, changes)
}

func TestSimulationFindsBrokenRules(t *testing.T) {
	for _, broken := range []rule{
		claimUnsynced, leaderCountsUnsynced, claimWhileDiverging, forgetProposal, trustAnyRejection, ignoreBrokerEpoch,
		keepEpochAfterRestart, stayInISRWhenWiped, truncateToHighWatermark,
	} {
		t.Run(string(broken), func(t *testing.T) {
			for seed := range uint64(100_000) {
				if w := simulate(seed, broken); w.violation != nil {
					t.Logf("seed %d: %v", seed, w.violation)
					return
				}
			}
			t.Error("no history shows a violation")
		})
	}
}

type world struct {
	rand      *rand.Rand
	broken    rule
	now       time.Time
	minISR    int
	nodes     []*node
	suspected []bool
	health    func(int32) isr.Health
	state     stored
	messages  []func()

	records   int32
	committed []record
	writers   map[int32][2]int64 // by leader epoch: broker and registration
	violation error
}

func simulate(seed uint64, broken rule) *world {
	w := &world{rand: rand.New(rand.NewPCG(seed, 0)), broken: broken, now: time.Unix(1e9, 0), writers: map[int32][2]int64{}}
	w.minISR = 1 + w.rand.IntN(2)
	for id := range int32(3 + w.rand.IntN(3)) {
		n := &node{id: id, up: true, known: stored{isr.State{LeaderEpoch: -1}, -1}}
		n.log.led.epoch = -1
		w.nodes, w.suspected, w.state.Replicas = append(w.nodes, n), append(w.suspected, false), append(w.state.Replicas, id)
	}
	w.health = func(id int32) isr.Health {
		if w.suspected[id] {
			return isr.Suspected
		}
		return isr.Healthy
	}
	w.store(0, w.state.Replicas, true)
	faults := 1 + w.rand.IntN(8) // in percent of the steps
	for step := 0; step < 1000 && w.violation == nil; step++ {
		if n := w.nodes[w.rand.IntN(len(w.nodes))]; w.rand.IntN(100) < faults {
			w.fault(n)
		} else {
			w.work(n)
		}
		w.checkISR()
	}
	if w.violation == nil {
		w.heal()
	}
	return w
}

func (w *world) send(deliver func()) { w.messages = append(w.messages, deliver) }

// takeMessage prefers recent messages, so that some stay on their way for long.
func (w *world) takeMessage() func() {
	if len(w.messages) == 0 {
		return func() {}
	}
	i := len(w.messages) - 1 - w.rand.IntN(1+w.rand.IntN(len(w.messages)))
	deliver := w.messages[i]
	w.messages = slices.Delete(w.messages, i, i+1)
	return deliver
}

func (w *world) work(n *node) {
	switch k := w.rand.IntN(20); {
	case k < 9:
		w.takeMessage()()
	case !n.up:
		if k < 12 {
			w.restart(n)
		}
	case k < 14:
		w.produce(n)
		w.fetch(n)
	case k < 18:
		n.log.synced = n.log.EndOffset()
		w.evaluate(n)
	case k < 19:
		w.now = w.now.Add(time.Duration(w.rand.IntN(150)) * time.Millisecond)
		w.evaluate(n)
	default:
		w.suspected[n.id] = false
		w.alterPartition(n)
	}
}

func (w *world) fault(n *node) {
	switch w.rand.IntN(10) {
	case 0, 1:
		w.takeMessage() // lost
	case 2:
		w.crash(n)
	case 3:
		if w.rand.IntN(4) == 0 {
			for _, n := range w.nodes {
				w.crash(n)
			}
		}
	case 4:
		w.wipe(n)
	case 5, 6:
		w.suspected[n.id] = true
	case 7:
		w.now = w.now.Add(time.Duration(w.rand.Int64N(int64(2 * maxLag))))
	case 8:
		w.elect(func(id int32) bool { return id != n.id }) // the controller takes n for dead, rightly or not
	case 9:
		if slices.Contains(w.state.ISR, n.id) { // a preferred election
			w.store(n.id, w.state.ISR, true)
		}
	}
}

// store writes the next state. The controller announces a new leader epoch.
func (w *world) store(leader int32, members []int32, newEpoch bool) {
	w.state.leader, w.state.ISR = leader, members
	w.state.PartitionEpoch++
	if newEpoch {
		w.state.LeaderEpoch++
		w.announce()
	}
}

func (w *world) announce() {
	for _, n := range w.nodes {
		s := w.state
		w.send(n.alive(func() { w.tell(n, s) }))
	}
}

// elect removes the brokers that are not usable from the ISR, but never the last.
func (w *world) elect(usable func(int32) bool) {
	members := slices.DeleteFunc(slices.Clone(w.state.ISR), func(id int32) bool { return !usable(id) })
	switch {
	case len(members) == 0:
		w.store(-1, w.state.ISR, true)
	case slices.Contains(members, w.state.leader):
		w.store(w.state.leader, members, true)
	default:
		w.store(members[0], members, true)
	}
}

func (w *world) crash(n *node) {
	if !n.up {
		return
	}
	n.up, n.leader, n.known = false, nil, stored{isr.State{LeaderEpoch: -1}, -1}
	n.log.truncate(n.log.synced + w.rand.Int64N(n.log.EndOffset()-n.log.synced+1))
	n.log.synced, n.log.high = n.log.EndOffset(), w.rand.Int64N(n.log.high+1) // the checkpoint lags
	if n.log.EndOffset() < n.claimed {
		w.fail("broker %d has claimed offset %d, and its log ends at %d after a crash", n.id, n.claimed, n.log.EndOffset())
	}
}

// wipe takes the disk of a replica that is outside the ISR, or of a member once the broker is back. Until then nobody
// can tell, and the controller would elect no broker that is down.
func (w *world) wipe(n *node) {
	if slices.Contains(w.state.ISR, n.id) && len(w.state.ISR) == 1 {
		return
	}
	w.crash(n)
	n.log.truncate(0)
	n.claimed, n.wiped = 0, true
	w.restart(n)
}

// restart does what a broker does before it registers. The controller need not have noticed that it was away.
func (w *world) restart(n *node) {
	n.up = true
	n.brokerEpoch++
	switch {
	case n.wiped && slices.Contains(w.state.ISR, n.id) && w.broken != stayInISRWhenWiped:
		w.elect(func(id int32) bool { return id != n.id })
	case w.state.leader == n.id && w.broken != keepEpochAfterRestart:
		w.store(n.id, w.state.ISR, true)
	case w.state.leader < 0:
		w.elect(func(id int32) bool { return w.nodes[id].up })
	default:
		w.announce()
	}
	n.wiped = false
}

// heal ends all faults. Every replica must then get back into the ISR, with the same log.
func (w *world) heal() {
	for _, n := range w.nodes {
		if w.suspected[n.id] = false; !n.up {
			w.restart(n)
		}
	}
	if w.state.leader < 0 {
		w.elect(func(int32) bool { return true })
	}
	w.announce()
	for round := 0; round < 200 && w.violation == nil; round++ {
		w.now = w.now.Add(100 * time.Millisecond)
		for _, n := range w.nodes {
			n.log.synced = n.log.EndOffset()
			w.evaluate(n)
			w.alterPartition(n)
			w.fetch(n)
		}
		for len(w.messages) > 0 {
			w.takeMessage()()
			w.checkISR()
		}
		if len(w.state.ISR) == len(w.nodes) &&
			!slices.ContainsFunc(w.nodes, func(n *node) bool { return !slices.Equal(n.log.records, w.committed) }) {
			return
		}
	}
	w.fail("the replicas do not converge: leader %d, ISR %v", w.state.leader, w.state.ISR)
}

func (w *world) fail(format string, args ...any) {
	if w.violation == nil {
		w.violation = fmt.Errorf(format, args...)
	}
}

// commit acknowledges the records below a leader's high watermark, and gives them to consumers.
func (w *world) commit(n *node) {
	known := min(int64(len(w.committed)), n.log.high)
	if !slices.Equal(n.log.records[:known], w.committed[:known]) {
		w.fail("leader %d serves other records than consumers have seen", n.id)
	}
	w.committed = append(w.committed, n.log.records[known:n.log.high]...)
}

// checkISR requires every replica that could be elected to have all committed records on disk, and every replica to
// serve only those.
func (w *world) checkISR() {
	for _, n := range w.nodes {
		need := n.log.high
		if slices.Contains(w.state.ISR, n.id) {
			need = max(need, int64(len(w.committed)))
		}
		if need > n.log.synced || need > int64(len(w.committed)) || !slices.Equal(n.log.records[:need], w.committed[:need]) {
			w.fail("broker %d lacks committed records: %d are committed, it has synced %d, and the ISR is %v",
				n.id, len(w.committed), n.log.synced, w.state.ISR)
		}
	}
}

// checkWriter requires that one start of one broker writes under an epoch. Logs with the same epoch at an offset are
// then equal up to there.
func (w *world) checkWriter(n *node) {
	epoch, writer := n.known.LeaderEpoch, [2]int64{int64(n.id), n.brokerEpoch}
	if first, used := w.writers[epoch]; used && first != writer || epoch < n.log.lastEpoch() {
		w.fail("broker %d writes under epoch %d, which is used or outdated", n.id, epoch)
	}
	w.writers[epoch] = writer
}
