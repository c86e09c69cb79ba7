package node_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/internal/meta"
	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/waittest"
)

// TestLinearizable checks histories of concurrent calls under faults. A seed fixes the kinds of faults and calls, but
// not raft's timers or the order of goroutines.
func TestLinearizable(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.RangeShort(t, 3, 1) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			var h history
			synctest.Test(t, func(t *testing.T) { h.record(t, seed) })
			operations, completed := h.operations()
			t.Logf("%d operations, %d of them completed", len(operations), completed)
			if completed < 20 {
				t.Errorf("only %d operations have completed", completed)
			}
			if !porcupine.CheckOperations(model, operations) {
				for _, c := range h.calls {
					t.Logf("%+v", c)
				}
				t.Error("the history is not linearizable")
			}
		})
	}
}

const keys = 3

func keyPath(key int) string { return fmt.Sprint("/key", key) }

type cell struct {
	value   int64
	version int32
}

// call is a Sync with a Get, or a Multi that sets one or two keys.
type call struct {
	node       int32
	start, end int64 // by the history's clock
	read       bool
	keys       []int
	expected   int32 // the version that the first key must have, or meta.AnyVersion
	value      int64 // to write
	got        cell  // what was read
	err        error
}

func (c call) completed() bool { return c.err == nil || errors.Is(c.err, meta.ErrBadVersion) }

var model = porcupine.Model{
	Init: func() any { return [keys]cell{} },
	Step: func(state, input, _ any) (bool, any) {
		cells, c := state.([keys]cell), input.(call)
		first := cells[c.keys[0]]
		if c.read {
			return c.got == first, cells
		}
		matches := c.expected == meta.AnyVersion || c.expected == first.version
		if errors.Is(c.err, meta.ErrBadVersion) {
			return !matches, cells
		}
		for _, key := range c.keys {
			cells[key] = cell{c.value, cells[key].version + 1}
		}
		return matches, cells
	},
}

type history struct {
	clock atomic.Int64 // the fake time stands still during many calls, so it cannot order them
	mu    sync.Mutex
	calls []call
	// Each write leaves a receipt. That shows which of the failed ones were made, and keeps the search short.
	receipts []string
}

func receipt(value int64) string { return fmt.Sprint(value, "-") }

func (h *history) wasMade(c call) bool {
	return !c.read && slices.ContainsFunc(h.receipts, func(name string) bool { return strings.HasPrefix(name, receipt(c.value)) })
}

// operations returns the history for porcupine. A write that failed and was made all the same has until its node next
// completes a call, as Multi promises.
func (h *history) operations() (operations []porcupine.Operation, completed int) {
	for _, c := range h.calls {
		end := c.end
		switch {
		case c.completed():
			completed++
		case !h.wasMade(c):
			continue
		default:
			end = math.MaxInt64
			for _, later := range h.calls {
				if later.node == c.node && later.start > c.end && later.completed() {
					end = min(end, later.end)
				}
			}
		}
		operations = append(operations, porcupine.Operation{Input: c, Call: c.start, Return: end})
	}
	return operations, completed
}

func (h *history) record(t *testing.T, seed uint64) {
	c := quorumtest.StartOn(t, quorumtest.NewNetwork(seed), 3, func(c *node.Config) { c.SnapshotThreshold = 32 })
	if seed%3 == 2 {
		c.Add()
	}
	for key := range keys {
		must(t, c.Node(1).Multi(t.Context(), meta.CreateOp(keyPath(key), []byte("0"), meta.Persistent)))
	}
	create(t, c.Node(1), "/receipts")
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	ids := c.IDs()
	for client := range 2 * len(ids) {
		random := rand.New(rand.NewPCG(seed, uint64(client)))
		clients.Go(func() {
			for ctx.Err() == nil {
				h.call(ctx, c.Node(ids[client/2]), random)
				<-time.After(time.Duration(random.IntN(600)) * time.Millisecond)
			}
		})
	}
	random := rand.New(rand.NewPCG(seed, math.MaxUint64))
	for range 10 {
		injectFault(t, c, random)
	}
	stop()
	clients.Wait()
	c.Network.SetFaults(quorumtest.Faults{})
	for _, id := range ids {
		for key := range keys {
			waittest.For(t, func() bool {
				return h.run(t.Context(), c.Node(id), call{read: true, keys: []int{key}}) == nil
			})
		}
	}
	var err error
	h.receipts, err = c.Node(ids[len(ids)-1]).Children(t.Context(), "/receipts")
	must(t, err)
}

