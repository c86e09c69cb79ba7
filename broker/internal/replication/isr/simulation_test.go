//go:build !race

package isr_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/isr"
	"gregor/internal/testkit/seedtest"
)

// The simulation runs three to five replicas and a controller over a network that delays, reorders and loses messages,
// while brokers stop, crash, lose their unsynced records or their whole disk, return to a backup, and are wrongly
// suspected. The controller decides with package election. There is one goroutine, so the race detector would only
// slow it down.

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
	commitBelowMinISR       rule = "the leader commits records while others are eligible"
	stayInELRWhenWiped      rule = "a wiped replica stays eligible"
	trustAfterCrash         rule = "a replica leads after a crash without a comparison"
	trustAnyCleanStop       rule = "a clean stop of an earlier run proves a log current"
	ignoreLogs              rule = "a comparison elects the first replica instead of the best log"
	trustCopyOfTruncatedLog rule = "a copy from before a truncation to an older epoch can win a comparison"
)

func TestSimulation(t *testing.T) {
	var committed, elections, changes, restores, eligible int
	for seed := range seedtest.RangeShort(t, 10_000, 500) {
		w := simulate(seed, "")
		if w.violation != nil {
			t.Fatalf("seed %d: %v", seed, w.violation)
		}
		committed += len(w.committed)
		elections += int(w.state.LeaderEpoch)
		changes += int(w.state.Version - w.state.LeaderEpoch)
		restores, eligible = restores+w.restores, eligible+w.electedFromELR
	}
	t.Logf("%d records committed, %d leader epochs, %d changes of the ISR by leaders, %d restores, "+
		"%d elections from the ELR", committed, elections, changes, restores, eligible)
}

func TestSimulationFindsBrokenRules(t *testing.T) {
	for _, broken := range []rule{
		claimUnsynced, leaderCountsUnsynced, claimWhileDiverging, forgetProposal, trustAnyRejection, ignoreBrokerEpoch,
		keepEpochAfterRestart, stayInISRWhenWiped, truncateToHighWatermark, commitBelowMinISR, stayInELRWhenWiped,
		trustAfterCrash, trustAnyCleanStop, ignoreLogs,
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

// Random histories do not find this one. Broker 1 is copied with an uncommitted record of a newer epoch than the one
// that is then committed in its place.
func TestRestoreFromBeforeATruncation(t *testing.T) {
	for _, broken := range []rule{"", trustCopyOfTruncatedLog} {
		w := newWorld(0, broken)
		for _, n := range w.nodes[:2] {
			w.prefer(n)
			w.tell(n, w.state)
			w.produce(n)
			n.log.synced = n.log.EndOffset()
		}
		backup := w.copyDisk(w.nodes[1])
		w.prefer(w.nodes[0])
		w.heal()
		for _, n := range w.nodes {
			w.crash(n)
			n.registered = false
		}
		w.restart(w.nodes[0])
		w.replaceDisk(w.nodes[1], &backup)
		for _, n := range w.nodes[2:] {
			w.restart(n)
		}
		w.heal()
		if (w.violation != nil) != (broken != "") || len(w.committed) == 0 {
			t.Errorf("with the broken rule %q: %d records are committed, and the violation is %v",
				broken, len(w.committed), w.violation)
		}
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
	state     controller.Partition
	messages  []func()

	records   int32
	committed []record
	writers   map[int32][2]int64 // by leader epoch: broker and registration
	violation error
	healing   bool

	restores, electedFromELR int
}

func newWorld(seed uint64, broken rule) *world {
	w := &world{rand: rand.New(rand.NewPCG(seed, 0)), broken: broken, now: time.Unix(1e9, 0), writers: map[int32][2]int64{}}
	w.minISR = 1 + w.rand.IntN(2)
	for id := range int32(3 + w.rand.IntN(3)) {
		n := &node{id: id, up: true, registered: true, known: unknown()}
		n.log.led.epoch = -1
		w.nodes, w.suspected, w.state.Replicas = append(w.nodes, n), append(w.suspected, false), append(w.state.Replicas, id)
	}
	w.health = func(id int32) isr.Health {
		if w.suspected[id] {
			return isr.Suspected
		}
		return isr.Healthy
	}
	w.store(controller.Partition{Replicas: w.state.Replicas, ISR: w.state.Replicas, LeaderEpoch: 1})
	return w
}

func simulate(seed uint64, broken rule) *world {
	w := newWorld(seed, broken)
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
		if !n.registered || w.state.Leader == election.NoLeader {
			n.registered = true
			w.failover(w.conditions())
		}
	}
}

func (w *world) fault(n *node) {
	switch w.rand.IntN(16) {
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
		w.replaceDisk(n, nil)
	case 5, 6:
		w.suspected[n.id] = true
	case 7:
		w.now = w.now.Add(time.Duration(w.rand.Int64N(int64(2 * maxLag))))
	case 8:
		w.unregister(n) // rightly or not
	case 9:
		w.prefer(n)
	case 10:
		w.stop(n)
	case 11:
		w.endAll()
	case 12, 13:
		n.backups = append(n.backups, w.copyDisk(n))
	case 14, 15:
		if len(n.backups) > 0 {
			w.replaceDisk(n, &n.backups[w.rand.IntN(len(n.backups))])
		}
	}
}

// heal ends all faults. Every replica must then get back into the ISR, with the same log.
func (w *world) heal() {
	w.healing = true
	for _, n := range w.nodes {
		if w.suspected[n.id] = false; !n.up {
			w.restart(n)
		}
	}
	for _, n := range w.nodes {
		n.registered = true
	}
	w.failover(w.conditions())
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
	w.fail("the replicas do not converge: leader %d, ISR %v", w.state.Leader, w.state.ISR)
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

// checkISR requires every replica that could be elected without a comparison to have all committed records on disk, and
// every replica to serve only those.
func (w *world) checkISR() {
	for _, n := range w.nodes {
		need := n.log.high
		n.restored = n.restored && slices.Contains(w.state.Unverified, n.id)
		if election.Electable(w.state, n.id) && !slices.Contains(w.state.Unverified, n.id) {
			need = max(need, int64(len(w.committed)))
		}
		if need > n.log.synced || need > int64(len(w.committed)) || !slices.Equal(n.log.records[:need], w.committed[:need]) {
			w.fail("broker %d lacks committed records: %d are committed, it has synced %d, and the state is %+v",
				n.id, len(w.committed), n.log.synced, w.state)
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
