package route

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gregor/broker/internal/quorum/rpc"
)

// unknownSuffix ends a name that never resolves, so releases that do not know these addresses reach nobody there.
const unknownSuffix = ".unknown.invalid:0"

// Unknown returns the address that is recorded for a node which has left its own and has not reported a new one. Raft
// requires a distinct address for every member.
func Unknown(node int32) string { return fmt.Sprint("node", node, unknownSuffix) }

// IsUnknown reports whether an address comes from Unknown.
func IsUnknown(address string) bool { return strings.HasSuffix(address, unknownSuffix) }

// Fence is an rpc.Network that keeps the copy of a cluster from calling the original. An address that it excludes
// behaves like one at which nothing listens.
type Fence struct {
	network rpc.Network
	listed  []string
	closed  atomic.Bool
	left    atomic.Pointer[leftBehind]
}

type leftBehind struct {
	addresses []string
	until     time.Time
}

// NewFence returns an open fence around the listed addresses.
func NewFence(network rpc.Network, listed []string) *Fence {
	return &Fence{network: network, listed: listed}
}

// Close allows calls only to the listed addresses.
func (f *Fence) Close() { f.closed.Store(true) }

// Open undoes Close. The former addresses stay excluded for a while, because raft may still be repeating calls that it
// began with an earlier configuration.
func (f *Fence) Open(former []string) {
	f.left.Store(&leftBehind{former, time.Now().Add(detourLifetime)})
	f.closed.Store(false)
}

func (f *Fence) isFormer(address string) bool {
	left := f.left.Load()
	return left != nil && slices.Contains(left.addresses, address) && time.Now().Before(left.until)
}

// Closed reports whether only the listed addresses may be called.
func (f *Fence) Closed() bool { return f.closed.Load() }

// Call implements rpc.Network.
func (f *Fence) Call(ctx context.Context, address string, m rpc.Message) ([]byte, error) {
	switch {
	case IsUnknown(address):
		return nil, excluded("the node has not reported its new address; start it with the current --cluster")
	case (f.Closed() || f.isFormer(address)) && !slices.Contains(f.listed, address):
		return nil, excluded(address + " is not in --cluster, and may belong to the cluster that this node was copied " +
			"from; if it is a node of this cluster, list it")
	}
	return f.network.Call(ctx, address, m)
}

type excluded string

func (e excluded) Error() string        { return string(e) }
func (e excluded) Is(target error) bool { return target == rpc.ErrNotSent || target == rpc.ErrRefused }