// injectFault makes a fault last for up to four seconds.
func injectFault(t *testing.T, c *quorumtest.Cluster, random *rand.Rand) {
	ids := c.IDs()
	victim, other := ids[random.IntN(len(ids))], ids[random.IntN(len(ids))]
	leader := slices.IndexFunc(ids, func(id int32) bool { return c.Node(id).IsLeader() })
	if random.IntN(2) == 0 && leader >= 0 {
		victim = ids[leader]
	}
	faults := quorumtest.Faults{MaxDelay: 10 * time.Millisecond}
	var killed []int32
	switch random.IntN(9) {
	case 0, 1:
		c.Network.Isolate(quorumtest.Address(victim))
	case 2:
		c.Network.Cut(quorumtest.Address(victim), quorumtest.Address(other))
	case 3:
		c.Network.Cut("", quorumtest.Address(victim))
	case 4:
		faults.LoseRequests, faults.LoseResponses = 0.1, 0.1
	case 5:
		faults.MaxDelay = time.Duration(random.IntN(1500)) * time.Millisecond
	case 6:
		killed = []int32{victim}
	case 7:
		killed = ids
	case 8:
		must(t, c.Node(victim).Close())
		killed = []int32{victim}
	}
	c.Network.SetFaults(faults)
	for _, id := range killed {
		c.Kill(id)
	}
	<-time.After(time.Duration(random.IntN(3000)) * time.Millisecond)
	c.Network.Heal()
	for _, id := range killed {
		c.Restart(id)
	}
	<-time.After(time.Duration(random.IntN(1000)) * time.Millisecond)
}

// call makes a random call.
func (h *history) call(ctx context.Context, n *node.Node, random *rand.Rand) {
	c := call{keys: random.Perm(keys)[:1+random.IntN(2)], read: random.IntN(5) < 2, expected: meta.AnyVersion}
	if !c.read && random.IntN(2) == 0 {
		_, c.expected, _ = n.Get(ctx, keyPath(c.keys[0])) // may be stale
	}
	if random.IntN(5) == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(random.IntN(40))*time.Millisecond)
		defer cancel()
	}
	_ = h.run(ctx, n, c) // the history has the error
}

func (h *history) run(ctx context.Context, n *node.Node, c call) error {
	c.node, c.start = n.Self().Node, h.clock.Add(1)
	if !c.read {
		c.value = c.start
		data := strconv.AppendInt(nil, c.value, 10)
		ops := []meta.Op{meta.SequentialOp("/receipts/"+receipt(c.value), nil)}
		for _, key := range c.keys[1:] { // before the op that may fail, so that it must be undone
			ops = append(ops, meta.SetOp(keyPath(key), data, meta.AnyVersion))
		}
		c.err = n.Multi(ctx, append(ops, meta.SetOp(keyPath(c.keys[0]), data, c.expected))...)
	} else if c.err = n.Sync(ctx); c.err == nil {
		var data []byte
		data, c.got.version, c.err = n.Get(ctx, keyPath(c.keys[0]))
		if errors.Is(c.err, meta.ErrNoNode) {
			c.got.version, c.err = -1, nil // the model allows no such read
		}
		c.got.value, _ = strconv.ParseInt(string(data), 10, 64)
	}
	c.end = h.clock.Add(1)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls = append(h.calls, c)
	return c.err
}
