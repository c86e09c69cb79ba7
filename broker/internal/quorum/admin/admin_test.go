package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/quorum/roster"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
	"gregor/wire"
)

type fakeRoster struct {
	status    roster.Status
	removeErr error
	removed   []int32
}

func (f *fakeRoster) Describe(context.Context) (roster.Status, error) { return f.status, nil }

func (f *fakeRoster) Remove(_ context.Context, id int32) error {
	f.removed = append(f.removed, id)
	return f.removeErr
}

// newHandlers has the leader 1, which is the only registered broker, the voter 2 and the observer 3. It is 100 s after
// the epoch.
func newHandlers() (*Handlers, *fakeRoster) {
	server := func(id int32, address string, voter bool) rpc.Server {
		return rpc.Server{Member: rpc.Member{Node: id, Directory: "AQAAAAAAAAAAAAAAAAAAAA"}, Address: address, Voter: voter}
	}
	f := &fakeRoster{status: roster.Status{Leader: 1, Term: 7, CommitIndex: 40, Members: []roster.MemberStatus{
		{Server: server(1, "a:9092", true), MatchIndex: 41},
		{Server: server(2, "[::1]:9093", true), MatchIndex: 40, Silence: time.Second, Lag: 2 * time.Second},
		{Server: server(3, "c:9094", false), Silence: -1, Lag: -1},
	}}}
	h := &Handlers{
		Roster: f, Cluster: &cluster.Cache{}, Listener: "INTERNAL", Logger: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return time.Unix(100, 0) },
	}
	h.Cluster.Set(&cluster.Snapshot{Brokers: []cluster.Broker{{ID: 1}}})
	return h, f
}

// allowOnly permits one operation on the cluster.
type allowOnly kmsg.ACLOperation

func (a allowOnly) Authorize(_ api.Request, op kmsg.ACLOperation, on api.Resource) bool {
	return op == kmsg.ACLOperation(a) && on == api.Cluster()
}
func (allowOnly) Permits(api.Request, kmsg.ACLOperation, api.Resource) bool             { return false }
func (allowOnly) PermitsSome(api.Request, kmsg.ACLOperation, kmsg.ACLResourceType) bool { return false }

func sender(may kmsg.ACLOperation) api.Request {
	router := api.NewRouter(nil)
	router.SetAuthorizer(allowOnly(may))
	return router.Identify(&wire.Request{})
}

func describe(h *Handlers, may kmsg.ACLOperation, topic string, partitions ...int32) *kmsg.DescribeQuorumResponse {
	t := kmsg.DescribeQuorumRequestTopic{Topic: topic}
	for _, p := range partitions {
		t.Partitions = append(t.Partitions, kmsg.DescribeQuorumRequestTopicPartition{Partition: p})
	}
	r := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{t}}
	return h.handleDescribeQuorum(context.Background(), sender(may), r).(*kmsg.DescribeQuorumResponse)
}

func state(id int32, end, fetched, caughtUp int64) replicaState {
	return replicaState{
		ReplicaID: id, ReplicaDirectoryID: [16]byte{1},
		LogEndOffset: end, LastFetchTimestamp: fetched, LastCaughtUpTimestamp: caughtUp,
	}
}

func TestDescribeQuorum(t *testing.T) {
	h, _ := newHandlers()
	resp := describe(h, api.Describe, metadataTopic, 0)
	want := partition{
		ErrorMessage: new(""), LeaderID: 1, LeaderEpoch: 7, HighWatermark: 40,
		CurrentVoters: []replicaState{state(1, 41, 100_000, 100_000), state(2, 40, 99_000, 98_000)},
		Observers:     []replicaState{state(3, -1, -1, -1)},
	}
	if got := resp.Topics[0].Partitions[0]; !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if l := resp.Nodes[1].Listeners[0]; len(resp.Nodes) != 3 || l.Name != "INTERNAL" || l.Host != "::1" || l.Port != 9093 {
		t.Errorf("the nodes are %+v", resp.Nodes)
	}
}

