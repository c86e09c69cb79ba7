package group

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/invariants"
)

// The first versions of OffsetCommit and TxnOffsetCommit that may be told that the group does not exist (KIP-848).
const (
	knowsMissingGroups      = 9
	knowsMissingGroupsInTxn = 6
)

// classic is a Group as the Membership of its Store.
type classic struct{ *Group }

// AdmitCommit implements Membership. A commit from outside any group creates a simple group.
func (g classic) AdmitCommit(at Instant, c *Commit, transactional bool) (err *kerr.Error) {
	s := step{Instant: at}
	if transactional {
		err = g.checkTxnCommit(c)
	} else {
		err = g.checkCommit(&s, c)
	}
	if err == nil && len(c.Offsets) > 0 {
		g.create(&s)
	}
	return err
}

// checkCommit decides who may commit, and takes a member's commit for a heartbeat.
func (g *Group) checkCommit(s *step, c *Commit) *kerr.Error {
	instance := instanceOf(c.InstanceID)
	switch {
	case g.state == Dead:
		return missingForCommit(c, knowsMissingGroups)
	case c.Generation < 0 && g.state == Empty:
		return nil // a consumer that assigns itself, or an admin
	case c.Version < 0:
		return nil
	case c.Generation < 0 && c.MemberID == "" && instance == "":
		return kerr.UnknownMemberID
	}
	m, err := g.validate(c.MemberID, instance)
	switch {
	case err != nil:
		return err
	case c.Generation != g.generation:
		return kerr.IllegalGeneration
	case g.state == CompletingRebalance:
		return kerr.RebalanceInProgress
	}
	if !m.waits() {
		g.touch(s, m)
	}
	return nil
}

// checkTxnCommit decides who may commit. Old clients name no member, and the state of the group does not matter.
func (g *Group) checkTxnCommit(c *Commit) *kerr.Error {
	instance := instanceOf(c.InstanceID)
	named := c.Generation >= 0 || c.MemberID != "" || instance != ""
	switch {
	case g.state == Dead:
		return missingForCommit(c, knowsMissingGroupsInTxn)
	case c.Generation < 0 && g.state == Empty, !named:
		return nil
	}
	if _, err := g.validate(c.MemberID, instance); err != nil {
		return err
	}
	if c.Generation != g.generation {
		return kerr.IllegalGeneration
	}
	return nil
}

// missingForCommit is for a commit to a group that does not exist: a simple consumer makes it.
func missingForCommit(c *Commit, notFoundVersion int16) *kerr.Error {
	switch {
	case c.Generation < 0:
		return nil
	case c.Version >= notFoundVersion:
		return kerr.GroupIDNotFound
	}
	return kerr.IllegalGeneration
}

// CommitsUndone implements Membership. A simple group is nothing but its offsets.
func (g classic) CommitsUndone() {
	if g.Abandoned() && g.meta == nil {
		g.reset()
	}
}

// RetentionStart implements Membership. Retention starts when the group becomes empty. For a simple group, and for
// topics that a live group of consumers does not use, it starts with the commit.
func (g classic) RetentionStart(topic string, committed int64) (int64, bool) {
	switch {
	case g.protocolType == "":
	case g.state == Empty:
		if g.since >= 0 {
			return g.since, true
		}
	case g.state != Stable || g.protocolType != consumerType || g.subscribed(topic):
		return 0, false
	}
	return committed, true
}

// Abandoned implements Membership.
func (g classic) Abandoned() bool { return g.state == Empty && len(g.pending) == 0 }

// CheckDelete implements Membership.
func (g classic) CheckDelete() *kerr.Error {
	switch g.state {
	case Dead:
		return kerr.GroupIDNotFound
	case Empty:
		return nil
	}
	return kerr.NonEmptyGroup
}

// BeginDelete implements Membership.
func (g classic) BeginDelete() []Record {
	clear(g.pending)
	return g.tombstone()
}

// tombstone returns the tombstone of the group's record, if it has one.
func (g *Group) tombstone() []Record {
	if g.meta == nil {
		return nil
	}
	return []Record{{Key: groupKey(g.id)}}
}

// Deleted implements Membership.
func (g classic) Deleted() {
	if invariants.Enabled {
		g.checkNoMembers()
	}
	g.reset()
}
