package integration_test

import (
	"context"
	"maps"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// countingPeers counts Fetch requests.
type countingPeers struct {
	cluster.Client
	fetches int
}

func (c *countingPeers) Request(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	if kmsg.Key(req.Key()) == kmsg.Fetch {
		c.fetches++
	}
	return c.Client.Request(ctx, id, req)
}

// Every case is measured on the leader and on a second broker, which has to ask the leader.
func TestMeasure(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		leader, c := brokertest.StartTxns(t, t.TempDir(), "broker.id", "7")
		now := time.UnixMilli(kafkatest.NowMillis())
		c.CreateTopic("a", 1)
		for _, age := range []time.Duration{time.Hour, time.Minute, -time.Minute} {
			r := kafkatest.NewRecord("k", "v", now.Add(-age).UnixMilli())
			c.Produce("a", 0, kafkatest.Batch(t, batch.Gzip, r, r))
		}
		local := leader.Topic("a").Partition(0)

		other := brokertest.Start(t, t.TempDir())
		other.Dial().CreateTopic("a", 1)
		other.AddPeer(leader, 7)
		other.SetLeader("a", 0, 7, 1)
		remote := other.Topic("a").Partition(0)
		remote.Topic.ID = local.Topic.ID
		peers := &countingPeers{Client: brokertest.Part[cluster.Client](other)}

		clock := func() time.Time { return now }
		meter, remoteMeter := lag.NewMeter(nil, clock), lag.NewMeter(peers, clock)
		measure := func(offset int64) map[lag.Position]lag.Lag {
			lags := meter.Measure(t.Context(), []lag.Position{{Partition: local, Offset: offset}})
			maps.Copy(lags, remoteMeter.Measure(t.Context(), []lag.Position{{Partition: remote, Offset: offset}}))
			return lags
		}
		expect := func(name string, offset, records int64, age time.Duration) {
			t.Helper()
			got, want := measure(offset), lag.Lag{Records: records, Age: age, HasAge: true}
			here := got[lag.Position{Partition: local, Offset: offset}]
			there := got[lag.Position{Partition: remote, Offset: offset}]
			if !reflect.DeepEqual(here, want) || !reflect.DeepEqual(there, want) {
				t.Errorf("%s: local %+v, remote %+v, want %+v", name, here, there, want)
			}
		}
		expect("inside a batch", 3, 3, time.Minute)
		expect("timestamp in the future", 4, 2, 0)
		expect("at the end", 6, 0, 0)
		expect("beyond the end", 99, 0, 0)
		expect("at the start", 0, 6, time.Hour)
		fetches := peers.fetches
		expect("unmoved", 0, 6, time.Hour)
		if peers.fetches != fetches {
			t.Error("the batch of an unmoved offset was fetched again")
		}
		kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest("a", 0, 2))
		expect("below the log start", 0, 4, time.Minute)

		txn := c.InitTxn("t", true)
		txn.Write(12, "a", 0, "v")
		expect("open transaction", 6, 0, 0)
		txn.End(true)
		waittest.Until(t, func() error { return waittest.Equal(local.Log.LastStable(), 8) })
		expect("only a marker is left", 7, 0, 0)
		c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", now.UnixMilli()-1000)))
		expect("record after a marker", 7, 1, time.Second)

		expired, cancel := context.WithCancel(t.Context())
		cancel()
		at := lag.Position{Partition: local, Offset: 2}
		if got := meter.Measure(expired, []lag.Position{at})[at]; !reflect.DeepEqual(got, lag.Lag{Records: 7}) {
			t.Errorf("out of time: %+v, want records without an age", got)
		}
		other.SetLeader("a", 0, replica.NoLeader, 2)
		if got := measure(2); len(got) != 1 || !got[at].HasAge {
			t.Errorf("without a remote leader: %+v", got)
		}
	})
}

func TestRecordsWithoutTimestampsHaveNoAge(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		c.CreateWithFormat("old", "message.format.version", "0.9.0")
		c.Produce("old", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
		at := lag.Position{Partition: b.Topic("old").Partition(0)}
		if got := lag.NewMeter(nil, time.Now).Measure(t.Context(), []lag.Position{at})[at]; !reflect.DeepEqual(got, lag.Lag{Records: 1}) {
			t.Errorf("got %+v", got)
		}
	})
}
