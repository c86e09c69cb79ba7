package fetch

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
	"gregor/wire"
)

// electForBoth sets the leader of two partitions with min.insync.replicas=2.
func electForBoth(b *leader, leader, epoch int32, inSync ...int32) {
	state := replica.PartitionUpdate{Partition: controller.Partition{
		Replicas: []int32{0, 1, 2}, ISR: inSync, Leader: leader, LeaderEpoch: epoch, Version: 1000 * epoch,
	}}
	_, err := b.Apply(context.Background(), []replica.Update{{
		Name: "a", ID: [16]byte{'a'}, Config: map[string]string{"min.insync.replicas": "2"}, Lead: true,
		Partitions: map[int32]replica.PartitionUpdate{0: state, 1: state},
	}})
	must(b.t, err)
}

// newUnsureLeader returns the new leader of two partitions. Partition 0 has one record above its high watermark, which
// the last leader may have acknowledged.
func newUnsureLeader(t *testing.T, inSync ...int32) *leader {
	b := newLeader(t)
	beginOutage(b, inSync...)
	return b
}

func beginOutage(b *leader, inSync ...int32) {
	electForBoth(b, 0, 2, 0, 1, 2)
	must(b.t, write(b.partition("a", 0), nil))
	electForBoth(b, 1, 3, 0, 1, 2)
	electForBoth(b, 0, 4, inSync...)
}

// startReader returns a connection that has asked for an offset of partition 0.
func startReader(b *leader, software string) *wire.ConnInfo {
	conn := &wire.ConnInfo{SoftwareName: software}
	NoteOffsetLookup(conn, b.partition("a", 0))
	return conn
}

// readStart fetches the first partitions from offset 0, outside a session, and returns the result for partition 0.
func readStart(b *leader, conn *wire.ConnInfo, partitions int32) kmsg.FetchResponseTopicPartition {
	c := b.newClient(11, consumerID)
	c.conn, c.request.SessionEpoch = conn, -1
	for n := range partitions {
		c.name("a", n, 0)
	}
	return c.send(0).receive().Topics[0].Partitions[0]
}

func TestRunningReaderOutlastsAnUnconfirmedEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLeader(t)
		electForBoth(b, 0, 1, 0, 1, 2)
		readers := map[string]*wire.ConnInfo{
			"started here":           startReader(b, librdkafka),
			"came with its position": {SoftwareName: librdkafka},
		}
		beginOutage(b, 0)
		for range 3 {
			for name, conn := range readers {
				if got := readStart(b, conn, 2); got.ErrorCode != 0 || got.HighWatermark != unknownOffset {
					t.Errorf("the reader that %s got error %d and end %d", name, got.ErrorCode, got.HighWatermark)
				}
				NoteOffsetLookup(conn, b.partition("a", 0)) // as for statistics
			}
			time.Sleep(maxEndWait)
		}
	})
}

func TestReaderIsToldThatTheEndCannotBeConfirmed(t *testing.T) {
	cases := []struct {
		name, software string
		inSync         []int32
		followers      isr.Health
		partitions     int32
		waiting, later error
	}{
		{name: "two partitions", software: librdkafka, inSync: []int32{0}, partitions: 2, later: kerr.NotEnoughReplicas},
		{
			name: "one partition", software: librdkafka, inSync: []int32{0}, partitions: 1,
			waiting: kerr.NotLeaderForPartition, later: kerr.NotEnoughReplicas,
		},
		{
			name: "no controller removes the dead follower", software: librdkafka, inSync: []int32{0, 1}, partitions: 2,
			followers: isr.Suspected, later: kerr.NotEnoughReplicas,
		},
		{name: "a follower is about to confirm", software: librdkafka, inSync: []int32{0, 1}, partitions: 2},
		{name: "Java would throw", software: "apache-kafka-java", inSync: []int32{0}, partitions: 2},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newUnsureLeader(t, c.inSync...)
				b.health = c.followers
				conn := startReader(b, c.software)
				for i, want := range []error{c.waiting, c.later, c.waiting, c.later} {
					got := readStart(b, conn, c.partitions)
					if err := kerr.ErrorForCode(got.ErrorCode); err != want || got.HighWatermark != unknownOffset {
						t.Errorf("fetch %d: error %v and end %d, want %v and no end", i, err, got.HighWatermark, want)
					}
					time.Sleep(maxEndWait)
				}
			})
		})
	}
}

// kcat exits at the error, so it must first get all that is readable.
func TestRecordsComeBeforeTheReportOfAnUnconfirmedEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newUnsureLeader(t, 0)
		conn := startReader(b, librdkafka)
		readStart(b, conn, 2)
		time.Sleep(maxEndWait)
		b.elect("a", 1, 1, 0, 5, 0)
		must(t, write(b.partition("a", 1), nil))
		if got := readStart(b, conn, 2); got.ErrorCode != 0 {
			t.Errorf("a response with records of another partition has the error %d", got.ErrorCode)
		}
	})
}
