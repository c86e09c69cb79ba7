package formation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/testkit/seedtest"
)

// simulated is a node that takes one small step at a time: it asks one node, decides, or writes to its disk. Anything
// may happen between two steps, so its answers can be arbitrarily old.
type simulated struct {
	hello
	running           bool
	answers, previous []answer
	pending           *decision
}

type history struct {
	random *rand.Rand
	nodes  []*simulated
	ids    int
	// leaders has the node that leads each quorum. A quorum whose leader is wiped passes to one of its members.
	leaders map[rpc.Quorum]*simulated
}

func (h *history) newID() string {
	h.ids++
	return fmt.Sprint(h.ids)
}

func (h *history) restart(n *simulated) {
	n.running, n.Process, n.Founding, n.answers, n.previous, n.pending = true, h.newID(), false, nil, nil, nil
}

// wipe gives a node a new disk, which may have the data of a single broker.
func (h *history) wipe(n *simulated, withData bool) {
	q := n.Quorum
	n.hello = hello{Address: n.Address, List: n.List, Node: -1}
	if withData {
		n.Cluster, n.Metadata = h.newID(), true
	}
	h.restart(n)
	if h.leaders[q] != n {
		return
	}
	delete(h.leaders, q)
	if i := slices.IndexFunc(h.nodes, func(m *simulated) bool { return m.Quorum == q }); i >= 0 {
		h.leaders[q] = h.nodes[i]
	}
}

func (h *history) step(n *simulated, lossy bool) {
	switch {
	case !n.running || n.inQuorum():
	case n.pending != nil:
		h.act(n, *n.pending)
		n.pending = nil
	case len(n.answers) < len(h.nodes):
		h.askOne(n, lossy)
	default:
		slices.SortFunc(n.answers, func(a, b answer) int { return int(a.asked[0]) - int(b.asked[0]) })
		d := decide(situation{self: n.hello, answers: n.answers, previous: n.previous})
		n.Founding, n.running = d.action == announce || d.action == found, d.action != refuse
		n.answers, n.previous, n.pending = nil, n.answers, &d
	}
}

func (h *history) askOne(n *simulated, lossy bool) {
	left := slices.DeleteFunc(slices.Clone(h.nodes), func(m *simulated) bool {
		return slices.ContainsFunc(n.answers, func(a answer) bool { return a.asked == m.Address })
	})
	other := left[h.random.IntN(len(left))]
	a := answer{asked: other.Address, hello: other.hello}
	if leader := h.leaders[other.Quorum]; leader != nil {
		a.Leader = rpc.Server{Member: leader.Member, Address: leader.Address}
	}
	if !other.running || lossy && h.random.IntN(20) == 0 {
		a = answer{asked: other.Address, err: rpc.ErrNotSent}
	}
	n.answers = append(n.answers, a)
}

func (h *history) act(n *simulated, d decision) {
	switch leader := h.leaders[d.quorum]; {
	case d.action == found:
		d.quorum.Cluster, d.quorum.Founder = n.Cluster, h.newID()
		if d.quorum.Cluster == "" {
			d.quorum.Cluster = h.newID()
		}
		h.leaders[d.quorum] = n
	case d.action != join || leader == nil || !leader.running:
		return
	}
	n.Quorum, n.Cluster, n.Member = d.quorum, d.quorum.Cluster, rpc.Member{Node: 1, Directory: h.newID()}
	n.Metadata, n.Founding = false, false
}

func TestNoHistoryHasTwoQuorums(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 1500, 50) {
		h := &history{random: rand.New(rand.NewPCG(seed, 0)), leaders: map[rpc.Quorum]*simulated{}}
		list := []string{"a", "b", "c", "d"}[:3+seed%2]
		for _, address := range list {
			n := &simulated{hello: hello{Address: address, List: list, Node: -1}}
			h.restart(n)
			h.nodes = append(h.nodes, n)
		}
		for range 40 {
			n := h.nodes[h.random.IntN(len(list))]
			switch fault := h.random.IntN(16); fault {
			case 0:
				n.running = false
			case 1, 2:
				h.restart(n)
			case 3, 4, 5:
				h.wipe(n, fault == 3)
			default: // long runs of one node make the answers of the others old
				for range 1 + h.random.IntN(14) {
					if h.step(n, true); len(h.leaders) > 1 {
						t.Fatalf("seed %d: two quorums: %v", seed, h.leaders)
					}
				}
			}
		}
		h.checkConverges(t, seed)
	}
}

// checkConverges follows the advice of the messages, which is to keep the data of one cluster only.
func (h *history) checkConverges(t *testing.T, seed uint64) {
	kept := len(h.leaders) > 0
	for _, n := range h.nodes {
		if n.Metadata && kept {
			h.wipe(n, false)
		}
		kept = kept || n.Metadata
		h.restart(n)
	}
	for range 10 * len(h.nodes) {
		for _, n := range h.nodes {
			h.step(n, false)
		}
	}
	for _, n := range h.nodes {
		if !n.inQuorum() || n.Quorum != h.nodes[0].Quorum {
			t.Fatalf("seed %d: %s is in quorum %v, and a in %v", seed, n.Address, n.Quorum, h.nodes[0].Quorum)
		}
	}
}
