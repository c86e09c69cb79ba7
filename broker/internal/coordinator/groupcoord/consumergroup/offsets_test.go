package consumergroup

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
)

func commit(id string, epoch int32, version int16, partitions string) *group.Commit {
	c := &group.Commit{MemberID: id, Generation: epoch, Version: version}
	for p := range strings.FieldsSeq(partitions) {
		partition := group.Partition{Topic: p[:1], Number: int32(p[1] - '0')}
		c.Offsets = append(c.Offsets, group.PartitionOffset{Partition: partition})
	}
	return c
}

func TestCheckCommit(t *testing.T) {
	// A has had a0 and a1 since epoch 2, and a2 and a3 since epoch 4. It is revoking a2 and a3.
	f := pair(t)
	f.expect(beat("B", -1), "-1")
	f.expect(beat("A", 3), "4 [a0 a1 a2 a3]")
	f.expectJoin(f.classicJoin("C", ""), "5")
	f.expect(beat("A", 4), "4 [a0 a1]")
	f.reload()
	for _, c := range []struct {
		commit        *group.Commit
		transactional bool
		want          *kerr.Error
	}{
		{commit("A", 4, 9, "a0 b0"), false, nil},
		{commit("A", 4, 8, "a0"), false, kerr.UnsupportedVersion},
		{commit("A", 5, 9, "a0"), false, kerr.StaleMemberEpoch},
		{commit("A", 2, 9, "a0 a1"), false, nil},
		{commit("A", 1, 9, "a0"), false, kerr.StaleMemberEpoch},
		{commit("A", 3, 9, "a0 a2"), false, kerr.StaleMemberEpoch},
		{commit("A", 3, 9, "a0 b0"), false, kerr.StaleMemberEpoch},
		{commit("A", 3, 9, "x0"), false, kerr.StaleMemberEpoch},
		{commit("B", 3, 9, "a2"), false, kerr.UnknownMemberID},
		{commit("", -1, 9, "a0"), false, kerr.UnknownMemberID},
		{commit("C", 5, 2, "a2"), false, nil},
		{commit("C", 4, 9, "a2"), false, kerr.IllegalGeneration},
		{commit("", -1, 3, "a0"), true, nil},
		{commit("A", 3, 3, "a0"), true, nil},
		{commit("A", 3, 5, "a2"), true, kerr.IllegalGeneration},
		{commit("A", 3, 6, "a2"), true, kerr.StaleMemberEpoch},
	} {
		if got := f.g.CheckCommit(c.commit, c.transactional); got != c.want {
			t.Errorf("%+v, transactional %v: got %v, want %v", c.commit, c.transactional, got, c.want)
		}
	}
}

func TestCommitOfPartitionsPendingRevocation(t *testing.T) {
	f := pair(t)
	f.expect(beat("A", 3, names()), "3 []")
	f.equal("while revoking", f.g.CheckCommit(commit("A", 2, 9, "a0"), false), (*kerr.Error)(nil))
	f.expect(beat("A", 3, f.owning("")), "4")
	f.equal("afterwards", f.g.CheckCommit(commit("A", 3, 9, "a0"), false), kerr.StaleMemberEpoch)
	f.expect(beat("A", -1), "-1")
	f.expect(beat("B", -1), "-1")
	f.equal("admin", f.g.CheckCommit(commit("", -1, 2, "a0"), false), (*kerr.Error)(nil))
}

func TestCheckFetch(t *testing.T) {
	f := pair(t)
	for _, c := range []struct {
		id    *string
		epoch int32
		want  *kerr.Error
	}{
		{nil, -1, nil},
		{new("A"), 3, nil},
		{new("A"), 2, kerr.StaleMemberEpoch},
		{new("A"), -1, kerr.StaleMemberEpoch},
		{new("C"), 3, kerr.UnknownMemberID},
		{nil, 3, kerr.UnknownMemberID},
	} {
		if got := f.g.CheckFetch(c.id, c.epoch); got != c.want {
			t.Errorf("member %q at %d: got %v, want %v", text(c.id), c.epoch, got, c.want)
		}
	}
}
