package simulation

import (
	"math"
	"slices"
	"time"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/simnet"
	"gregor/log/vfs/faultfs"
)

// instant is the duration of a fault that is over when its begin returns.
const instant = time.Nanosecond

// fault is something that can begin and end while others last. The end of one may end others of its node.
type fault struct {
	name string
	// begin gets a node that runs, and returns what ends the fault.
	begin func(r *run, victim *node) (end func())
	// needs, if set, reports whether the fault is possible in a setup.
	needs func(*draw) bool
	// losesWrites means that a disk may lose what was not synced.
	losesWrites bool
	// reported means that the node must say what is wrong.
	reported bool
	// keepsUp means that the node must show new metadata in time, although it stalls.
	keepsUp bool
	// destroys means that the node loses data for good.
	destroys bool
	// disaster means that drawDisaster draws it.
	disaster bool
	// causes are those of the warnings that it explains, besides byOutage. A crash is noted where it happens.
	causes cause

	// These are about a fault that is alone in the standard setup, where producers may wait for maxWait.

	// silent means that a machine stops responding, so that clients must turn away from it by themselves.
	silent bool
	// repeated means that it is several faults in a row, so that producers may wait for promisedWait.
	repeated bool
	// total means that it may leave too few sound nodes, so that producers may wait until it ends.
	total bool
	// lasts, if set, replaces the time that the seed draws.
	lasts time.Duration
}

func allFaults() []fault {
	return slices.Concat(processFaults(), diskFaults(), networkFaults(), machineFaults(), damagingFaults(),
		disastrousFaults())
}

func processFaults() []fault {
	return []fault{
		{name: "restart", begin: (*run).beginRestart},
		{name: "kill", begin: (*run).beginKill},
		{name: "power-cut", begin: (*run).beginPowerCut, losesWrites: true, silent: true},
		{name: "power-cut-in-job", begin: (*run).beginPowerCutInJob, losesWrites: true},
		{
			name: "blackout", begin: (*run).beginBlackout,
			needs: isCluster, losesWrites: true, total: true, lasts: instant,
		},
		{name: "restart-all", begin: (*run).beginRestartOfAll, needs: isCluster, total: true},
		{name: "slow-stop", begin: (*run).beginSlowStop, keepsUp: true, causes: byStall},
		{
			name: "flapping", begin: (*run).beginFlapping, needs: isStandard,
			losesWrites: true, repeated: true, lasts: 25 * time.Second,
		},
		{
			name: "moving-leaders", begin: (*run).beginMovingLeaders,
			needs: isStandard, repeated: true, lasts: instant,
		},
		{name: "topics-while-down", begin: (*run).beginTopicsWhileDown, needs: isStandard},
		{name: "storm", begin: (*run).beginStorm, needs: isStandard, total: true, lasts: instant},
	}
}

func diskFaults() []fault {
	return []fault{
		{
			name: "hung-syncs", begin: onBothDisks(func(d *disk) { d.hang(isSync) }, (*disk).hangRaft),
			reported: true, causes: byStall,
		},
		{
			name: "hung-writes", begin: onBothDisks(func(d *disk) { d.hang(isChange) }, (*disk).hangRaft),
			reported: true, causes: byStall,
		},
		{name: "hung-disks", begin: (*run).beginHungDisks, needs: isCluster, causes: byStall, lasts: time.Second},
		{
			name: "slow-disk", begin: slowing(onBothDisks((*disk).slowDown, (*disk).slowDownRaft)),
			causes: byStall, lasts: instant,
		},
		{name: "degraded-disk", begin: slowing(onDisk((*disk).degrade)), causes: byStall, lasts: instant},
		{name: "stalling-disk", begin: slowing(onDisk((*disk).stallNowAndThen)), causes: byStall, lasts: instant},
		{
			name: "full-disk", begin: (*run).beginFullDisk,
			losesWrites: true, reported: true, causes: byFullDisk,
		},
		{
			name: "failed-writes", begin: failing(faultfs.Write, 0),
			losesWrites: true, causes: byDiskError,
		},
		{
			name: "short-writes", begin: failing(faultfs.Write, 30),
			losesWrites: true, causes: byDiskError,
		},
		{name: "failed-syncs", begin: failing(faultfs.Sync, 0), losesWrites: true, causes: byDiskError},
		{name: "failed-reads", begin: failing(faultfs.Read, 0), losesWrites: true, causes: byDiskError},
	}
}

