package streamsgroup

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/coordinator/groupcoord/task"
)

func commitOf(c *client, id task.ID, version int16) *group.Commit {
	var o group.PartitionOffset
	o.Topic, o.Number = map[string]string{"0": "orders", "1": "clicks"}[id.Subtopology], id.Partition
	return &group.Commit{MemberID: c.id, Generation: c.epoch, Version: version, Offsets: []group.PartitionOffset{o}}
}

func (f *fixture) commit(c *client, id task.ID) *kerr.Error {
	return f.g.CheckCommit(commitOf(c, id, 9), false)
}

func TestOldEpochCommitsOnlyForTasksThatNeverMoved(t *testing.T) {
	f := newFixture(t, 2)
	a, b := f.join("a"), f.join("b")
	old := *a
	f.settle(a, b)
	kept, moved := slices.Collect(a.open.Active.All())[0], slices.Collect(b.open.Active.All())[0]
	f.equal("moved", f.commit(&old, moved), kerr.StaleMemberEpoch)
	f.leave(b, memberset.LeaveEpoch)
	f.settle(a)
	f.reload()
	f.equal("kept", f.commit(&old, kept), nil)
	f.equal("moved back", f.commit(&old, moved), kerr.StaleMemberEpoch)
	f.equal("current epoch", f.commit(a, moved), nil)
	f.equal("former member", f.commit(b, moved), kerr.UnknownMemberID)
	f.equal("version 8", f.g.CheckCommit(commitOf(a, kept, 8), false), kerr.UnsupportedVersion)
	f.equal("transaction, version 5", f.g.CheckCommit(commitOf(&old, moved, 5), true), kerr.IllegalGeneration)
	f.equal("transaction, version 6", f.g.CheckCommit(commitOf(&old, moved, 6), true), kerr.StaleMemberEpoch)
	f.equal("admin", f.g.CheckCommit(&group.Commit{Generation: -1}, false), kerr.UnknownMemberID)
	f.equal("fetch", f.g.CheckFetch(&a.id, old.epoch), kerr.StaleMemberEpoch)
}
