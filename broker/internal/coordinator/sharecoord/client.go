package sharecoord

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/cluster"
)

// retryFor is how long a call is retried before it fails with COORDINATOR_NOT_AVAILABLE. It outlasts a usual failover,
// and ends before the 30 seconds after which Kafka's clients give up on a request.
const retryFor = 20 * time.Second

// Client reaches the share coordinator of any share-partition. It is safe for concurrent use.
//
// Its errors are UNKNOWN_TOPIC_OR_PARTITION, FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, INVALID_REQUEST for a
// share-partition that is not initialized or for invalid arguments, CLUSTER_AUTHORIZATION_FAILED from another broker,
// and COORDINATOR_NOT_AVAILABLE.
type Client struct {
	local    *Coordinator
	cluster  *cluster.Cache
	peers    cluster.Client
	retryFor time.Duration

	ctx     context.Context
	cancel  context.CancelFunc // called with mu held
	running sync.WaitGroup

	mu      sync.Mutex
	lanes   map[sharestate.Key]*lane // of the keys with calls outstanding
	remotes map[int32]*remote
}

// NewClient returns a client that calls local, or other brokers through peers.
func NewClient(local *Coordinator, live *cluster.Cache, peers cluster.Client) *Client {
	c := &Client{local: local, cluster: live, peers: peers, retryFor: retryFor}
	c.lanes, c.remotes = make(map[sharestate.Key]*lane), make(map[int32]*remote)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Stop fails the outstanding calls and waits for their callbacks. Later calls fail too.
func (c *Client) Stop() {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.running.Wait()
}

// EnsureTopic creates __share_group_state if it is missing. The other methods do so too.
func (c *Client) EnsureTopic(ctx context.Context) error { return c.local.EnsureTopic(ctx) }

// Write applies a change, whose batches must not be modified until done is called.
//
// Write does not block, and may be called under any lock. done is called once, on another goroutine, with no lock held.
// It may call the client, but later calls for the same key wait until it returns.
func (c *Client) Write(key sharestate.Key, change sharestate.State, done func(*kerr.Error)) {
	request := sharestate.Request{Op: sharestate.OpWrite, State: change}
	c.start(c.ctx, key, request, func(r sharestate.Reply) { done(r.Err) })
}

// Read returns the state for the leader of the partition, and fences earlier leaders. As in Kafka's response, its
// delivery complete count is always Unset: the batches tell it. done is called as that of Write is.
func (c *Client) Read(key sharestate.Key, leaderEpoch int32, done func(sharestate.State, *kerr.Error)) {
	request := sharestate.Request{Op: sharestate.OpRead, State: sharestate.State{LeaderEpoch: leaderEpoch}}
	c.start(c.ctx, key, request, func(r sharestate.Reply) {
		r.State.LeaderEpoch, r.State.DeliveryCompleteCount = leaderEpoch, sharestate.Unset
		done(r.State, r.Err)
	})
}

// Initialization is where a share-partition is to start.
type Initialization struct {
	Key sharestate.Key
	// StateEpoch must be higher than that of an existing state to replace it. An equal one succeeds without effect.
	StateEpoch int32
	// StartOffset may be sharestate.Unset, which leaves the choice to the leader of the partition.
	StartOffset int64
}

// Initialize creates or replaces states, and returns the error of each. It blocks until all are done or ctx ends.
func (c *Client) Initialize(ctx context.Context, list []Initialization) []*kerr.Error {
	return errorsOf(c.callAll(ctx, len(list), func(i int) (sharestate.Key, sharestate.Request) {
		state := sharestate.State{StateEpoch: list[i].StateEpoch, StartOffset: list[i].StartOffset}
		return list[i].Key, sharestate.Request{Op: sharestate.OpInitialize, State: state}
	}))
}

// Delete removes states, and returns the error of each. It blocks like Initialize. A missing state or topic is no
// error.
func (c *Client) Delete(ctx context.Context, keys []sharestate.Key) []*kerr.Error {
	return errorsOf(c.callAll(ctx, len(keys), func(i int) (sharestate.Key, sharestate.Request) {
		return keys[i], sharestate.Request{Op: sharestate.OpDelete}
	}))
}

// Summary is a state without its batches, or an error.
type Summary struct {
	sharestate.State
	Err *kerr.Error
}

// ReadSummary returns the summary of each key, and blocks like Initialize. A share-partition that is not initialized
// has state epoch 0 and an Unset start offset.
func (c *Client) ReadSummary(ctx context.Context, keys []sharestate.Key) []Summary {
	summaries := make([]Summary, len(keys))
	var rest []int
	for i, key := range keys {
		var ok bool
		if summaries[i].State, ok = c.localSummary(ctx, key); !ok {
			rest = append(rest, i)
		}
	}
	replies := c.callAll(ctx, len(rest), func(i int) (sharestate.Key, sharestate.Request) {
		return keys[rest[i]], sharestate.Request{Op: sharestate.OpReadSummary}
	})
	for i, r := range replies {
		summaries[rest[i]] = Summary{r.State, r.Err}
	}
	return summaries
}

// localSummary reads a summary without the goroutine of a lane, because the lag of all share groups is measured every
// few seconds. It reports false if the key is not here, has calls that must come first, or needs an error.
func (c *Client) localSummary(ctx context.Context, key sharestate.Key) (state sharestate.State, ok bool) {
	c.mu.Lock()
	busy := c.lanes[key] != nil
	c.mu.Unlock()
	if busy || ctx.Err() != nil || c.ctx.Err() != nil || !c.local.knows(key) {
		return state, false
	}
	id := key.String()
	p, err := c.local.Find(id)
	if err != nil {
		return state, false
	}
	ok = p.Read(id, func(m *sharestate.Machine) { state = m.Summary() })
	return state, ok && !p.Resigned()
}

// maxConcurrentCalls limits the calls, and so the goroutines, that one callAll has outstanding.
const maxConcurrentCalls = 1024

// callAll makes n calls and waits for their replies.
func (c *Client) callAll(
	ctx context.Context, n int, nth func(int) (sharestate.Key, sharestate.Request),
) []sharestate.Reply {
	type result struct {
		index int
		reply sharestate.Reply
	}
	replies, results := make([]sharestate.Reply, n), make(chan result, min(n, maxConcurrentCalls))
	for i := range replies {
		replies[i].Err = kerr.CoordinatorNotAvailable
	}
	for started, done := 0, 0; done < n && ctx.Err() == nil; done++ {
		for ; started < min(n, done+maxConcurrentCalls); started++ {
			index := started
			key, request := nth(index)
			c.start(ctx, key, request, func(r sharestate.Reply) { results <- result{index, r} })
		}
		select {
		case <-ctx.Done():
		case r := <-results:
			replies[r.index] = r.reply
			if r.reply.Err == kerr.CoordinatorNotAvailable {
				n = started // each further round of calls would wait as long again
			}
		}
	}
	return replies
}

func errorsOf(replies []sharestate.Reply) []*kerr.Error {
	errs := make([]*kerr.Error, len(replies))
	for i := range replies {
		errs[i] = replies[i].Err
	}
	return errs
}

// start queues a call in the lane of its key. It is not retried once ctx has ended.
func (c *Client) start(ctx context.Context, key sharestate.Key, r sharestate.Request, done func(sharestate.Reply)) {
	next := call{ctx: ctx, request: r, deadline: time.Now().Add(c.retryFor), done: done}
	c.mu.Lock()
	l, running := c.lanes[key]
	if !running {
		l = &lane{client: c, key: key, arrived: make(chan struct{}, 1)}
		c.lanes[key] = l
	}
	l.queue = append(l.queue, next)
	c.mu.Unlock()
	if !running {
		c.spawn(l.run)
		return
	}
	select {
	case l.arrived <- struct{}{}:
	default:
	}
}

// spawn runs f on a new goroutine. Stop waits for it, unless it has begun before.
func (c *Client) spawn(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		go f()
		return
	}
	c.running.Go(f)
}

