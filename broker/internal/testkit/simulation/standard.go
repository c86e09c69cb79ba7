package simulation

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

// Run is RunDrawn with the setup pinned to the standard one, and with one fault in each round. There the cluster
// promises more: producers hardly wait, and no operator is needed.
func Run(o Options) Result {
	random := rand.New(rand.NewPCG(o.Seed, 2))
	d := standardDraw(random, o, oneOf(random, 3, 3, 3, 4, 5))
	for _, name := range schedule(random, o.Faults, o.MaxFaults) {
		d.rounds = append(d.rounds, roundOf(random, name, o.LongFaults))
	}
	return d.run(o, (*run).playRounds)
}

func isStandard(d *draw) bool { return d.standard }

// standardDraw returns a draw without rounds that has the default settings, ample disks and three replicas.
func standardDraw(random *rand.Rand, o Options, nodes int) *draw {
	d := &draw{
		standard: true, nodes: nodes, logDirs: 1, ownRaftDisk: true, backup: o.Application, tiering: o.Application,
		settings: map[string]string{}, workloads: []workload{leaderAcks}, faults: o.Faults,
		topics: []topicDraw{
			standardTopic("first", int32(nodes)), // so that every node leads a partition
			standardTopic("second", 1+random.Int32N(2)),
		},
	}
	if o.Application {
		d.workloads = append(d.workloads, wholeApplication)
	}
	if o.Readers {
		d.workloads = append(d.workloads, transactions)
	}
	return d
}

func standardTopic(name string, partitions int32) topicDraw {
	return topicDraw{name: name, partitions: partitions, replicas: replicationFactor, keys: 50}
}

// passingFaults are the names of those that damage nothing, so that a single broker must survive them too.
func passingFaults() []string {
	return []string{
		"restart", "kill", "power-cut", "blackout", "hung-syncs", "full-disk", "isolation", "dropped-responses",
		"failing-store", "flapping",
	}
}

// schedule returns faults in a random order, and only so many unless limit is 0.
func schedule(random *rand.Rand, faults []string, limit int) []string {
	count := cmp.Or(limit, len(faults))
	return someOf(random, count, count, faults)
}

// roundOf returns a round with one fault. That lasts mostly for longer than producers may wait, and sometimes for about
// as long as the timeouts that detect it.
func roundOf(random *rand.Rand, name string, alwaysLong bool) round {
	hold := maxWait + maxPause + time.Second + upTo(random, 25*time.Second)
	if random.IntN(4) == 0 && !alwaysLong {
		hold = upTo(random, 5*time.Second)
	}
	return round{steps: []step{{
		after: time.Second + upTo(random, 9*time.Second), seed: random.Uint64(),
		fault: name, hold: cmp.Or(faultNamed(name).lasts, hold.Round(time.Millisecond)),
	}}}
}

// survive plays a round with one fault on a cluster that has no other clients than the application.
func (r *run) survive(name string) {
	if r.ctx.Err() != nil || !r.checkFaults(name) {
		return
	}
	r.draw = standardDraw(r.random, r.options, len(r.nodes))
	r.draw.topics = nil
	r.expect(byOutage) // of the step before this round
	r.watchWarnings()
	defer r.journal.watchWarnings(nil)
	r.play(roundOf(r.random, name, false))
}

// isAlone reports whether the present fault is the only one of its round, in the standard setup.
func (r *run) isAlone() bool { return r.draw.standard && r.stepsInRound == 1 }

// beginAlone limits the waits of producers during a fault that is about to begin. Their usual timeout is longer than
// maxWait, so a broker that cannot work has to say so.
func (r *run) beginAlone(f fault, victim *node) {
	r.alone = Survived{Name: f.name, Node: victim.id}
	switch {
	case f.total:
		r.availability.begin(0, 2*shortTimeout)
	case f.repeated:
		r.availability.begin(promisedWait, 2*shortTimeout)
	case f.silent:
		r.availability.begin(maxWait, 2*shortTimeout)
	default:
		r.availability.begin(maxWait, defaultTimeout)
	}
	r.sleep(shortTimeout) // a request with the earlier timeout must not be in flight when a node goes silent
}

// checkStandardRound is checkRound for a cluster that must become whole by itself, and whose disks can be compared
// while it is written to.
func (r *run) checkStandardRound() {
	r.availability.resume()
	r.sleep(time.Until(r.lingersUntil)) // a call to the store that still hangs would be a second fault beside the next
	f, limit := faultNamed(r.alone.Name), recoveryTime
	switch {
	case f.name == lostNode:
		limit += replaceAfter
	case f.destroys:
		r.awaitScrubbed()
	}
	r.awaitWhole(limit)
	r.checkRound()
	r.awaitReplicas(recoveryTime)
	r.awaitStored(whatIsNew)
	if r.ctx.Err() == nil {
		r.alone.LongestWait = r.availability.end()
		r.result.Faults = append(r.result.Faults, r.alone)
	}
}

// awaitScrubbed waits until all replicas are right, also those whose damage only scrubbing finds.
func (r *run) awaitScrubbed() {
	const limit = scrubInterval + recoveryTime
	r.awaitReplicas(limit)
	r.awaitAgreement("repairing a file", limit, everything)
}

func (r *run) awaitReplicas(limit time.Duration) {
	for _, h := range r.histories() {
		r.await(ErrNotRepaired, "making the replicas equal", limit, func() error { return r.checkReplicas(h) })
	}
}

// checkFaults requires that faults with these names exist.
func (w *world) checkFaults(names ...string) bool {
	i := slices.IndexFunc(names, func(name string) bool { return faultNamed(name).begin == nil })
	if i >= 0 {
		w.failf("there is no fault %q: choose from those in allFaults", names[i])
	}
	return i < 0
}
