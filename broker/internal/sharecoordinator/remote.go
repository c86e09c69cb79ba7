package sharecoordinator

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/cluster"
	"gregor/broker/internal/sharestate"
)

// maxRequestWeight limits the partitions plus state batches in one request, which keeps it to about a megabyte.
const maxRequestWeight = 1 << 14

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
	// All lanes whose coordinator has moved meanwhile would otherwise queue up behind a broker that does not respond.
	wanted := attempts[:0]
	for _, a := range attempts {
		if leader, err := r.client.leaderFor(a.id); err != nil || leader != r.broker {
			a.receive(sharestate.Reply{Err: kerr.NotCoordinator})
		} else {
			wanted = append(wanted, a)
		}
	}
	if len(wanted) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(r.client.ctx, cluster.RequestTimeout)
	defer cancel()
	resp, err := r.client.peers.Request(ctx, r.broker, buildRequest(wanted))
	replies := readResponse(wanted[0].key.Group, resp)
	for _, a := range wanted {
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

func unavailable(cause error) sharestate.Reply {
	return sharestate.Reply{Err: kerr.CoordinatorNotAvailable, Reason: cause.Error()}
}