// send passes an attempt to the coordinator of its key, wherever that is.
func (c *Client) send(a *attempt) {
	if err := a.key.Check(); err != nil {
		a.receive(sharestate.Reply{Err: kerr.InvalidRequest, Reason: err.Error()})
		return
	}
	if err := c.ctx.Err(); err != nil {
		a.receive(unavailable(err))
		return
	}
	p, _ := c.local.Find(a.id)
	if p != nil {
		a.submit(p)
		return
	}
	leader, err := c.leaderFor(a.id)
	if err != nil {
		a.receive(unavailable(err))
		return
	}
	if p, _ = c.local.Find(a.id); p != nil { // the topic has just been created
		a.submit(p)
	} else if leader == c.cluster.Snapshot().Self {
		a.receive(sharestate.Reply{Err: kerr.NotCoordinator})
	} else {
		c.remoteFor(leader).send(a)
	}
}

// leaderFor returns the broker that coordinates a key. It creates the topic if that is missing.
func (c *Client) leaderFor(id string) (int32, error) {
	if _, unknown := c.local.PartitionFor(id); unknown != nil {
		ctx, cancel := context.WithTimeout(c.ctx, cluster.RequestTimeout)
		defer cancel()
		if err := c.local.EnsureTopic(ctx); err != nil {
			return 0, err
		}
	}
	return c.local.Runtime.LeaderFor(id, c.cluster.Snapshot())
}

func (c *Client) remoteFor(broker int32) *remote {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.remotes[broker] == nil {
		c.remotes[broker] = &remote{client: c, broker: broker, queues: make(map[requestKind][]*attempt)}
	}
	return c.remotes[broker]
}
