package integration_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func quickShares(more ...string) []string {
	return kafkatest.QuickGroups(append([]string{
		"offsets.topic.num.partitions", "1", "share.coordinator.state.topic.num.partitions", "1",
		"group.share.assignment.interval.ms", "0",
	}, more...)...)
}

// shareClient sends the requests of the share group "g".
type shareClient struct {
	*kafkatest.Client
	broker *brokertest.Broker
	state  *faultyShareState
}

// faultyShareState lets a test fail or hold the calls that change state.
type faultyShareState struct {
	groupcoord.ShareState
	failing atomic.Bool
	failed  atomic.Int32
	gate    atomic.Pointer[chan struct{}] // calls wait until it is closed
}

func (f *faultyShareState) hold() (release func()) {
	gate := make(chan struct{})
	f.gate.Store(&gate)
	return func() { close(gate) }
}

func (f *faultyShareState) intercept(ctx context.Context, n int, call func() []*kerr.Error) []*kerr.Error {
	if gate := f.gate.Load(); gate != nil {
		select {
		case <-*gate:
		case <-ctx.Done():
		}
	}
	if !f.failing.Load() {
		return call()
	}
	f.failed.Add(1)
	errs := make([]*kerr.Error, n)
	for i := range errs {
		errs[i] = kerr.CoordinatorNotAvailable
	}
	return errs
}

func (f *faultyShareState) Initialize(ctx context.Context, list []sharecoord.Initialization) []*kerr.Error {
	return f.intercept(ctx, len(list), func() []*kerr.Error { return f.ShareState.Initialize(ctx, list) })
}

func (f *faultyShareState) Delete(ctx context.Context, keys []sharestate.Key) []*kerr.Error {
	return f.intercept(ctx, len(keys), func() []*kerr.Error { return f.ShareState.Delete(ctx, keys) })
}

// openShares starts a broker on dir, and waits for its group coordinator.
func openShares(t testing.TB, dir string, settings ...string) *shareClient {
	b, state := brokertest.New(t, broker.Config{}, dir, quickShares(settings...)...), new(faultyShareState)
	brokertest.Replace(b, func(real groupcoord.ShareState) groupcoord.ShareState { state.ShareState = real; return state })
	c := &shareClient{b.MustStart().Dial(), b, state}
	c.FindCoordinator("g")
	b.AwaitCoordinators()
	return c
}

// startShares starts a broker with the topic "t", which has two partitions.
func startShares(t testing.TB, settings ...string) *shareClient {
	c := openShares(t, t.TempDir(), settings...)
	c.CreateTopic("t", 2)
	return c
}

func (c *shareClient) want(got, want string) {
	c.T.Helper()
	if got != want {
		c.T.Fatalf("got %q, want %q", got, want)
	}
}

func errorName(code int16) string {
	if code == 0 {
		return "ok"
	}
	return kerr.TypedErrorForCode(code).Message
}

func (c *shareClient) heartbeat(member string, epoch int32, topics ...string) *kmsg.ShareGroupHeartbeatResponse {
	r := &kmsg.ShareGroupHeartbeatRequest{
		GroupID: "g", MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics,
	}
	return kafkatest.Do[*kmsg.ShareGroupHeartbeatResponse](c.Client, 1, r)
}

// join subscribes a member to "t" and waits until it has n partitions. It returns the last response.
func (c *shareClient) join(member string, n int) (resp *kmsg.ShareGroupHeartbeatResponse) {
	c.T.Helper()
	waittest.For(c.T, func() bool {
		resp = c.heartbeat(member, 0, "t")
		a := resp.Assignment
		return a != nil && len(a.TopicPartitions) == 1 && len(a.TopicPartitions[0].Partitions) == n
	})
	return resp
}

func (c *shareClient) leave(member string) {
	c.T.Helper()
	kafkatest.WantCode(c.T, "leave", c.heartbeat(member, -1).ErrorCode, nil)
}

func (c *shareClient) describe() kmsg.ShareGroupDescribeResponseGroup {
	r := &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"g"}}
	return kafkatest.Do[*kmsg.ShareGroupDescribeResponse](c.Client, 1, r).Groups[0]
}

