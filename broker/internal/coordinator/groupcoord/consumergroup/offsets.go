package consumergroup

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
)

// CheckCommit returns the error for all partitions of an OffsetCommit or, if transactional, a TxnOffsetCommit. It is
// nil if the offsets may be stored. A commit does not count as a heartbeat.
func (g *Group) CheckCommit(c *group.Commit, transactional bool) *kerr.Error {
	if g.members.AdmitsOutsider(c, transactional) {
		return nil
	}
	m := g.members.ByID[c.MemberID]
	switch {
	case m == nil:
		return kerr.UnknownMemberID
	case !transactional && !m.isClassic() && c.Version < memberset.CommitWithMemberEpoch:
		return kerr.UnsupportedVersion
	case c.Generation == m.current.Epoch, c.Generation < m.current.Epoch && g.ownedSince(m, c):
		return nil
	case transactional && c.Version < memberset.TxnCommitWithMemberEpoch:
		return kerr.IllegalGeneration
	}
	return m.wrongEpoch()
}

// ownedSince reports whether m has owned every partition of a commit since the commit's epoch (KIP-1251). Then no other
// member can have read them, and a commit that crosses a rebalance need not be lost.
func (g *Group) ownedSince(m *member, c *group.Commit) bool {
	for i := range c.Offsets {
		t := g.env.Topic(c.Offsets[i].Topic)
		if t == nil {
			return false
		}
		p := assignor.Partition{Topic: t.ID, Index: c.Offsets[i].Number}
		if !m.current.Assigned.Has(p) && !m.current.Pending.Has(p) || c.Generation < m.current.AssignmentEpoch(p) {
			return false
		}
	}
	return true
}

// CheckFetch returns the error for an OffsetFetch, or nil. Admins and older versions send no member id and epoch -1.
func (g *Group) CheckFetch(memberID *string, epoch int32) *kerr.Error {
	if memberID == nil && epoch < 0 {
		return nil
	}
	m := g.members.ByID[text(memberID)]
	switch {
	case m == nil:
		return kerr.UnknownMemberID
	case epoch != m.current.Epoch:
		return m.wrongEpoch()
	}
	return nil
}

func (m *member) wrongEpoch() *kerr.Error {
	if m.isClassic() {
		return kerr.IllegalGeneration
	}
	return kerr.StaleMemberEpoch
}
