package simulation

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/testkit/simnet"
)

// spreadTime is how long a new cluster may take to spread its voters over the racks.
const spreadTime = 15 * time.Second

// RunLiveness checks the promise of availability. After overlapping faults it heals only a core that meets the promise,
// and the clients must make progress while the other nodes stay broken. Options.Faults are names from lastingFaults, of
// which each broken node gets one. It must be called like Run.
func RunLiveness(o Options) Result {
	w := newWorld(o)
	for _, name := range o.Faults {
		if lastingFaults()[name] == nil {
			w.failf("there is no lasting fault %q: choose from %v", name, slices.Sorted(maps.Keys(lastingFaults())))
			return w.end()
		}
	}
	nodes := pick(w.random, []int{3, 3, 3, 4, 5})
	if w.random.IntN(3) == 0 {
		w.racks = pick(w.random, []string{"aabc", "aabbc", "aabbcc"})
		nodes = len(w.racks)
	}
	return w.runFaults(nodes, []fault{{name: "lasting", inject: (*run).serveFromCore, multiple: true}})
}

// serveFromCore leaves a node or its rack broken. Without racks, the core could lack two replicas of a partition if
// more were. The nodes are repaired only after the verdict, so that their disks can be checked too.
func (r *run) serveFromCore(victim *node) {
	var core, broken []*node
	for _, n := range r.nodes {
		if n == victim || r.racks != "" && r.racks[n.id] == r.racks[victim.id] {
			broken = append(broken, n)
		} else {
			core = append(core, n)
		}
	}
	if r.racks != "" {
		r.sleep(spreadTime)
	}
	r.availability.suspend()
	r.overlapFaults(pick(r.random, []int{0, 3, 6, 12}))
	if r.random.IntN(3) == 0 {
		r.cutPowerInTurn()
	}
	r.heal(core)
	stop := r.keepBroken(broken)
	r.availability.resume()
	r.checkProgress()
	stop()
	r.heal(r.nodes)
}

// checkProgress requires writes, transactions and changes of topics in time, and then all checks of the clients.
func (r *run) checkProgress() {
	began := time.Now()
	if r.app != nil {
		r.checkCoordinator()
	}
	r.createTopic("third", 2)
	if took := time.Since(began); took > promisedWait {
		r.failf("%w: starting a transactional producer and creating a topic take %v", ErrUnavailable, took)
	}
	r.awaitWrites()
	r.sleep(promisedWait + maxWait) // so that a partition which stops after its first write is noticed
	r.deleteTopic(r.topics[1])
	r.checkServed(everything)
	if r.app != nil {
		r.check(r.app.CheckWork(r.ctx))
	}
	r.awaitWrites()
}

// keepBroken gives each node a lasting fault, in addition to those that it has. The caller must leave the nodes alone
// until it has called stop, which does not repair them.
func (r *run) keepBroken(nodes []*node) (stop func()) {
	choices := r.options.Faults
	if choices == nil {
		choices = slices.Sorted(maps.Keys(lastingFaults()))
	}
	ctx, cancel := context.WithCancel(r.ctx)
	var running sync.WaitGroup
	for _, n := range nodes {
		name := pick(r.random, choices)
		r.journal.printf("%s stays broken: %s", n.name(), name)
		if n.process == nil && name != "down" {
			r.start(n)
		}
		b := &brokenNode{run: r.forGoroutine(), node: n, lasts: ctx}
		running.Go(func() { lastingFaults()[name](b) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// forGoroutine returns a run with its own random numbers, through which another goroutine can start and stop a node.
func (r *run) forGoroutine() *run {
	return &run{store: r.store, nodes: r.nodes, responses: r.responses, world: &world{
		options: r.options, ctx: r.ctx, fail: r.fail, random: r.fork(), journal: r.journal, network: r.network,
		app: r.app, racks: r.racks, hasStore: r.hasStore, space: r.space,
	}}
}

// brokenNode is a node outside the core.
type brokenNode struct {
	*run
	node  *node
	lasts context.Context
}

func lastingFaults() map[string]func(*brokenNode) {
	return map[string]func(*brokenNode){
		"down":             func(b *brokenNode) { b.cutPower(b.node) },
		"flapping":         (*brokenNode).keepCrashing,
		"flapping-network": (*brokenNode).keepDisconnecting,
		"one-way-cut":      func(b *brokenNode) { b.breakOneDirection(simnet.Firewall) },
		"large-packets":    func(b *brokenNode) { b.breakOneDirection(simnet.DropLarge) },
		"packet-loss":      func(b *brokenNode) { b.breakOneDirection(simnet.Lossy) },
		"hung-disk":        (*brokenNode).hangForGood,
	}
}

// pause waits for up to limit, and reports whether the fault goes on.
func (b *brokenNode) pause(limit time.Duration) bool {
	select {
	case <-b.lasts.Done():
		return false
	case <-time.After(b.between(0, limit)):
		return true
	}
}

func (b *brokenNode) keepCrashing() {
	crash := pick(b.random, []func(...*node){b.kill, b.cutPower})
	for b.pause(8 * time.Second) {
		b.journal.printf("%s crashes", b.node.name())
		crash(b.node)
		b.pause(4 * time.Second)
		b.start(b.node)
	}
}

func (b *brokenNode) keepDisconnecting() {
	period := pick(b.random, []time.Duration{2 * time.Second, 6 * time.Second})
	for b.pause(period) {
		b.journal.printf("%s loses its network", b.node.name())
		b.responses.Separate(b.node.id)
		b.network.Cut(b.node.name(), names(b.nodes)...)
		b.pause(period)
		b.journal.printf("%s has its network again", b.node.name())
		b.network.Repair(b.node.name(), names(b.nodes)...)
	}
}

// breakOneDirection pauses first, so that a node which has just started may get a role before it fails.
func (b *brokenNode) breakOneDirection(f simnet.Fault) {
	b.pause(3 * time.Second)
	outgoing := b.random.IntN(2) == 0
	others := b.nodes
	if b.random.IntN(3) == 0 {
		others = slices.DeleteFunc(slices.Clone(others), func(*node) bool { return b.random.IntN(2) == 0 })
	}
	b.journal.printf("the links between %s and %v break; outgoing: %v", b.node.name(), names(others), outgoing)
	for _, other := range others {
		b.responses.Separate(b.node.id, other.id)
		if outgoing {
			b.network.Break(b.node.name(), other.name(), f)
		} else {
			b.network.Break(other.name(), b.node.name(), f)
		}
	}
}

func (b *brokenNode) hangForGood() {
	b.pause(3 * time.Second)
	b.journal.printf("hang the disk of %s", b.node.name())
	if b.random.IntN(2) == 0 {
		b.node.disk.hang(isSync)
	} else {
		b.node.disk.hang(isChange)
	}
}
