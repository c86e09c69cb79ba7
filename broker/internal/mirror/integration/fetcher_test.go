package integration_test

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

func askUntilAnswered[Out, In any](t testing.TB, controller *brokertest.Broker, question string, in In) (out Out) {
	t.Helper()
	caller := brokertest.Part[*relay.Registry](controller).NewCaller(api.Principal{}, netip.AddrPort{})
	var err error
	waittest.For(t, func() bool {
		out, err = relay.Ask(t.Context(), caller, controller.NodeID(), relay.Question[In, Out](question), in)
		return !kerr.IsRetriable(err)
	})
	brokertest.Must(t, err)
	return out
}

func createLink(t testing.TB, controller *brokertest.Broker, servers ...string) {
	askUntilAnswered[mirrorapi.Plan](t, controller, mirrorapi.Create,
		mirrorapi.LinkRequest{Link: "old", Source: &mirrorapi.Source{Servers: servers}, Topics: new("t"), IgnoreSpace: true})
}

// awaitEnd waits until partition t-0 of a broker has committed an offset.
func awaitEnd(t testing.TB, b *brokertest.Broker, end int64) *log.Log {
	t.Helper()
	waittest.For(t, func() bool {
		p := b.Partition("t", 0)
		return p != nil && p.Log != nil && p.Log.HighWatermark() >= end
	})
	return b.Partition("t", 0).Log
}

func awaitPromotion(t testing.TB, b *brokertest.Broker) {
	t.Helper()
	waittest.Until(t, func() error { return waittest.Equal(b.Topic("t").Config().Mirror, "") })
}

func wantCodes(t testing.TB, want int16, codes ...int16) {
	t.Helper()
	if slices.ContainsFunc(codes, func(code int16) bool { return code != want }) {
		t.Fatalf("got the codes %v, want %d", codes, want)
	}
}

func transactional(b *brokertest.Broker) *kafkatest.TxnClient {
	c := b.Dial()
	c.FindTxnCoordinator("app")
	return c.InitTxn("app", false)
}

func TestReadOnlyUntilFailover(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		settings := []string{"transaction.state.log.num.partitions", "1", "offsets.topic.num.partitions", "1",
			"gregor.metrics.listener", "127.0.0.1:0"}
		source, b := brokertest.Start(t, t.TempDir(), settings...), brokertest.Start(t, t.TempDir(), settings...)
		theirs, ours := transactional(source), transactional(b)
		if theirs.Producer != ours.Producer {
			t.Fatalf("the producers %v and %v do not collide", theirs.Producer, ours.Producer)
		}
		theirs.CreateTopic("t", 1, "message.timestamp.type", "LogAppendTime")
		wantCodes(t, 0, theirs.AddPartitions("t", 0), theirs.Write(9, "t", 0, "open"))
		createLink(t, b, theirs.Conn.RemoteAddr().String())
		l := awaitEnd(t, b, 1)

		refused := ours.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", 1)))
		if wantCodes(t, kerr.NotLeaderForPartition.Code, refused.ErrorCode); !strings.Contains(*refused.ErrorMessage, "link old") {
			t.Error(*refused.ErrorMessage)
		}
		deleted := kafkatest.Do[*kmsg.DeleteRecordsResponse](ours.Client, 2, kafkatest.DeleteRecordsRequest("t", 0, 1))
		wantCodes(t, kerr.PolicyViolation.Code, deleted.Topics[0].Partitions[0].ErrorCode)
		// The next transaction can begin only when the marker of the first has been acknowledged.
		wantCodes(t, 0, ours.AddPartitions("t", 0), ours.End(true), ours.AddPartitions("t", 0))
		if l.EndOffset() != 1 || l.LastStable() != 0 {
			t.Fatal("a local marker has ended the source's transaction")
		}
		if page := b.Scrape(); !strings.Contains(page, `gregor_mirror_lag_records{link="old",topic="t"} 0`) {
			t.Error(page)
		}
		ours.CreateTopic("due", 1)
		wantCodes(t, 0, ours.SetTopicConfig("t", "gregor.deliver.to", "due"))
		engine := brokertest.Part[*delivery.Engine](b)
		if stats := engine.Stats(); len(stats) > 0 {
			t.Fatalf("a mirror delivers: %+v", stats)
		}

		source.Kill()
		askUntilAnswered[mirrorapi.Result](t, b, mirrorapi.Failover, mirrorapi.StopRequest{})
		waittest.For(t, func() bool { return len(engine.Stats()) > 0 })
		wantCodes(t, 0, ours.Write(9, "t", 0, "local"), ours.End(true))
		waittest.Until(t, func() error { return waittest.Equal(l.LastStable(), 5) })
		if got := ours.CommittedValues("t", 0); len(got) != 1 || !strings.Contains(got[0], "local") {
			t.Fatalf("read %q", got)
		}
	})
}

