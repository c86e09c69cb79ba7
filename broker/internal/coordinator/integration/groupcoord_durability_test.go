package integration_test

import (
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/vfs/faultfs"
)

// TestSlowSync: while a sync hangs, commits wait and are not seen; heartbeats, joins of other groups and reads go on.
func TestSlowSync(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartWithoutCommitLog(t, kafkatest.QuickGroups("offsets.topic.num.partitions", "1")...)
		c := b.Dial()
		c.FindCoordinator("g")
		c.AutoCreate("t")
		j := c.Member("g")
		c.CommitOffset("simple", "t", 1)

		gate, entered := make(chan struct{}), make(chan struct{}, 100)
		faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: gate, Entered: entered})
		slow := b.Dial()
		r := kafkatest.OffsetCommitRequest("simple", "t", 0, 2)
		r.SetVersion(8)
		slow.Send(r)
		<-entered
		for _, id := range []string{"g", "simple"} {
			h := kmsg.NewPtrHeartbeatRequest()
			h.Group, h.Generation, h.MemberID = id, j.Generation, j.MemberID
			if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, 4, h).ErrorCode; (got == 0) != (id == "g") {
				t.Errorf("heartbeat in %s: error %d", id, got)
			}
		}
		if got := c.FetchOffset("simple", "t").Offset; got != 1 {
			t.Errorf("the waiting commit is seen: %d", got)
		}
		if got := kafkatest.Do[*kmsg.JoinGroupResponse](c, 3, kafkatest.JoinRequest("third", "")); got.ErrorCode != 0 || got.Generation != 1 {
			t.Errorf("join of another group: %+v", got)
		}
		close(gate)
		if got := slow.Receive(r, slow.CorrelationID).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode; got != 0 {
			t.Errorf("commit: error %d", got)
		}
		if got := c.FetchOffset("simple", "t").Offset; got != 2 {
			t.Errorf("offset is %d", got)
		}
	})
}

// TestPipelinedCommits: many commits on one connection, all answered, the last one stands.
func TestPipelinedCommits(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, c := brokertest.StartGroups(t, t.TempDir())
		c.AutoCreate("t")
		const n = 300
		requests := make([]*kmsg.OffsetCommitRequest, n)
		for i := range requests {
			requests[i] = kafkatest.OffsetCommitRequest("g", "t", 0, int64(i))
			requests[i].SetVersion(7)
			c.Send(requests[i])
		}
		for i, r := range requests {
			if got := c.Receive(r, c.CorrelationID-n+1+int32(i)).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode; got != 0 {
				t.Fatalf("commit %d: error %d", i, got)
			}
		}
		if got := c.FetchOffset("g", "t").Offset; got != n-1 {
			t.Errorf("offset is %d", got)
		}
	})
}

// TestCommitOnFullDisk: the commit is refused and not seen, and works again when there is room.
func TestCommitOnFullDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), kafkatest.QuickGroups()...)
		c := b.Dial()
		c.FindCoordinator("g")
		c.AutoCreate("t")
		c.CommitOffset("g", "t", 1)
		room := faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: "*.log", Err: syscall.ENOSPC})
		if got := c.CommitOffset("g", "t", 2); got != kerr.NotCoordinator.Code {
			t.Errorf("commit on a full disk: error %d", got)
		}
		if got := c.FetchOffset("g", "t").Offset; got != 1 {
			t.Errorf("offset is %d", got)
		}
		room()
		if got := c.CommitOffset("g", "t", 3); got != 0 {
			t.Errorf("commit with room again: error %d", got)
		}
		if got := c.FetchOffset("g", "t").Offset; got != 3 {
			t.Errorf("offset is %d", got)
		}
	})
}
