package simulation

import (
	"time"

	"gregor/broker/internal/testkit/simnet"
)

// storm lets crashes, cuts and failing disks overlap on any number of nodes.
func (r *run) storm(*node) {
	r.availability.suspend()
	r.overlapFaults(12)
	r.heal(r.nodes)
	r.availability.resume()
}

// overlapFaults injects random faults, and leaves those that it has not happened to repair.
func (r *run) overlapFaults(count int) {
	for range count {
		n, other := pick(r.random, r.nodes), pick(r.random, r.nodes)
		switch event := r.random.IntN(7); {
		case n.process == nil:
			r.journal.printf("start %s", n.name())
			r.start(n)
		case event == 0:
			r.journal.printf("kill %s", n.name())
			r.kill(n)
		case event == 1:
			r.journal.printf("cut the power of %s", n.name())
			r.cutPower(n)
		case event == 2:
			r.journal.printf("hang the disk of %s", n.name())
			n.disk.hang(isSync)
		case event == 3:
			r.journal.printf("repair the network, and the disk of %s", n.name())
			n.disk.repair()
			r.network.Heal()
		case event == 4:
			r.journal.printf("block the connections from %s to %s", n.name(), other.name())
			r.responses.Separate(n.id, other.id)
			r.network.Break(n.name(), other.name(), simnet.Firewall)
		default:
			r.journal.printf("cut %s from %s", n.name(), other.name())
			r.responses.Separate(n.id, other.id)
			r.network.Cut(n.name(), other.name())
		}
		r.sleep(r.between(0, 4*time.Second))
		r.rush()
	}
}

// cutPowerInTurn stops all nodes, with enough time between them for the ISRs to shrink.
func (r *run) cutPowerInTurn() {
	for _, i := range r.random.Perm(len(r.nodes)) {
		r.journal.printf("cut the power of %s", r.nodes[i].name())
		r.cutPower(r.nodes[i])
		r.sleep(r.between(0, 8*time.Second))
		r.rush()
	}
}

// heal starts nodes, and repairs their disks and the network among them and the clients.
func (r *run) heal(nodes []*node) {
	r.journal.printf("heal %v", names(nodes))
	for _, n := range nodes {
		r.network.Repair(n.name(), append(names(nodes), clientHost)...)
		n.disk.repair()
		if n.process == nil {
			r.start(n)
		}
	}
}

func names(nodes []*node) (all []string) {
	for _, n := range nodes {
		all = append(all, n.name())
	}
	return all
}
