package sharecoord

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/cluster"
)

const (
	// maxRequestWeight limits the partitions plus state batches in one request, which keeps it to about a megabyte.
	maxRequestWeight = 1 << 14
	// leaderCheck is how often a request that has no response yet looks whether its coordinator has moved.
	leaderCheck = 50 * time.Millisecond
)

// remote sends attempts to one other broker, with up to cluster.MaxRequests requests in flight. What arrives while
// they are all in use goes out together.
type remote struct {
	client *Client
	broker int32

	mu      sync.Mutex
	order   []requestKind // of the queues, oldest first
	queues  map[requestKind][]*attempt
	senders int
}

// requestKind is what the attempts in one request have in common.
type requestKind struct {
	group string
	op    sharestate.Op
}

func (r *remote) send(a *attempt) {
	kind := requestKind{a.key.Group, a.request.Op}
	r.mu.Lock()
	if r.queues[kind] == nil {
		r.order = append(r.order, kind)
	}
	r.queues[kind] = append(r.queues[kind], a)
	start := r.senders < cluster.MaxRequests
	if start {
		r.senders++
	}
	r.mu.Unlock()
	if start {
		r.client.spawn(r.run)
	}
}

func (r *remote) run() {
	for attempts := r.take(); attempts != nil; attempts = r.take() {
		r.request(attempts)
	}
}

// take returns the attempts for the next request. After nil, the sender must end.
func (r *remote) take() []*attempt {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.order) == 0 {
		r.senders--
		return nil
	}
	kind := r.order[0]
	r.order = r.order[1:]
	queue, n := r.queues[kind], 0
	for weight := 0; n < len(queue) && weight < maxRequestWeight; n++ {
		weight += 1 + len(queue[n].request.State.Batches)
	}
	if n == len(queue) {
		delete(r.queues, kind)
	} else {
		r.queues[kind], r.order = queue[n:], append(r.order, kind)
	}
	return queue[:n:n]
}

func (r *remote) request(attempts []*attempt) {
	resp, err := r.roundTrip(attempts)
	replies := readResponse(attempts[0].key.Group, resp)
	for _, a := range attempts {
		reply, answered := replies[a.key]
		switch {
		case err != nil:
			reply = unavailable(fmt.Errorf("broker %d: %w", r.broker, err))
		case !answered:
			reply = unavailable(fmt.Errorf("the response of broker %d leaves the partition out", r.broker))
		}
		a.receive(reply)
	}
}

// roundTrip sends one request. It does not wait for a broker that no longer coordinates any of the keys, because that
// is what happens to one that has stopped responding.
func (r *remote) roundTrip(attempts []*attempt) (kmsg.Response, error) {
	if !slices.ContainsFunc(attempts, r.coordinates) {
		return nil, kerr.NotCoordinator
	}
	ctx, cancel := context.WithTimeout(r.client.ctx, cluster.RequestTimeout)
	defer cancel()
	watch := time.AfterFunc(leaderCheck, func() {
		for slices.ContainsFunc(attempts, r.coordinates) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(leaderCheck):
			}
		}
		cancel()
	})
	defer watch.Stop()
	return r.client.peers.Request(ctx, r.broker, buildRequest(attempts))
}

func (r *remote) coordinates(a *attempt) bool {
	leader, err := r.client.local.Runtime.LeaderFor(a.id, r.client.cluster.Snapshot())
	return err == nil && leader == r.broker
}

func unavailable(cause error) sharestate.Reply {
	return sharestate.Reply{Err: kerr.CoordinatorNotAvailable, Reason: cause.Error()}
}
