package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/producer"
)

// TestGroupsComeBack: after a kill members, generation and offsets are what they were; the members go on with
// heartbeats.
func TestGroupsComeBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, c := brokertest.StartGroups(t, dir)
		c.AutoCreate("t")
		j := c.Member("g")
		r := kafkatest.OffsetCommitRequest("g", "t", 0, 42)
		r.Generation, r.MemberID = j.Generation, j.MemberID
		if got := kafkatest.Do[*kmsg.OffsetCommitResponse](c, 8, r).Topics[0].Partitions[0].ErrorCode; got != 0 {
			t.Fatalf("commit: error %d", got)
		}
		c.CommitOffset("other", "t", 7)
		b.Kill()

		b, c = brokertest.StartGroups(t, dir)
		b.AwaitCoordinators()
		h := kmsg.NewPtrHeartbeatRequest()
		h.Group, h.Generation, h.MemberID = "g", j.Generation, j.MemberID
		if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, 4, h).ErrorCode; got != 0 {
			t.Errorf("heartbeat: error %d", got)
		}
		if got := c.FetchOffset("g", "t").Offset; got != 42 {
			t.Errorf("offset is %d", got)
		}
		if got := c.FetchOffset("other", "t").Offset; got != 7 {
			t.Errorf("offset of the simple group is %d", got)
		}
		if d := c.DescribeGroup("g", 0); d.State != "Stable" || len(d.Members) != 1 || string(d.Members[0].MemberAssignment) != "all" {
			t.Errorf("group is %+v", d)
		}
	})
}

// TestFastLoad: 100,000 offsets are read in well under a second.
func TestFastLoad(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, c := brokertest.StartGroups(t, dir, "num.partitions", "100")
		c.AutoCreate("t")
		for i := range 100 {
			var records []group.Record
			g := group.New(fmt.Sprint("group-", i), new(group.Config))
			commit := &group.Commit{Generation: -1}
			for n := range 1000 {
				commit.Offsets = append(commit.Offsets, group.PartitionOffset{
					Partition: group.Partition{Topic: "t", Number: int32(n)}, Offset: group.Offset{Offset: int64(n), LeaderEpoch: -1, Expires: -1}})
			}
			for _, w := range g.Commit(group.Instant{}, nil, commit).Writes {
				records = append(records, w.Records...)
			}
			p, _ := b.Groups().Find(g.ID())
			if _, err := p.AppendRecords(records); err != nil {
				t.Fatal(err)
			}
		}
		b.Stop()
		begin := time.Now()
		b, c = brokertest.StartGroups(t, dir)
		b.AwaitCoordinators()
		took := time.Since(begin)
		for i := range 100 {
			got := kafkatest.Do[*kmsg.OffsetFetchResponse](c, 7, kafkatest.OffsetFetchRequest(fmt.Sprint("group-", i), "t", 999)).Topics[0].Partitions[0]
			if got.Offset != 999 {
				t.Fatalf("group %d has %+v", i, got)
			}
		}
		t.Logf("start and load took %v", took)
		if took > 30*time.Second { // far above what it takes, for slow machines and the race detector
			t.Errorf("start and load took %v", took)
		}
	})
}

// TestDamagedPartition: groups of a partition that cannot be read wait, a list is not short, the others go on.
func TestDamagedPartition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, c := brokertest.StartGroups(t, dir)
		c.AutoCreate("t")
		// "a", "b" and so on are in partitions of their own.
		c.CommitOffset("a", "t", 1)
		c.CommitOffset("b", "t", 2)
		b.Stop()
		file := filepath.Join(dir, fmt.Sprintf("%s-%d", replica.OffsetsTopic, coordinator.PartitionForKey("a", 4)), "00000000000000000000.log")
		raw, err := os.ReadFile(file)
		brokertest.Must(t, err)
		raw[len(raw)-3] ^= 1
		brokertest.Must(t, os.WriteFile(file, raw, 0o600))
		_, c = brokertest.StartGroups(t, dir)
		waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("b", "t").Offset, 2) })
		if got := kafkatest.Do[*kmsg.OffsetFetchResponse](c, 7, kafkatest.OffsetFetchRequest("a", "t", 0)).ErrorCode; got != kerr.NotCoordinator.Code {
			t.Errorf("fetch: error %d", got)
		}
		if got := kafkatest.Do[*kmsg.ListGroupsResponse](c, 4, kmsg.NewPtrListGroupsRequest()); got.ErrorCode != kerr.CoordinatorNotAvailable.Code || len(got.Groups) > 0 {
			t.Errorf("list: %+v", got)
		}
	})
}

// TestTransactionalOffsets: commits that Kafka wrote in a transaction count when it was committed; of several the last
// commit counts, whichever marker came first.
func TestTransactionalOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, c := brokertest.StartGroups(t, dir, "offsets.topic.num.partitions", "1")
		c.AutoCreate("t")
		l := b.Topic(replica.OffsetsTopic).Partition(0).Log
		key := kmsg.OffsetCommitKey{Version: 1, Group: "g", Topic: "t"}
		write := func(raw []byte, err error) {
			var h batch.Header
			if err == nil {
				h, err = batch.ReadHeader(raw)
			}
			if err == nil {
				_, err = l.Append(raw, h, log.AppendOptions{Sequence: log.SequenceIgnored})
			}
			brokertest.Must(t, err)
		}
		offset := func(producer, n int64) {
			var w batch.Builder
			w.Reset(batch.Options{LeaderEpoch: -1, Producer: &batch.Producer{ID: producer}, Transactional: true})
			v := kmsg.OffsetCommitValue{Version: 3, Offset: n, LeaderEpoch: -1}
			w.Append(1, key.AppendTo(nil), v.AppendTo(nil))
			write(w.Finish(nil))
		}
		end := func(id int64, commit bool) {
			if _, err := l.AppendMarker(producer.Marker{ProducerID: id, Commit: commit}, 0); err != nil {
				t.Fatal(err)
			}
		}
		offset(1, 10)
		offset(2, 20)
		offset(3, 30)
		offset(4, 40)
		end(4, true)
		end(1, true)
		end(2, false)
		b.Stop()
		b, c = brokertest.StartGroups(t, dir)
		b.AwaitCoordinators()
		if o := c.FetchOffset("g", "t"); o.Offset != 40 {
			t.Errorf("offset is %d, want that of the last commit", o.Offset)
		}
		if !b.Groups().Shards()[0].Foreign() {
			t.Error("a partition with transactions would be rewritten")
		}
	})
}
