package route

import (
	"context"
	"errors"
	"sync"
	"time"

	"gregor/broker/internal/quorum/rpc"
)

// detourLifetime outlasts the time between two greetings of a member that waits for its address to be recorded.
const detourLifetime = 30 * time.Second

// Detours is an rpc.Network that tries a member's new address when the recorded one fails. Only a leader can record an
// address, and the election of that leader may need the vote of the member that has moved.
type Detours struct {
	network rpc.Network

	mu      sync.Mutex
	members map[rpc.Member]*detour
}

type detour struct {
	recorded, actual string
	expires          time.Time
	inUse            bool // actual is tried first, because an address that drops packets takes a call's whole time
}

// NewDetours returns a network without any detours.
func NewDetours(network rpc.Network) *Detours {
	return &Detours{network: network, members: map[rpc.Member]*detour{}}
}

// Note says at which address a server of the configuration runs.
func (d *Detours) Note(server rpc.Server, actual string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if server.Address == actual {
		delete(d.members, server.Member)
		return
	}
	next := &detour{recorded: server.Address, actual: actual, expires: time.Now().Add(detourLifetime)}
	if old := d.members[server.Member]; old != nil && old.recorded == next.recorded && old.actual == actual {
		next.inUse = old.inUse
	}
	d.members[server.Member] = next
}

// AddressOf returns the address at which a server is being called.
func (d *Detours) AddressOf(server rpc.Server) string {
	first, _ := d.addresses(server.Member, server.Address)
	return first
}

// Call implements rpc.Network. It sends a message again only if that has certainly not reached its member.
func (d *Detours) Call(ctx context.Context, address string, m rpc.Message) ([]byte, error) {
	first, second := d.addresses(m.To, address)
	body, err := d.network.Call(ctx, first, m)
	if second == "" || !missedMember(err) {
		return body, err
	}
	d.prefer(m.To, second)
	return d.network.Call(ctx, second, m)
}

func missedMember(err error) bool {
	return errors.Is(err, rpc.ErrNotSent) || errors.Is(err, rpc.ErrOtherMember) || errors.Is(err, rpc.ErrOtherQuorum)
}

// addresses returns where to call a member. The second is empty without a detour.
func (d *Detours) addresses(member rpc.Member, recorded string) (first, second string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch known := d.members[member]; {
	case known == nil || known.recorded != recorded && !IsUnknown(recorded) || time.Now().After(known.expires):
		return recorded, ""
	case known.inUse:
		return known.actual, recorded
	default:
		return recorded, known.actual
	}
}

func (d *Detours) prefer(member rpc.Member, address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if known := d.members[member]; known != nil {
		known.inUse = address == known.actual
	}
}