func TestDescribeQuorumWithoutALeader(t *testing.T) {
	h, f := newHandlers()
	f.status.Leader = -1
	p := describe(h, api.Describe, metadataTopic, 0).Topics[0].Partitions[0]
	if p.ErrorCode != kerr.NotLeaderForPartition.Code || p.LeaderID != -1 ||
		!strings.Contains(*p.ErrorMessage, "2 of its voters (a:9092, [::1]:9093)") ||
		!reflect.DeepEqual(p.CurrentVoters, []replicaState{state(1, -1, -1, -1), state(2, -1, -1, -1)}) {
		t.Errorf("got %+v: %s", p, *p.ErrorMessage)
	}
}

// Kafka 4.4 was seen to reject the same partitions.
func TestDescribeQuorumRejects(t *testing.T) {
	h, _ := newHandlers()
	if resp := describe(h, api.Read, metadataTopic, 0); resp.ErrorCode != kerr.ClusterAuthorizationFailed.Code ||
		resp.Topics != nil || resp.Nodes != nil {
		t.Errorf("without DESCRIBE: %+v", resp)
	}
	for _, c := range []struct {
		topic      string
		partitions []int32
	}{{"orders", []int32{0}}, {metadataTopic, []int32{1}}, {metadataTopic, []int32{0, 1}}, {metadataTopic, nil}} {
		resp := describe(h, api.Describe, c.topic, c.partitions...)
		var unknown []int32
		for _, p := range resp.Topics[0].Partitions {
			if p.ErrorCode == kerr.UnknownTopicOrPartition.Code {
				unknown = append(unknown, p.Partition)
			}
		}
		if resp.ErrorCode != 0 || !reflect.DeepEqual(unknown, c.partitions) {
			t.Errorf("%v: got %+v", c, resp)
		}
	}
}

func TestUnregisterBroker(t *testing.T) {
	for name, c := range map[string]struct {
		may        kmsg.ACLOperation
		id, leader int32
		removeErr  error
		want       *kerr.Error
		text       string
		calls      int
	}{
		"removed":   {api.Alter, 2, 1, nil, nil, "", 1},
		"denied":    {api.Describe, 2, 1, nil, kerr.ClusterAuthorizationFailed, "needs ALTER", 0},
		"running":   {api.Alter, 1, 1, nil, kerr.InvalidRequest, "gregor cluster drain 1, then stop it", 0},
		"no leader": {api.Alter, 1, -1, nil, kerr.RequestTimedOut, "has no leader", 0},
		"unknown":   {api.Alter, 7, 1, roster.ErrNoMember, kerr.BrokerIDNotRegistered, "ID 7 is not", 1},
		"rejected":  {api.Alter, 2, 1, fmt.Errorf("%w: why", rpc.ErrRejected), kerr.InvalidRequest, "why", 1},
		"timed out": {api.Alter, 2, 1, fmt.Errorf("why: %w", context.DeadlineExceeded), kerr.RequestTimedOut, "why", 1},
	} {
		h, f := newHandlers()
		f.status.Leader, f.removeErr = c.leader, c.removeErr
		r := &kmsg.UnregisterBrokerRequest{BrokerID: c.id}
		resp := h.handleUnregisterBroker(t.Context(), sender(c.may), r).(*kmsg.UnregisterBrokerResponse)
		if got := kerr.TypedErrorForCode(resp.ErrorCode); got != c.want || len(f.removed) != c.calls ||
			got != nil && !strings.Contains(*resp.ErrorMessage, c.text) {
			t.Errorf("%s: got %v after %d calls of Remove", name, got, len(f.removed))
		}
	}
}

func TestOneOfTwoNodesIsRemovedWhileItRuns(t *testing.T) {
	h, f := newHandlers()
	f.status.Members = f.status.Members[:2]
	if err := h.remove(t.Context(), 1); err != nil || len(f.removed) != 1 {
		t.Errorf("got %v after %d calls of Remove", err, len(f.removed))
	}
}

func TestNodeThatStopsDuringARemovalAsksForARetry(t *testing.T) {
	h, f := newHandlers()
	for _, f.removeErr = range []error{context.Canceled, meta.ErrClosed} {
		if err := h.remove(t.Context(), 2); !errors.Is(err, kerr.RequestTimedOut) {
			t.Errorf("got %v, want REQUEST_TIMED_OUT", err)
		}
	}
}
