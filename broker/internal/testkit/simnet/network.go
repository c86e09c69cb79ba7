package simnet

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// The delay of a packet lies between these.
const (
	minDelay = 100 * time.Microsecond
	maxDelay = time.Millisecond
)

// Network connects hosts.
type Network struct {
	mu         sync.Mutex
	random     *rand.Rand
	names      map[string]netip.Addr
	hosts      map[netip.Addr]*Host // the latest process at each address
	faults     map[link]Fault
	conns      map[*conn]struct{} // the ends that are not closed
	silentDNS  bool
	bufferSize int           // 0 is no limit
	changed    chan struct{} // closed and replaced when a dial or a lookup that waits may go on
}

// link is a direction between two machines.
type link struct{ from, to netip.Addr }

// Fault is a set of defects of one direction between two machines.
type Fault uint8

// The faults. What they hold up arrives when they end, as TCP repeats it.
const (
	// DropAll stops all packets.
	DropAll Fault = 1 << iota
	// DropLarge stops a write of more than 1,400 bytes and all that follows it on its connection, as a wrong MTU does.
	DropLarge
	// Firewall stops the connections that were dialled in this direction. Those of the other direction work.
	Firewall
	// Lossy loses three packets in ten. TCP repeats one after 200 ms, and doubles that with each further loss.
	Lossy
)

const mtu = 1400

// New returns a network without hosts. The seed chooses the delays.
func New(seed uint64) *Network {
	return &Network{
		random:  rand.New(rand.NewPCG(seed, 0)),
		names:   map[string]netip.Addr{},
		hosts:   map[netip.Addr]*Host{},
		faults:  map[link]Fault{},
		conns:   map[*conn]struct{}{},
		changed: make(chan struct{}),
	}
}

// Loopback returns the only machine of a new network. It is localhost, at 127.0.0.1.
func Loopback(seed uint64) *Host {
	n := New(seed)
	n.names["localhost"] = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	return n.Boot("localhost")
}

// Boot starts a process on the machine with this name. An earlier process there counts as killed from now on.
func (n *Network) Boot(name string) (h *Host) {
	n.change(func() {
		ip := n.address(name)
		if earlier := n.hosts[ip]; earlier != nil {
			earlier.end(killed)
		}
		h = &Host{network: n, ip: ip, listeners: map[uint16]*listener{}}
		n.hosts[ip] = h
	})
	return h
}

// Address returns the address of a machine without asking the name server.
func (n *Network) Address(name string) netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.address(name)
}

// address assigns the addresses of a range that is reserved for documentation, in the order of first use.
func (n *Network) address(name string) netip.Addr {
	if _, known := n.names[name]; !known {
		n.names[name] = netip.AddrFrom4([4]byte{192, 0, 2, byte(len(n.names) + 1)})
	}
	return n.names[name]
}

// Cut stops all packets between one machine and the others that are named.
func (n *Network) Cut(name string, others ...string) {
	for _, other := range others {
		n.Break(name, other, DropAll)
		n.Break(other, name, DropAll)
	}
}

// Break adds a fault to the direction from one machine to another.
func (n *Network) Break(from, to string, f Fault) {
	if from != to {
		n.change(func() { n.faults[link{n.address(from), n.address(to)}] |= f })
	}
}

// Repair ends the faults between one machine and the others that are named.
func (n *Network) Repair(name string, others ...string) {
	n.change(func() {
		for _, other := range others {
			delete(n.faults, link{n.address(name), n.address(other)})
			delete(n.faults, link{n.address(other), n.address(name)})
		}
	})
}

// Heal ends the faults between all machines.
func (n *Network) Heal() { n.change(func() { clear(n.faults) }) }

func (n *Network) has(from, to *Host, f Fault) bool { return n.faults[link{from.ip, to.ip}]&f != 0 }

// SilenceDNS makes the name server stop answering, or answer again.
func (n *Network) SilenceDNS(silent bool) { n.change(func() { n.silentDNS = silent }) }

// SetBufferSize limits the bytes that one end of a connection has written and the other has not read. A write beyond
// that waits. 0 is no limit.
func (n *Network) SetBufferSize(size int) { n.change(func() { n.bufferSize = size }) }

// change applies a change, and lets everything that waits look at the network again.
func (n *Network) change(apply func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	apply()
	close(n.changed)
	n.changed = make(chan struct{})
	for c := range n.conns {
		c.wakeReader()
		c.writable.Broadcast()
	}
}

// await waits until ready, which is called with the lock held, returns true.
func (n *Network) await(ctx context.Context, ready func() bool) error {
	for ctx.Err() == nil {
		n.mu.Lock()
		done, changed := ready(), n.changed
		n.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (n *Network) delay() time.Duration {
	return minDelay + time.Duration(n.random.Int64N(int64(maxDelay-minDelay)))
}

// retransmissions returns the time that a write loses on a Lossy link.
func (n *Network) retransmissions(size int) (total time.Duration) {
	for range 1 + size/mtu {
		for timeout := 200 * time.Millisecond; n.random.IntN(10) < 3; timeout *= 2 {
			total += timeout
		}
	}
	return total
}
