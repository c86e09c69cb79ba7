package zookeeper

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/compat/peer"
)

// Kafka's controller does not store the epoch of an unclean election, only that the leader is recovering.
func TestOffsetsAreSkippedOnceAfterAnUncleanElectionOfKafka(t *testing.T) {
	long.Only(t)
	t.Parallel()
	const topic = "alone"
	p := &pair{t: t, zk: peer.ZooKeeper(t), version: "3.9.1"}
	p.kafka = p.startKafka(t.TempDir(), "unclean.leader.election.enable=true")
	two := harness.Start(t, harness.Config{Set: onZooKeeper(p.zk, 2, "min.insync.replicas=1")})
	three := harness.Start(t, harness.Config{Set: onZooKeeper(p.zk, 3, "min.insync.replicas=1")})
	p.gregor = two
	p.createAs(topic, []int32{2, 3})
	write := func(leader int32) (offset int64) {
		p.leadersAt(p.kafka.Addr(), topic, leader)
		client := p.client(p.kafka.Addr())
		defer client.Close()
		poll.For(t, "a write", func(ctx context.Context) error {
			record, err := client.ProduceSync(ctx, &kgo.Record{Topic: topic}).First()
			offset = record.Offset
			return err
		})
		return offset
	}
	replace := func(old, next *harness.Broker) {
		old.Stop(t)
		p.leadersAt(p.kafka.Addr(), topic, -1)
		next.Up(t)
	}
	write(2)
	three.Stop(t)
	lost := write(2)

	replace(two, three)
	first := write(3)
	if first <= lost {
		t.Errorf("after an unclean election the log continues at offset %d, and has lost %d", first, lost)
	}
	replace(three, three)
	last := write(3)
	if last != first+1 {
		t.Errorf("after a clean restart the log continues at offset %d, want %d", last, first+1)
	}
	replace(three, two)
	if next := write(2); next <= last {
		t.Errorf("after a second unclean election the log continues at offset %d, and has lost %d", next, last)
	}

	three.Up(t)
	p.inSync(topic)
}
