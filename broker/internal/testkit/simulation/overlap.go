package simulation

import (
	"context"
	"errors"
	"slices"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/simnet"
	"gregor/log/vfs/faultfs"
)

// stopTime is how long a service manager waits for a broker to stop before it kills it.
const stopTime = 30 * time.Second

// overlappingFault is a fault that can begin and end while others last. The end of one may end others of its node.
type overlappingFault struct {
	name string
	// begin gets a node that runs, and returns what ends the fault.
	begin func(r *drawnRun, victim *node) (end func())
	// needs, if set, reports whether the fault is possible in a setup.
	needs func(*draw) bool
	// losesWrites means that a disk may lose what was not synced.
	losesWrites bool
	// reported means that the node must say what is wrong.
	reported bool
}

func overlappingFaults() []overlappingFault {
	return []overlappingFault{
		{name: "restart", begin: (*drawnRun).beginRestart},
		{name: "kill", begin: (*drawnRun).beginKill},
		{name: "power-cut", begin: (*drawnRun).beginPowerCut, losesWrites: true},
		{name: "power-cut-in-job", begin: (*drawnRun).beginPowerCutInJob, losesWrites: true},
		{name: "blackout", begin: (*drawnRun).beginBlackout, needs: isCluster, losesWrites: true},
		{name: "hung-syncs", begin: onDisk(func(d *disk) { d.hang(isSync) })},
		{name: "hung-writes", begin: onDisk(func(d *disk) { d.hang(isChange) }), reported: true},
		{name: "slow-disk", begin: onDisk((*disk).slowDown)},
		{name: "full-disk", begin: onDisk((*disk).fill), losesWrites: true, reported: true},
		{name: "failed-writes", begin: failing(faultfs.Write, 0), losesWrites: true},
		{name: "short-writes", begin: failing(faultfs.Write, 30), losesWrites: true},
		{name: "failed-syncs", begin: failing(faultfs.Sync, 0), losesWrites: true},
		{name: "failed-reads", begin: failing(faultfs.Read, 0), losesWrites: true},
		{name: "isolation", begin: cutting(clientHost), reported: true},
		{name: "cut-from-peers", begin: cutting(), needs: isCluster, reported: true},
		{name: "broken-link", begin: (*drawnRun).beginBrokenLink, needs: isCluster},
		{name: "silent-dns", begin: (*drawnRun).beginSilentDNS, needs: isCluster},
		{name: "failing-store", begin: (*drawnRun).beginFailingStore, needs: (*draw).hasStore},
	}
}

// activeFault is a fault that has begun.
type activeFault struct {
	overlappingFault
	victim      *node
	began, ends time.Time
	end         func()
}

// beginFault injects the fault of a step. Half of the faults go to the leader of a partition.
func (r *drawnRun) beginFault(s step) {
	all := overlappingFaults()
	f := all[slices.IndexFunc(all, func(f overlappingFault) bool { return f.name == s.fault })]
	victim := r.runningNode()
	if victim == nil {
		return
	}
	if leader := r.someLeader(); r.random.IntN(2) == 0 && leader != nil {
		victim = leader
	}
	r.disturb(f.losesWrites)
	r.rushWriters()
	r.journal.printf("%s of %s begins, for %v", f.name, victim.name(), s.hold)
	end := f.begin(r, victim)
	r.active = append(r.active, activeFault{f, victim, time.Now(), time.Now().Add(s.hold), end})
	slices.SortStableFunc(r.active, func(a, b activeFault) int { return a.ends.Compare(b.ends) })
}

// pass lets time pass, and ends the faults that are due. It reports whether the run goes on.
func (r *drawnRun) pass(d time.Duration) bool {
	until := time.Now().Add(d)
	for len(r.active) > 0 && !r.active[0].ends.After(until) && r.sleep(time.Until(r.active[0].ends)) {
		f := r.active[0]
		r.active = r.active[1:]
		r.checkReported(f)
		r.journal.printf("%s of %s ends", f.name, f.victim.name())
		f.end()
	}
	return r.sleep(time.Until(until))
}

// checkReported requires a problem from a node whose disk or connections have failed for long, if nothing else has
// happened in the round.
func (r *drawnRun) checkReported(f activeFault) {
	replicates := slices.ContainsFunc(r.histories(), func(h *history) bool {
		replicas := describe(r.layout, h.partition).Replicas
		return len(replicas) > 1 && slices.Contains(replicas, f.victim.id)
	})
	lasted := time.Since(f.began)
	mustReport := f.reported && r.stepsInRound == 1 && replicates && lasted > maxWait+maxPause
	if mustReport && len(f.victim.process.checks.Problems()) == 0 {
		r.failf("%s still reports no problem after %v", f.victim.name(), lasted)
	}
}

