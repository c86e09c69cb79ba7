package simulation

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// workload is a use of the cluster. Every seed has writers, which are idempotent unless it draws another kind.
type workload string

const (
	plainWriters  workload = "plain writers"
	largeBatches  workload = "large batches"
	appendTimes   workload = "append times"
	compaction    workload = "compaction"
	rackReaders   workload = "readers with a rack"
	slowReaders   workload = "slow readers"
	classicGroup  workload = "classic group"
	consumerGroup workload = "consumer group"
	queue         workload = "queue"
	// leaderAcks has writers without transactions send a few batches with acks=1 before each one with acks=all.
	leaderAcks workload = "acks=1"
	// transactionalWriters adds a reader, and makes all consumers read_committed.
	transactionalWriters workload = "transactional writers"
	// firstTransactions has transactional writers use version 1, in which they add each partition by request.
	firstTransactions workload = "transactions of version 1"
	// wideTransactions has one transactional writer for all partitions with which a topic is created.
	wideTransactions workload = "transactions over several partitions"
	// delays has the topics that are neither compacted nor tiered deliver to others, and adds a reader of those.
	delays workload = "delays"
	// transactions is the load of package readertest.
	transactions workload = "transactions"
	// wholeApplication is package apptest, which adds delays, dead letters, streams groups and schemas.
	wholeApplication workload = "application"
)

// maxHold is the longest time for which a fault lasts.
const maxHold = 30 * time.Second

// draw is all that a seed chooses before its cluster starts.
type draw struct {
	// standard says that the setup is pinned to that of standardDraw.
	standard bool

	nodes   int
	racks   string // has a letter for each node, or is empty
	logDirs int
	// diskSize is the size of each log directory, or 0 if they have room for anything.
	diskSize int64
	// fillPercent is how full the writers make the fullest disk before the first round.
	fillPercent     int64
	socketBuffer    int  // 0 is no limit
	ownRaftDisk     bool // faults of the logs' disks do not reach raft
	backup, tiering bool
	// small has the names of the thresholds that are lowered.
	small           []string
	settings        map[string]string
	topics          []topicDraw
	workloads       []workload
	faults, actions []string
	// disaster is the name of a fault that has a round of its own, or is empty.
	disaster string
	rounds   []round
}

// topicDraw is a topic as it is created.
type topicDraw struct {
	name       string
	partitions int32
	replicas   int
	// keys is the number of keys in each partition.
	keys     int
	settings map[string]string
}

// round is a series of steps, after which all faults end and the cluster is checked.
type round struct {
	steps []step
	// focus, unless it is 0, chooses one partition that all steps are about. Otherwise they seldom meet.
	focus uint64
	// rest is the time without faults that follows.
	rest time.Duration
}

// step is the beginning of a fault, or an action of the operator.
type step struct {
	// after is the time since the previous step, whose fault may still last.
	after time.Duration
	// Either fault or action is set.
	fault, action string
	hold          time.Duration
	// relieves says that the earlier faults end as this one begins, so that their nodes have no time to catch up.
	relieves bool
	// seed chooses the details. They depend on the state of the cluster, and must not shift those of later steps.
	seed uint64
}

func (d *draw) has(w workload) bool { return slices.Contains(d.workloads, w) }

func (d *draw) isTight() bool { return d.diskSize > 0 }

func (d *draw) hasStore() bool { return d.backup || d.tiering }

func oneOf[T any](random *rand.Rand, choices ...T) T { return pick(random, choices) }

// someOf returns between low and high different elements.
func someOf[T any](random *rand.Rand, low, high int, choices []T) (chosen []T) {
	count := min(low+random.IntN(high-low+1), len(choices))
	for _, i := range random.Perm(len(choices))[:count] {
		chosen = append(chosen, choices[i])
	}
	return chosen
}

// newDraw draws a run. If faults is not nil, it has those kinds of fault, and a setup in which they are possible.
func newDraw(seed uint64, faults []string) *draw {
	random := rand.New(rand.NewPCG(seed, 2))
	d := &draw{}
	d.drawWorkloads(random)
	isImpossible := func(name string) bool {
		needs := faultNamed(name).needs
		return needs != nil && !needs(d)
	}
	for d.drawSetup(random); slices.ContainsFunc(faults, isImpossible); d.drawSetup(random) {
		*d = draw{workloads: d.workloads}
	}
	d.drawFaults(random, faults)
	d.drawBrokerSettings(random)
	d.drawThresholds(random)
	for i := range 2 + random.IntN(2) {
		d.topics = append(d.topics, d.drawTopic(random, string(rune('a'+i))))
	}
	d.drawRounds(random)
	d.drawDisaster(random, faults)
	return d
}

func (d *draw) drawWorkloads(random *rand.Rand) {
	d.workloads = someOf(random, 1, 2, []workload{
		plainWriters, largeBatches, appendTimes, compaction, rackReaders, slowReaders, classicGroup, consumerGroup, queue,
		transactionalWriters, delays, leaderAcks,
	})
	// Transactions change what every other workload may see, so they get more seeds.
	if !d.has(transactionalWriters) && random.IntN(8) == 0 {
		d.workloads = append(d.workloads, transactionalWriters)
	}
	if d.has(transactionalWriters) {
		d.workloads = append(d.workloads, someOf(random, 0, 2, []workload{firstTransactions, wideTransactions})...)
	}
	// These two cost several times as much as any other.
	if random.IntN(16) == 0 {
		d.workloads[0] = oneOf(random, transactions, wholeApplication)
	}
}