// offsets describes partition 0 and 1 of some topics, or else all that have state, as "topic-partition start/lag".
func (c *shareClient) offsets(topics ...string) string {
	asked := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: "g"}
	for _, name := range topics {
		asked.Topics = append(asked.Topics,
			kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: name, Partitions: []int32{0, 1}})
	}
	r := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{asked}}
	g := kafkatest.Do[*kmsg.DescribeShareGroupOffsetsResponse](c.Client, 1, r).Groups[0]
	if g.ErrorCode != 0 {
		return errorName(g.ErrorCode)
	}
	var parts []string
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				parts = append(parts, errorName(p.ErrorCode))
			} else {
				parts = append(parts, fmt.Sprintf("%s-%d %d/%d", t.Topic, p.Partition, p.StartOffset, p.Lag))
			}
		}
	}
	return strings.Join(parts, ", ")
}

// alterRequest has an offset for each of the first partitions of a topic.
func alterRequest(topic string, offsets ...int64) *kmsg.AlterShareGroupOffsetsRequest {
	t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic}
	for i, offset := range offsets {
		t.Partitions = append(t.Partitions,
			kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: int32(i), StartOffset: offset})
	}
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{t}}
}

func alterResult(r kmsg.Response) string {
	resp := r.(*kmsg.AlterShareGroupOffsetsResponse)
	if resp.ErrorCode != 0 {
		return "group " + errorName(resp.ErrorCode)
	}
	var names []string
	for _, p := range resp.Topics[0].Partitions {
		names = append(names, errorName(p.ErrorCode))
	}
	return strings.Join(names, " ")
}

func (c *shareClient) alter(topic string, offsets ...int64) string {
	return alterResult(kafkatest.Do[*kmsg.AlterShareGroupOffsetsResponse](c.Client, 0, alterRequest(topic, offsets...)))
}

func (c *shareClient) deleteOffsets(topic string) string {
	r := &kmsg.DeleteShareGroupOffsetsRequest{
		GroupID: "g", Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}},
	}
	resp := kafkatest.Do[*kmsg.DeleteShareGroupOffsetsResponse](c.Client, 0, r)
	if resp.ErrorCode != 0 {
		return "group " + errorName(resp.ErrorCode)
	}
	return errorName(resp.Topics[0].ErrorCode)
}

func (c *shareClient) deleteGroup() string {
	r := &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}
	return errorName(kafkatest.Do[*kmsg.DeleteGroupsResponse](c.Client, 2, r).Groups[0].ErrorCode)
}

func (c *shareClient) key() sharestate.Key {
	return sharestate.Key{Group: "g", TopicID: c.broker.Topic("t").ID}
}

// stateEpoch asks the share coordinator about partition 0 of "t". It returns 0 if there is no state.
func (c *shareClient) stateEpoch() int32 {
	return c.state.ReadSummary(c.T.Context(), []sharestate.Key{c.key()})[0].StateEpoch
}

// write appends n records to partition 0 of "t", each in a batch of its own.
func (c *shareClient) write(n int) {
	for range n {
		c.Produce("t", 0, kafkatest.Batch(c.T, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
	}
}

// fetch continues a share session on partition 0 of "t", accepts some offsets, and returns the ranges that it acquires.
func (c *shareClient) fetch(member string, epoch int32, wait bool, accepted ...int64) (ranges string) {
	var p kmsg.ShareFetchRequestTopicPartition
	for _, offset := range accepted {
		p.AcknowledgementBatches = append(p.AcknowledgementBatches,
			kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
				FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{1},
			})
	}
	r := &kmsg.ShareFetchRequest{
		GroupID: new("g"), MemberID: &member, ShareSessionEpoch: epoch,
		MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 100, BatchSize: 100,
		Topics: []kmsg.ShareFetchRequestTopic{
			{TopicID: c.key().TopicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{p}},
		},
	}
	if wait {
		r.MaxWaitMillis = int32(kafkatest.LongWait.Milliseconds())
	}
	for _, t := range kafkatest.Do[*kmsg.ShareFetchResponse](c.Client, 2, r).Topics {
		for _, a := range t.Partitions[0].AcquiredRecords {
			ranges += fmt.Sprintf("[%d %d]", a.FirstOffset, a.LastOffset)
		}
	}
	return ranges
}
