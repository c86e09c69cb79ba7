package simulation

import (
	"math/rand/v2"
	"slices"
	"time"
)

// spreadTime is how long a new cluster may take to spread its voters over the racks.
const spreadTime = 15 * time.Second

// lastingFaults are the names of those that a node outside the core may keep.
func lastingFaults() []string {
	return []string{
		"power-cut", "flapping", "flapping-network", "one-way-cut", "large-packets", "packet-loss", "hung-syncs",
		"hung-writes",
	}
}

// RunLiveness checks the promise of availability in the standard setup. After overlapping faults it heals only a core
// that meets the promise, and the clients must make progress while each other node keeps one of Options.Faults. It must
// be called like RunDrawn.
func RunLiveness(o Options) Result {
	if o.Faults == nil {
		o.Faults = lastingFaults()
	}
	random := rand.New(rand.NewPCG(o.Seed, 2))
	nodes, racks := oneOf(random, 3, 3, 3, 4, 5), ""
	if random.IntN(3) == 0 {
		racks = oneOf(random, "aabc", "aabbc", "aabbcc")
		nodes = len(racks)
	}
	d := standardDraw(random, o, nodes)
	d.racks = racks
	return d.run(o, (*run).serveFromCore)
}

// serveFromCore leaves a node or its rack broken. Without racks, the core could lack two replicas of a partition if
// more were. The nodes are repaired only after the verdict, so that their disks can be checked too.
func (r *run) serveFromCore() {
	victim := pick(r.random, r.nodes)
	inCore := func(n *node) bool { return n != victim && (r.racks == "" || r.racks[n.id] != r.racks[victim.id]) }
	if r.racks != "" {
		r.sleep(spreadTime)
	}
	r.stepsInRound = 2 // no fault is alone
	r.expect(byOutage | byCrash)
	r.disturb(true)
	r.beginAlone(fault{name: "lasting", total: true}, victim)
	r.overlapFaults(oneOf(r.random, 0, 3, 6, 12))
	if r.random.IntN(3) == 0 {
		r.cutPowerInTurn()
	}

	r.journal.printf("heal the core")
	var ends []func()
	for _, f := range r.active {
		if inCore(f.victim) {
			r.endFault(f)
		} else {
			ends = append(ends, f.end)
		}
	}
	r.active = nil
	broken := slices.DeleteFunc(slices.Clone(r.nodes), inCore)
	lasting := map[*node]fault{}
	for _, n := range r.nodes {
		if !inCore(n) {
			lasting[n] = faultNamed(pick(r.random, r.draw.faults))
		}
		if lasting[n].name != "power-cut" {
			r.starting(n)()
		}
	}
	r.availability.resume()
	r.sleep(r.between(0, 3*time.Second)) // so that a node which has just started may get a role before it fails
	for _, n := range broken {
		r.journal.printf("%s stays broken: %s", n.name(), lasting[n].name)
		r.expect(lasting[n].causes)
		ends = append(ends, lasting[n].begin(r, n))
	}
	r.checkProgress()

	r.journal.printf("heal all nodes")
	for _, end := range slices.Backward(ends) { // a node must stop flapping before anything else starts it
		end()
	}
	r.checkStandardRound()
}

// cutPowerInTurn stops all nodes, with enough time between them for the ISRs to shrink.
func (r *run) cutPowerInTurn() {
	for _, i := range r.random.Perm(len(r.nodes)) {
		r.journal.printf("cut the power of %s", r.nodes[i].name())
		r.cutPower(r.nodes[i])
		r.sleep(r.between(0, 8*time.Second))
		r.rushWriters()
	}
}

// checkProgress requires writes, transactions and changes of topics in time, and then all checks of the clients.
func (r *run) checkProgress() {
	began := time.Now()
	if r.app != nil {
		r.checkCoordinator()
	}
	r.createDrawn(standardTopic("third", 2))
	if took := time.Since(began); took > promisedWait {
		r.failf("%w: starting a transactional producer and creating a topic take %v", ErrUnavailable, took)
	}
	r.awaitNewRecords(time.Now())
	r.sleep(promisedWait + maxWait) // so that a partition which stops after its first write is noticed
	second := r.live[1]
	r.retire(second)
	r.remove(second.name)
	for _, t := range r.live {
		r.auditTopic(t, true)
	}
	if r.app != nil {
		r.check(r.app.CheckWork(r.ctx))
	}
	r.awaitNewRecords(time.Now())
}