func (d *draw) drawSetup(random *rand.Rand) {
	d.nodes = oneOf(random, 1, 3, 3, 3, 5)
	if random.IntN(3) == 0 || d.has(rackReaders) {
		d.racks = oneOf(random, "abcab", "abcde", "aabbc")[:d.nodes]
	}
	d.logDirs = oneOf(random, 1, 1, 2)
	d.socketBuffer = oneOf(random, 0, 0, 8<<10, 64<<10)
	d.ownRaftDisk = random.IntN(2) == 0
	d.backup = random.IntN(4) == 0
	d.tiering = random.IntN(5) == 0 || d.has(transactions) || d.has(wholeApplication)
	// The application's invariants require that its writes are accepted and its records kept.
	if random.IntN(2) == 0 && !d.has(wholeApplication) {
		d.diskSize = oneOf[int64](random, 8<<20, 8<<20, 16<<20)
		d.fillPercent = oneOf[int64](random, 30, 50, 60, 70, 80, 90, 96)
	}
}

func (d *draw) drawTopic(random *rand.Rand, name string) topicDraw {
	t := topicDraw{
		name:       name,
		partitions: oneOf[int32](random, 1, 1, 2, 4),
		replicas:   min(d.nodes, oneOf(random, 1, 2, 2, 3, 3)),
		keys:       oneOf(random, 3, 20+random.IntN(40), 5000),
	}
	t.settings = d.drawTopicSettings(random, name, t.replicas)
	return t
}

func (d *draw) drawFaults(random *rand.Rand, faults []string) {
	var possible []string
	for _, f := range allFaults() {
		if !f.disaster && (f.needs == nil || f.needs(d)) {
			possible = append(possible, f.name)
		}
	}
	d.faults = someOf(random, 2, 4, possible)
	if faults != nil {
		d.faults = slices.DeleteFunc(slices.Clone(faults), func(name string) bool { return faultNamed(name).disaster })
	}
}

// destroys reports whether one of the faults takes data from a node for good.
func (d *draw) destroys() bool {
	return slices.ContainsFunc(d.faults, func(name string) bool { return faultNamed(name).destroys })
}

func (d *draw) drawRounds(random *rand.Rand) {
	var possible []string
	for _, a := range actions() {
		if a.needs == nil || a.needs(d) {
			possible = append(possible, a.name)
		}
	}
	d.actions = someOf(random, 2, 4, possible)
	for range 3 + random.IntN(2) {
		d.rounds = append(d.rounds, d.drawRound(random))
	}
	// Work that follows an action, such as the erasure after a trim, may begin over a minute later.
	d.rounds[len(d.rounds)-1].rest = 80 * time.Second
}

func (d *draw) drawRound(random *rand.Rand) round {
	upTo := func(seconds ...time.Duration) time.Duration {
		limit := pick(random, seconds) * time.Second
		return upTo(random, limit).Round(time.Millisecond)
	}
	r := round{rest: upTo(2, 10, 70)}
	if random.IntN(3) > 0 {
		r.focus = random.Uint64()
	}
	faultPercent := oneOf(random, 0, 30, 50, 50, 70, 90)
	// In a rolling round each fault lasts until the next begins, as when nodes are patched one by one in a hurry.
	rolling := random.IntN(2) == 0
	// A busy operator acts during every fault.
	busy := random.IntN(2) == 0
	faults, last := d.faults, -1
	for range 1 + random.IntN(9) {
		s := step{after: upTo(1, 5, 12), seed: random.Uint64()}
		if random.IntN(100) >= faultPercent || len(faults) == 0 {
			s.action = pick(random, d.actions)
			r.steps = append(r.steps, s)
			continue
		}
		s.fault, s.hold, s.relieves = pick(random, faults), upTo(2, 10, 20, 30), rolling
		if rolling && last >= 0 {
			r.steps[last].hold = maxHold
		}
		last = len(r.steps)
		r.steps = append(r.steps, s)
		if busy {
			for _, action := range someOf(random, 1, len(d.actions), d.actions) {
				r.steps = append(r.steps, step{after: upTo(1, 5), action: action, seed: random.Uint64()})
			}
		}
		// Only the first fault of a round finds the cluster whole, with another copy of all that it may destroy.
		faults = slices.DeleteFunc(slices.Clone(faults), func(name string) bool { return faultNamed(name).destroys })
	}
	return r
}

// describe returns a line for each part of the draw. The steps appear in the log when they happen.
func (d *draw) describe() []string {
	disks := "ample disks"
	if d.isTight() {
		disks = fmt.Sprintf("disks of %d MiB filled to %d%%", d.diskSize>>20, d.fillPercent)
	}
	lines := []string{
		fmt.Sprintf("nodes: %d, racks: %q, log directories: %d, %s, socket buffers: %d, backup: %t, tiering: %t",
			d.nodes, d.racks, d.logDirs, disks, d.socketBuffer, d.backup, d.tiering),
		"broker settings: " + formatSettings(d.settings),
		fmt.Sprintf("small thresholds: %q, raft has its own disk: %t", d.small, d.ownRaftDisk),
	}
	for _, t := range d.topics {
		lines = append(lines, fmt.Sprintf("topic %s: partitions: %d, replicas: %d, keys: %d, %s",
			t.name, t.partitions, t.replicas, t.keys, formatSettings(t.settings)))
	}
	return append(lines, fmt.Sprintf("workloads: %q, faults: %q, disaster: %q, actions: %q",
		d.workloads, d.faults, d.disaster, d.actions))
}

func formatSettings(settings map[string]string) string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		pairs = append(pairs, key+"="+settings[key])
	}
	return strings.Join(pairs, " ")
}