// runningNode returns any node that has a process, or nil.
func (r *drawnRun) runningNode() *node {
	running := slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool { return n.process == nil })
	if len(running) == 0 {
		return nil
	}
	return pick(r.random, running)
}

// someLeader returns a running node that is said to lead a drawn partition, or nil.
func (r *drawnRun) someLeader() *node {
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
func (r *drawnRun) starting(nodes ...*node) func() {
	return func() {
		for _, n := range nodes {
			if n.process == nil {
				r.start(n)
			}
		}
	}
}

func (r *drawnRun) beginRestart(n *node) func() {
	r.stopOrKill(n)
	return r.starting(n)
}

// stopOrKill stops a node as a service manager does.
func (r *drawnRun) stopOrKill(n *node) {
	p := n.process
	if !p.serving.Load() {
		r.kill(n)
		return
	}
	ctx, cancel := context.WithTimeout(r.ctx, stopTime)
	defer cancel()
	stopped := make(chan error, 1)
	go func() { stopped <- p.broker.Shutdown(ctx) }()
	var err error
	select {
	case err = <-stopped:
	case <-ctx.Done():
		err = ctx.Err()
	}
	undisturbed := r.stepsInRound == 1 && !r.watermarks.mayStop(time.Now())
	if err != nil && undisturbed && !errors.Is(err, backup.ErrNodeIncomplete) {
		r.failf("%s does not stop cleanly: %w", n.name(), err)
	}
	r.kill(n)
}

func (r *drawnRun) beginKill(n *node) func() {
	r.kill(n)
	return r.starting(n)
}

func (r *drawnRun) beginPowerCut(n *node) func() {
	r.cutPower(n)
	return r.starting(n)
}

func (r *drawnRun) beginBlackout(*node) func() {
	r.cutPower(r.nodes...)
	return r.starting(r.nodes...)
}

func (r *drawnRun) beginPowerCutInJob(n *node) func() {
	d, host := n.disk, n.process.host
	d.fuse.arm(1+r.random.IntN(oneOf(r.random, 5, 20, 80)), r.fork(), func(op faultfs.Op) {
		r.journal.printf("the power of %s is cut before %s", n.name(), op)
		host.PowerOff()
	})
	return func() {
		if d.fuse.disarm() != nil && n.disk == d {
			r.cutPower(n)
			r.start(n)
		}
	}
}

func onDisk(inject func(*disk)) func(*drawnRun, *node) func() {
	return func(_ *drawnRun, n *node) func() {
		inject(n.disk)
		return n.disk.repair
	}
}

// failing returns a fault of one, a few or all calls of a kind. Afterwards the machine is restarted, as the manual
// asks.
func failing(kind faultfs.Kind, short int) func(*drawnRun, *node) func() {
	return func(r *drawnRun, n *node) func() {
		d := n.disk
		// Consumers may be served what is not synced, and rightly get CORRUPT_MESSAGE if that leaves the cache.
		evict := r.random.IntN(2) == 0 && !r.mayGoBack.Load()
		d.failCalls(kind, r.random.Int64N(10), oneOf[int64](r.random, 1, 3, 1<<30), short, evict)
		return func() {
			d.repair()
			if d.broken.Load() && n.disk == d {
				r.journal.printf("restart the machine of %s after its I/O error", n.name())
				r.cutPower(n)
				r.start(n)
			}
		}
	}
}

// cutting returns a fault that separates a node from all other nodes, and from further hosts.
func cutting(hosts ...string) func(*drawnRun, *node) func() {
	return func(r *drawnRun, n *node) func() {
		others := slices.Concat(names(r.nodes), hosts)
		r.responses.Separate(n.id)
		r.network.Cut(n.name(), others...)
		return func() { r.network.Repair(n.name(), others...) }
	}
}

func (r *drawnRun) beginBrokenLink(n *node) func() {
	other := pick(r.random, slices.DeleteFunc(slices.Clone(r.nodes), func(other *node) bool { return other == n }))
	defect := oneOf(r.random, simnet.DropAll, simnet.DropLarge, simnet.Firewall, simnet.Lossy)
	r.journal.printf("the link from %s to %s gets the fault %d of simnet", n.name(), other.name(), defect)
	r.responses.Separate(n.id, other.id)
	r.network.Break(n.name(), other.name(), defect)
	return func() { r.network.Repair(n.name(), other.name()) }
}

func (r *drawnRun) beginSilentDNS(*node) func() {
	r.network.SilenceDNS(true)
	return func() { r.network.SilenceDNS(false) }
}

func (r *drawnRun) beginFailingStore(*node) func() {
	r.store.SetFaults(memstore.Random(r.random.Uint64(), 0.5))
	return func() {
		r.store.SetFaults(nil)
		r.store.Repeat()
		r.lingersUntil = time.Now().Add(memstore.StallTime)
	}
}
