package integration_test

import (
	"testing"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
)

// TestMarkerOfGroupsIsTold: a marker in a partition of groups is answered when the groups know of it. The producer's
// next transaction may begin then, and its offsets are not those that the marker commits.
func TestMarkerOfGroupsIsTold(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir(), "offsets.topic.num.partitions", "1")
		c.AutoCreate("out")
		p := c.InitTxn("t", false)
		if got := p.AddOffsets("g"); got != 0 {
			t.Fatalf("add offsets: error %d", got)
		}
		if got := p.CommitTxnOffset(3, "g", "out", 1); got != 0 {
			t.Fatalf("offset commit: error %d", got)
		}
		resume := make(chan struct{})
		b.Groups().Stall(resume)
		time.AfterFunc(200*time.Millisecond, func() { close(resume) })
		if got := c.WriteMarker(replica.OffsetsTopic, p.Producer.ID, true); got != 0 {
			t.Fatalf("marker: error %d", got)
		}
		if got := p.CommitTxnOffset(3, "g", "out", 2); got != 0 {
			t.Fatalf("offset commit of the next transaction: error %d", got)
		}
		if got := c.FetchOffset("g", "out").Offset; got != 1 {
			t.Errorf("offset is %d while the next transaction is open", got)
		}
	})
}