func networkFaults() []fault {
	return []fault{
		{name: "isolation", begin: cutting(clientHost), reported: true, silent: true},
		{name: "cut-from-peers", begin: cutting(), needs: isCluster, reported: true},
		{name: "broken-link", begin: (*run).beginBrokenLink, needs: isCluster, causes: byLink},
		{name: "cut-link", begin: (*run).beginCutLink, needs: isCluster},
		{name: "one-way-cut", begin: breaking(simnet.Firewall), needs: isStandard, causes: byLink, repeated: true},
		{name: "large-packets", begin: breaking(simnet.DropLarge), needs: isStandard, causes: byLink, repeated: true},
		{name: "packet-loss", begin: breaking(simnet.Lossy), needs: isStandard, causes: byLink, repeated: true},
		{name: "flapping-network", begin: (*run).beginFlappingNetwork, needs: isCluster, repeated: true},
		{name: "dropped-responses", begin: (*run).beginDroppedResponses, needs: hasApplication},
		{name: "kill-without-dns", begin: (*run).beginKillWithoutDNS, needs: isStandard, causes: byDNS},
		{name: "silent-dns", begin: (*run).beginSilentDNS, needs: isCluster, causes: byDNS},
		{name: "failing-store", begin: (*run).beginFailingStore, needs: (*draw).hasStore, causes: byStore},
	}
}

func machineFaults() []fault {
	return []fault{
		{name: "pause", begin: (*run).beginPause, causes: byStall, silent: true},
		{name: "starved", begin: (*run).beginStarving, keepsUp: true, causes: byStall},
		{name: "quotas", begin: (*run).beginQuotas, total: true},
		{name: wrongClock, begin: (*run).beginWrongClock, needs: isCluster, causes: byClock},
		{name: "slow-raft-disk", begin: (*run).beginSlowRaftDisk, needs: isCluster, causes: byStall},
		{name: "full-raft-disk", begin: onDisk((*disk).fillRaft), needs: isCluster, causes: byFullDisk},
		{
			name: "failed-raft-writes", begin: (*run).beginFailedRaftWrites,
			needs: isCluster, losesWrites: true, causes: byDiskError,
		},
	}
}

func damagingFaults() []fault {
	return []fault{
		{
			name: "flipped-bit", begin: (*run).beginFlippedBit,
			needs: isCluster, destroys: true, causes: byDamage, lasts: instant,
		},
		{
			name: "damaged-file", begin: (*run).beginDamagedFile,
			needs: isCluster, destroys: true, causes: byDamage, lasts: 2 * time.Second,
		},
		{
			name: "removed-file", begin: (*run).beginRemovedFile,
			needs: isCluster, destroys: true, causes: byDamage, lasts: instant,
		},
		{
			name: "removed-directory", begin: (*run).beginRemovedDirectory,
			needs: isCluster, destroys: true, causes: byDamage,
		},
		{
			name: "new-disk", begin: (*run).beginNewDisk,
			needs: isCluster, destroys: true, causes: byDamage, silent: true,
		},
		{name: lostNode, begin: (*run).beginLostNode, needs: isCluster, destroys: true, silent: true},
		{name: "new-node", begin: (*run).beginNewNode, needs: isCluster, lasts: instant},
	}
}

// faultNamed returns the zero value for an unknown name.
func faultNamed(name string) fault {
	for _, f := range allFaults() {
		if f.name == name {
			return f
		}
	}
	return fault{}
}

// activeFault is a fault that has begun.
type activeFault struct {
	fault
	victim      *node
	began, ends time.Time
	end         func()
}

// beginFault injects the fault of a step.
func (r *run) beginFault(s step) {
	f := faultNamed(s.fault)
	victim := r.chooseVictim()
	if victim == nil || (f.destroys && !r.mayDestroy(victim)) {
		return
	}
	if f.causes&byStall != 0 && !f.keepsUp && !r.isAlone() {
		r.responses.Stall(victim.id)
	}
	r.destroyed = r.destroyed || f.destroys
	r.outageBesideDestruction = r.destroyed && r.disturbed
	r.disturb(f.losesWrites)
	if r.isAlone() {
		r.beginAlone(f, victim)
	}
	r.rushWriters()
	r.journal.printf("%s of %s begins, for %v", f.name, victim.name(), s.hold.Round(time.Millisecond))
	end := r.inject(f, victim)
	if s.relieves {
		for _, earlier := range r.active {
			r.endFault(earlier)
		}
		r.active = nil
	}
	r.active = append(r.active, activeFault{f, victim, time.Now(), time.Now().Add(s.hold), end})
	slices.SortStableFunc(r.active, func(a, b activeFault) int { return a.ends.Compare(b.ends) })
}

