package integration_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// storeRecords appends records that the coordinator has not made, and lets it load them.
func storeRecords(b *brokertest.Broker, records ...group.Record) {
	_, err := b.Groups().Shards()[0].AppendRecords(records)
	brokertest.Must(b.T, err)
	reload(b)
}

// recordTypes returns the types of the records from an offset on, negative for tombstones.
func recordTypes(b *brokertest.Broker, from int64) (types []int) {
	_, err := b.Groups().Shards()[0].Replay(func() bool { return false }, func(_ *batch.Header, r *batch.Record) error {
		if t := int(r.Key[1]); r.Offset >= from && r.Value == nil {
			types = append(types, -t)
		} else if r.Offset >= from {
			types = append(types, t)
		}
		return nil
	})
	brokertest.Must(b.T, err)
	return types
}

func wantRecords(b *brokertest.Broker, from int64, want ...int) {
	b.T.Helper()
	if got := recordTypes(b, from); !slices.Equal(got, want) {
		b.T.Errorf("the types of the records are %v, want %v", got, want)
	}
}

// Versions that did not know consumer groups let a classic group take the id of one that Kafka had left.
func TestClassicGroupWinsOverLeftovers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startConsumers(t)
		j, end := classicConsumer(c), offsetsEnd(b)
		key := grouprecord.Key{Type: grouprecord.ConsumerGroupType, Group: "g"}
		storeRecords(b, key.Record(grouprecord.ConsumerGroup{}))
		kafkatest.WantCode(t, "heartbeat", classicHeartbeat(c, j), nil)
		// Kafka fails on a tombstone of a consumer group while the id belongs to a classic group.
		wantRecords(b, end, 3, -2, -6, -4, -3, 2)
		reload(b)
		kafkatest.WantCode(t, "heartbeat after the next load", classicHeartbeat(c, j), nil)
	})
}

// When Kafka replays an offset, it creates a classic group that only a tombstone of type 2 removes. If that group is
// still there at the first record of a share group, the partition fails to load.
func TestShareGroupClearsItsIDForKafka(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startShares(t)
		c.CommitOffset("g", "t", 1)
		c.want(c.deleteGroup(), "ok")
		c.heartbeat("m", 0, "t")
		if got := recordTypes(c.broker, 0); !slices.Equal(got[:4], []int{1, -1, -2, 10}) {
			t.Errorf("the types of the records are %v", got)
		}
	})
}

func TestUnreadableValueIsKept(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startConsumers(t)
		one := newConsumer(c, "one").await(4)
		key := grouprecord.Key{Type: grouprecord.ConsumerMemberType, Group: "g", Name: "future"}
		storeRecords(b, group.Record{Key: key.Encode(), Value: []byte{0, 99}})
		if wantUndisturbed(b, one); !b.Groups().Shards()[0].Foreign() {
			t.Error("the partition would be rewritten")
		}
	})
}

// Kafka loads a partition only if the records of a conversion come in this order.
func TestRecordsOfConversions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startConsumers(t)
		classicConsumer(c)
		end, modern := offsetsEnd(b), newConsumer(c, "modern")
		modern.heartbeat()
		wantRecords(b, end, -2, 5, 3, 7, 6, 8, 5, 3, 7, 7, 6, 8)
		end = offsetsEnd(b)
		modern.leave()
		wantRecords(b, end, -8, -8, -7, -7, -6, -5, -5, -4, -3, 2)
	})
}

func TestConversionsAreLogged(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, c, lines := startLogged(t, nil)
		c.Join(9, kafkatest.JoinRequest("g", ""))
		lines.expect(`"group rebalanced" group=g generation=1`)
		modern := newConsumer(c, "modern")
		modern.heartbeat()
		lines.expect(`"group rebalanced" group=g generation=2 reason="member modern joined" members=2`,
			`"group changed its protocol" group=g protocol=consumer members=1`)
		modern.leave()
		lines.expect(`"group changed its protocol" group=g protocol=classic members=1`)
	})
}

// ownership checks that no partition has two owners, going by the callbacks of the clients.
type ownership struct {
	t      testing.TB
	mu     sync.Mutex
	owners map[int32]*kgo.Client
}

func (o *ownership) options() []kgo.Opt {
	assigned := func(_ context.Context, client *kgo.Client, partitions map[string][]int32) {
		o.mu.Lock()
		defer o.mu.Unlock()
		for _, p := range partitions["work"] {
			if other := o.owners[p]; other != nil && other != client {
				o.t.Errorf("partition %d has two owners", p)
			}
			o.owners[p] = client
		}
	}
	revoked := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		o.mu.Lock()
		defer o.mu.Unlock()
		for _, p := range partitions["work"] {
			delete(o.owners, p)
		}
	}
	return []kgo.Opt{
		kgo.OnPartitionsAssigned(assigned), kgo.OnPartitionsRevoked(revoked), kgo.OnPartitionsLost(revoked),
	}
}

// sharedBy reports whether each of the members owns its share of all partitions.
func (o *ownership) sharedBy(members []*groupMember, partitions int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	count := make(map[*kgo.Client]int)
	for _, client := range o.owners {
		count[client]++
	}
	share := partitions / len(members)
	return !slices.ContainsFunc(members, func(m *groupMember) bool { return count[m.client] != share })
}

func TestLiveMigration(t *testing.T) {
	for _, balancer := range []kgo.GroupBalancer{kgo.RangeBalancer(), kgo.CooperativeStickyBalancer()} {
		brokertest.Subtest(t, balancer.ProtocolName(), func(t testing.TB) {
			migrate(t, balancer)
		})
	}
}

// migrate replaces the two members of a classic group one by one with members of the consumer protocol, and back.
func migrate(t testing.TB, balancer kgo.GroupBalancer) {
	const partitions = 6
	b, c := brokertest.StartGroups(t, t.TempDir(), quickConsumers(
		"group.consumer.min.heartbeat.interval.ms", "10", "group.consumer.heartbeat.interval.ms", "10")...)
	c.CreateTopic("work", partitions)
	y := &tally{seen: map[string]int{}, by: map[*groupMember]int{}}
	owners := &ownership{t: t, owners: make(map[int32]*kgo.Client)}
	var members []*groupMember
	sent := 0
	for _, step := range []struct {
		modern bool
		want   string
	}{
		{false, "classic"}, {false, "classic"},
		{true, "consumer"}, {true, "consumer"},
		{false, "consumer"}, {false, "classic"},
	} {
		options := append(owners.options(), kgo.Balancers(balancer))
		if step.modern {
			options = append(options, kgo.ServerSideBalancer())
		}
		if members = append(members, y.consume(t, b, options...)); len(members) > 2 {
			members[0].stop()
			members = members[1:]
		}
		waittest.For(t, func() bool {
			return owners.sharedBy(members, partitions) && listGroups(c) == "kgo "+step.want+" Stable"
		})
		for p := range int32(partitions) {
			c.Produce("work", p, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", fmt.Sprint(sent), 1)))
			sent++
		}
		waittest.Until(t, func() error { return waittest.Equal(committed(c, "kgo", "work", partitions), int64(sent)) })
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	for i := range sent {
		if n := y.seen[fmt.Sprint(i)]; n != 1 {
			t.Errorf("record %d was consumed %d times", i, n)
		}
	}
}
