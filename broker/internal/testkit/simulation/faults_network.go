package simulation

import (
	"context"
	"slices"
	"time"

	"gregor/broker/internal/testkit/simnet"
)

// beginCutLink separates two nodes that both reach all others.
func (r *run) beginCutLink(n *node) func() {
	other, began := pick(r.random, r.others(n)), time.Now()
	r.journal.printf("cut %s from %s", n.name(), other.name())
	r.responses.Separate(n.id, other.id)
	r.network.Cut(n.name(), other.name())
	return func() {
		if r.isAlone() && time.Since(began) > maxWait {
			r.checkOneEndLeads(n, other)
		}
		r.network.Repair(n.name(), other.name())
	}
}

// checkOneEndLeads requires that all leaders reach each other despite a cut link, as transactions need it.
func (r *run) checkOneEndLeads(a, b *node) {
	witness := r.nodes[slices.IndexFunc(r.nodes, func(n *node) bool { return n != a && n != b })]
	m, err := r.admin.metadata(r.ctx, witness.id)
	if !r.check(err) {
		return
	}
	leads := func(n *node) bool {
		return slices.ContainsFunc(r.histories(), func(h *history) bool { return describe(m, h.partition).Leader == n.id })
	}
	if leads(a) && leads(b) {
		r.failf("%w: %s and %s both still lead, but cannot reach each other", ErrUnavailable, a.name(), b.name())
	}
}

// breaking returns a fault of one direction between a node and all others, or some of them.
func breaking(defect simnet.Fault) func(*run, *node) func() {
	return func(r *run, n *node) func() {
		outgoing, others := r.random.IntN(2) == 0, r.others(n)
		if r.random.IntN(3) == 0 {
			others = someOf(r.random, 1, len(others), others)
		}
		r.journal.printf("the links between %s and %v break; outgoing: %v", n.name(), names(others), outgoing)
		for _, other := range others {
			r.responses.Separate(n.id, other.id)
			if outgoing {
				r.network.Break(n.name(), other.name(), defect)
			} else {
				r.network.Break(other.name(), n.name(), defect)
			}
		}
		return func() { r.network.Repair(n.name(), names(others)...) }
	}
}

func (r *run) beginFlappingNetwork(n *node) func() {
	period, others, random := oneOf(r.random, 2*time.Second, 6*time.Second), names(r.others(n)), r.fork()
	return r.keepDoing(func(lasts context.Context) {
		r.journal.printf("%s loses its network", n.name())
		r.responses.Separate(n.id)
		r.network.Cut(n.name(), others...)
		sleep(lasts, upTo(random, period))
		r.journal.printf("%s has its network again", n.name())
		r.network.Repair(n.name(), others...)
		sleep(lasts, upTo(random, period))
	})
}

// beginDroppedResponses breaks the connections of the application after the brokers have acted on its requests.
func (r *run) beginDroppedResponses(*node) func() {
	if r.app == nil {
		return func() {}
	}
	r.app.DropResponses(true)
	return func() { r.app.DropResponses(false) }
}

// beginKillWithoutDNS kills a node when no name has been resolved for a while.
func (r *run) beginKillWithoutDNS(n *node) func() {
	endSilence := r.beginSilentDNS(n)
	r.pass(r.between(maxWait, maxHold))
	r.rushWriters()
	r.kill(n)
	return func() {
		endSilence()
		r.starting(n)()
	}
}