// chooseVictim returns a running node, or nil. In a round with a focus, it is a replica of that partition which has
// no fault yet, if there is one. Otherwise half of the faults go to the leader of a partition.
func (r *run) chooseVictim() *node {
	if r.draw.standard {
		return r.runningNode() // the leaders depend on the order of goroutines
	}
	var spared []*node
	if r.focus != nil {
		for _, id := range describe(r.layout, r.focus.partition).Replicas {
			n := r.node(id)
			hasFault := slices.ContainsFunc(r.active, func(f activeFault) bool { return f.victim == n })
			if n != nil && n.process != nil && !hasFault {
				spared = append(spared, n)
			}
		}
	}
	if len(spared) > 0 {
		return pick(r.random, spared)
	}
	if leader := r.someLeader(); r.random.IntN(2) == 0 && leader != nil {
		return leader
	}
	return r.runningNode()
}

// pass lets time pass, and ends the faults that are due. It reports whether the run goes on.
func (r *run) pass(d time.Duration) bool {
	until := time.Now().Add(d)
	for len(r.active) > 0 && !r.active[0].ends.After(until) && r.sleep(time.Until(r.active[0].ends)) {
		f := r.active[0]
		r.active = r.active[1:]
		r.endFault(f)
	}
	return r.sleep(time.Until(until))
}

func (r *run) endFault(f activeFault) {
	if r.isAlone() {
		r.rushWriters()
	}
	r.checkReported(f)
	r.journal.printf("%s of %s ends", f.name, f.victim.name())
	f.end()
}

// checkReported requires a problem from a node whose disk or connections have failed for long, if nothing else has
// happened in the round.
func (r *run) checkReported(f activeFault) {
	lasted := time.Since(f.began)
	mustReport := f.reported && r.stepsInRound == 1 && r.replicates(f.victim) && lasted > r.reportTime(f.fault)
	if mustReport && f.victim.process != nil && len(f.victim.process.checks.Problems()) == 0 {
		r.failf("%s still reports no problem after %v", f.victim.name(), lasted)
	}
}

// reportTime returns how long a fault may go unreported. With drawn settings, the next write may be the first to meet
// it, and no write needs a sync.
func (r *run) reportTime(f fault) time.Duration {
	switch {
	case r.draw.standard:
		return maxWait
	case f.name == "hung-syncs":
		return math.MaxInt64
	}
	return maxWait + maxPause
}

// replicates reports whether a node has one of several replicas of a partition with a writer.
func (r *run) replicates(n *node) bool {
	return slices.ContainsFunc(r.histories(), func(h *history) bool {
		replicas := describe(r.layout, h.partition).Replicas
		return len(replicas) > 1 && slices.Contains(replicas, n.id)
	})
}

// runningNode returns any node that has a process, or nil.
func (r *run) runningNode() *node {
	running := slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool { return n.process == nil })
	if len(running) == 0 {
		return nil
	}
	return pick(r.random, running)
}

// someLeader returns a running node that is said to lead a drawn partition, or nil.
func (r *run) someLeader() *node {
	histories := r.histories()
	m, err := r.look()
	if err != nil || len(histories) == 0 {
		return nil
	}
	n := r.node(describe(m, pick(r.random, histories).partition).Leader)
	if n == nil || n.process == nil {
		return nil
	}
	return n
}

// starting returns what starts those of some nodes that are down.
func (r *run) starting(nodes ...*node) func() {
	return func() {
		for _, n := range nodes {
			if n.process == nil && !n.lost {
				r.start(n)
			}
		}
	}
}

// startingInTurn is starting in a random order, with up to three seconds between the nodes.
func (r *run) startingInTurn(nodes []*node) func() {
	random := r.fork()
	return func() {
		for _, i := range random.Perm(len(nodes)) {
			r.sleep(upTo(random, 3*time.Second))
			r.starting(nodes[i])()
		}
	}
}

func (r *run) beginRestart(n *node) func() {
	r.stopOrKill(n)
	return r.starting(n)
}

// stopOrKill stops a node as a service manager does.
func (r *run) stopOrKill(n *node) {
	defer r.kill(n)
	if !n.process.serving.Load() {
		return
	}
	err := r.stop(n)
	r.noteStop(n, err)
	if r.isAlone() || (r.stepsInRound == 1 && !r.watermarks.mayStop("", time.Now())) {
		r.checkCleanStop(n, err)
	}
}

// beginRestartOfAll stops all nodes at once, or one after the other, before it starts the first again.
func (r *run) beginRestartOfAll(*node) func() {
	running := slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool { return n.process == nil })
	for _, n := range running {
		r.responses.Abandon(n.id)
	}
	if r.random.IntN(2) == 0 {
		for _, n := range running {
			r.beginStop(n)
		}
	}
	for _, i := range r.random.Perm(len(running)) {
		r.stopOrKill(running[i])
	}
	return r.startingInTurn(r.nodes)
}