// batches returns those with the offsets from start to end, without their epochs and the records below start.
func batches(t testing.TB, l *log.Log, start, end int64) (all []byte) {
	for start < end {
		slice, err := l.Fetch(log.FetchRequest{Offset: start, Limit: log.ToLogEnd, MinOne: true})
		b, readErr := slice.Detach()
		b, _, cutErr := batch.CutBelow(b, start)
		e, entryErr := batch.ReadEntry(b)
		if brokertest.Must(t, err, readErr, cutErr, entryErr); e.Magic == 2 {
			batch.Stamp(b, e.BaseOffset, 0)
		}
		all, start = append(all, b...), e.LastOffset+1
	}
	return all
}

// withoutLeader kills the leader of t-0, and brings it back after meanwhile.
func withoutLeader(q *brokertest.Cluster, meanwhile func()) {
	q.T.Helper()
	leader := q.WaitForISR("t", 0, 0, 1, 2)
	id := leader.NodeID()
	leader.Kill()
	meanwhile()
	q.Start(id)
}

func TestLeadersFailOnBothSides(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, target := brokertest.StartCluster(t, 3), brokertest.StartCluster(t, 3)
		source.CreateTopic("t", []int32{0, 1, 2})
		var end int64
		produce := func(q *brokertest.Cluster, producerID int64) {
			record := kafkatest.NewRecord("k", fmt.Sprint(end), kafkatest.NowMillis())
			records := kafkatest.ProducerBatch(t, batch.Gzip, producerID, 0, 0, record, record)
			waittest.For(t, func() bool {
				r := q.Leader("t", 0).Dial().Produce("t", 0, records)
				end = r.BaseOffset + 2
				return r.ErrorCode == 0
			})
		}
		write := func() { produce(source, end); produce(source, end) }
		write()
		const start = 3 // inside the second batch
		kafkatest.Do[*kmsg.DeleteRecordsResponse](source.Leader("t", 0).Dial(), 2, kafkatest.DeleteRecordsRequest("t", 0, start))
		createLink(t, target.Controller(), source.Addrs[0])
		awaitEnd(t, target.Leader("t", 0), end)
		for _, q := range []*brokertest.Cluster{source, target, target} {
			write()
			withoutLeader(q, func() {
				write()
				awaitEnd(t, target.Leader("t", 0), end)
			})
		}

		fork := end
		target.WaitForISR("t", 0, 0, 1, 2)
		askUntilAnswered[mirrorapi.Result](t, target.Controller(), mirrorapi.Failover, mirrorapi.StopRequest{})
		withoutLeader(target, func() { awaitPromotion(t, target.Leader("t", 0)) })
		if produce(target, 2); end != fork+2 { // the source's second batch has the same producer and sequences
			t.Fatalf("the fork is %d, and the first local batch ends at %d", fork, end)
		}
		want := batches(t, source.Leader("t", 0).Partition("t", 0).Log, start, fork)
		for _, b := range target.Running() {
			if l := awaitEnd(t, b, end); !bytes.Equal(batches(t, l, start, fork), want) || len(l.Producers()) != 1 {
				t.Errorf("broker %d has other records, or knows the source's producers: %+v", b.NodeID(), l.Producers())
			}
		}
		status := askUntilAnswered[mirrorapi.Report](t, target.Controller(), mirrorapi.Status, mirrorapi.StatusRequest{Partitions: true})
		if got := status.Links[0].Topics[0].Partitions[0].Fork; got != fork {
			t.Errorf("the stored fork is %d, want %d", got, fork)
		}
	})
}
