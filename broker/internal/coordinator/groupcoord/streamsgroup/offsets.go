package streamsgroup

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/coordinator/groupcoord/task"
)

// CheckCommit returns the error for all partitions of an OffsetCommit or, if transactional, a TxnOffsetCommit. It is
// nil if the offsets may be stored. A commit does not count as a heartbeat.
func (g *Group) CheckCommit(c *group.Commit, transactional bool) *kerr.Error {
	switch m := g.members.ByID[c.MemberID]; {
	case g.members.AdmitsOutsider(c, transactional):
		return nil
	case m == nil:
		return kerr.UnknownMemberID
	case !transactional && c.Version < memberset.CommitWithMemberEpoch:
		return kerr.UnsupportedVersion
	case c.Generation == m.current.Epoch, c.Generation < m.current.Epoch && g.ownedSince(m, c):
		return nil
	case transactional && c.Version < memberset.TxnCommitWithMemberEpoch:
		return kerr.IllegalGeneration
	}
	return kerr.StaleMemberEpoch
}

// ownedSince reports whether the task of every partition of a commit has been active on m since the commit's epoch.
// Then no other member can have run them, and a transaction that crosses a rebalance need not be aborted.
func (g *Group) ownedSince(m *member, c *group.Commit) bool {
	for i := range c.Offsets {
		subtopology, read := g.readers[c.Offsets[i].Topic]
		id := task.ID{Subtopology: subtopology, Partition: c.Offsets[i].Number}
		if active, _ := m.holds(id); !read || active == 0 || c.Generation < m.current.AssignmentEpoch(id) {
			return false
		}
	}
	return true
}

// CheckFetch returns the error for an OffsetFetch, or nil. Admins and older versions send no member id and epoch -1.
func (g *Group) CheckFetch(memberID *string, epoch int32) *kerr.Error {
	switch m := g.members.ByID[valueOf(memberID)]; {
	case memberID == nil && epoch < 0:
	case m == nil:
		return kerr.UnknownMemberID
	case epoch != m.current.Epoch:
		return kerr.StaleMemberEpoch
	}
	return nil
}