// beginSlowStop asks a node that lacks CPU to stop, and lets the round go on meanwhile.
func (r *run) beginSlowStop(n *node) func() {
	r.beginStarving(n)
	if r.random.IntN(2) == 0 {
		n.disk.degrade()
	}
	r.beginStop(n)
	p := n.process
	return func() {
		if n.process == p {
			r.stopOrKill(n)
			r.starting(n)()
		}
	}
}

func (r *run) beginKill(n *node) func() {
	r.kill(n)
	return r.starting(n)
}

func (r *run) beginPowerCut(n *node) func() {
	r.cutPower(n)
	return r.starting(n)
}

// beginBlackout can come in the middle of the creation of a partition, which takes a few syncs.
func (r *run) beginBlackout(*node) func() {
	if !r.draw.standard && len(r.live) > 0 && r.random.IntN(2) == 0 {
		r.addPartitionWithin(pick(r.random, r.live), r.between(maxSyncTime, 5*maxSyncTime))
	}
	r.cutPower(r.nodes...)
	return r.startingInTurn(r.nodes)
}

func (r *run) beginPowerCutInJob(n *node) func() {
	d, p := n.disk, n.process
	d.fuse.arm(1+r.random.IntN(oneOf(r.random, 5, 20, 80)), r.fork(), func(op faultfs.Op) {
		r.journal.printf("the power of %s is cut before %s", n.name(), op)
		p.host.PowerOff()
		p.ended.Store(true) // without power it logs nothing, and reaches no store
	})
	return func() {
		if d.fuse.disarm() != nil && n.disk == d {
			r.cutPower(n)
			r.start(n)
		}
	}
}

// beginFullDisk may end with a stop of the node, during which the operator makes room.
func (r *run) beginFullDisk(n *node) func() {
	d, stops := n.disk, r.random.IntN(3) == 0 && !r.draw.standard
	repair := onBothDisks((*disk).fill, (*disk).fillRaft)(r, n)
	return func() {
		if stops && n.process != nil && n.disk == d {
			r.journal.printf("stop %s to make room", n.name())
			r.stopOrKill(n)
			r.start(n)
		}
		repair()
	}
}

func onDisk(inject func(*disk)) func(*run, *node) func() {
	return func(_ *run, n *node) func() {
		inject(n.disk)
		return n.disk.repair
	}
}

// failing returns a fault of one, a few or all calls of a kind. Afterwards the machine is restarted, as the manual
// asks.
func failing(kind faultfs.Kind, short int) func(*run, *node) func() {
	return func(r *run, n *node) func() {
		d := n.disk
		// Consumers may be served what is not synced, and can get invalid bytes if that leaves the cache.
		evict := r.random.IntN(2) == 0 && !r.mayGoBack.Load()
		d.failCalls(kind, r.random.Int64N(10), oneOf[int64](r.random, 1, 3, 1<<30), short, evict)
		return r.restartingIfBroken(n)
	}
}

func (r *run) restartingIfBroken(n *node) func() {
	d := n.disk
	return func() {
		d.repair()
		if d.broken.Load() && n.disk == d {
			r.journal.printf("restart the machine of %s after its I/O error", n.name())
			r.cutPower(n)
			r.start(n)
		}
	}
}

// cutting returns a fault that separates a node from all other nodes, and from further hosts.
func cutting(hosts ...string) func(*run, *node) func() {
	return func(r *run, n *node) func() {
		others := slices.Concat(names(r.nodes), hosts)
		r.responses.Separate(n.id)
		// The end of one cut repairs a link of the other, so any node can be left with a broken one.
		if slices.ContainsFunc(r.active, func(f activeFault) bool { return f.name == "isolation" || f.name == "cut-from-peers" }) {
			r.responses.Separate(r.nodeIDs()...)
		}
		r.network.Cut(n.name(), others...)
		return func() { r.network.Repair(n.name(), others...) }
	}
}

func (r *run) beginBrokenLink(n *node) func() {
	other := pick(r.random, r.others(n))
	defect := oneOf(r.random, simnet.DropAll, simnet.DropLarge, simnet.Firewall, simnet.Lossy)
	r.journal.printf("the link from %s to %s gets the fault %d of simnet", n.name(), other.name(), defect)
	r.responses.Separate(n.id, other.id)
	r.network.Break(n.name(), other.name(), defect)
	return func() { r.network.Repair(n.name(), other.name()) }
}

func (r *run) beginSilentDNS(*node) func() {
	r.network.SilenceDNS(true)
	return func() { r.network.SilenceDNS(false) }
}

func (r *run) beginFailingStore(*node) func() {
	r.store.SetFaults(memstore.Random(r.random.Uint64(), 0.5))
	return func() {
		r.store.SetFaults(nil)
		r.store.Repeat()
		r.lingersUntil = time.Now().Add(memstore.StallTime)
	}
}
