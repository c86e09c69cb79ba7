package formation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/broker/internal/quorum/rpc"
)

const (
	helloTimeout = 3 * time.Second
	// stragglerTimeout is how long the other nodes have to answer once a leader has, so that a machine that is switched
	// off does not delay every start.
	stragglerTimeout = 100 * time.Millisecond
)

// hello is what a node says about itself. It is sent as JSON between releases, so the field names never change.
type hello struct {
	Process string // random, and new at every start
	Address string
	List    []string
	// Listener is its inter-broker listener, and LeaderListener that of Leader.
	Listener, LeaderListener string

	Node       int32  // -1 if it has no id yet
	Cluster    string // the cluster id in its directories, if any
	Partitions bool   // its log directories have some
	Metadata   bool   // it has embedded metadata of a cluster, which has not been moved
	Topics     int    // in that metadata
	Users      bool   // its embedded metadata has users, if nothing else
	MovedTo    string // where its metadata has been moved
	Ended      int64  // the last generation of the quorum from which that metadata was once exported

	// Founding announces that it is about to found a cluster.
	Founding bool

	// Quorum and Member are zero unless it has a usable quorum directory.
	Quorum  rpc.Quorum
	Member  rpc.Member
	Servers []rpc.Server
	Running bool       // raft has been started
	Leader  rpc.Server // zero if it knows none
	Copied  bool       // the directory is a copy, and the node has not caught up since
	// Unproven says that it runs only because all voters have answered, and has not caught up since.
	Unproven bool
	// History has leaderships only if it leads.
	History rpc.History
	// Diverged is why it follows no leader, if it has committed entries that a leader lacked.
	Diverged string
}

func (h *hello) inQuorum() bool { return h.Quorum != rpc.Quorum{} }
func (h *hello) leads() bool    { return h.inQuorum() && h.Leader.Member == h.Member }

// answer is the outcome of asking the node at one address. The hello is zero if there is an error.
type answer struct {
	hello
	asked string
	err   error
}

// greeting is the body of a Hello request, which may also be empty.
type greeting struct {
	// Fellow is the sender's address, if its quorum has a member at the receiver's.
	Fellow string
	Sender location `json:",omitzero"`
}

// ask sends Hello to one address.
func ask(ctx context.Context, network rpc.Network, address string, g greeting) answer {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	body, err := json.Marshal(g)
	if err == nil {
		body, err = network.Call(ctx, address, rpc.Message{Kind: rpc.Hello, Body: body})
	}
	var h hello
	if err == nil {
		h, err = decodeHello(body)
	}
	return answer{hello: h, asked: address, err: err}
}

func decodeHello(body []byte) (h hello, err error) {
	if err := json.Unmarshal(body, &h); err != nil {
		return hello{}, fmt.Errorf("the response to Hello is malformed: %w", err)
	}
	if h.Process == "" {
		return hello{}, errors.New("the response to Hello names no process")
	}
	return h, nil
}

// askAll asks the addresses at the same time, and returns their answers in order.
func askAll(ctx context.Context, network rpc.Network, self hello, addresses []string) []answer {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	hurry := time.AfterFunc(helloTimeout, cancel)
	defer hurry.Stop()
	answers := make([]answer, len(addresses))
	var calls sync.WaitGroup
	for i, address := range addresses {
		g := greeting{Sender: self.location()}
		// An empty node at an old address must not be led to the copy of its cluster.
		if !self.listsOnlyNewAddresses() && slices.ContainsFunc(self.Servers, func(s rpc.Server) bool { return s.Address == address }) {
			g.Fellow = self.Address
		}
		calls.Go(func() {
			if answers[i] = ask(ctx, network, address, g); answers[i].leads() {
				hurry.Reset(stragglerTimeout)
			}
		})
	}
	calls.Wait()
	return answers
}

func filter(answers []answer, keep func(answer) bool) []answer {
	return slices.DeleteFunc(slices.Clone(answers), func(a answer) bool { return !keep(a) })
}

// addresses returns a list for a message.
func addresses(answers []answer) string {
	var list []string
	for _, a := range answers {
		list = append(list, a.asked)
	}
	return strings.Join(list, ", ")
}
