package consumergroup

import (
	"testing"

	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

func key(t grouprecord.Type, name string) grouprecord.Key {
	return grouprecord.Key{Type: t, Group: "g", Name: name}
}

func TestLoadCausesNoRebalance(t *testing.T) {
	f := pair(t)
	f.reload()
	f.expect(beat("A", 3), "3")
	f.wrote("")
}

func TestReplayOfTombstonesAndDamage(t *testing.T) {
	f := pair(t)
	f.expect(beat("A", 3, regex("b")), "3")
	f.resolve()
	g := New("g", f)
	for k, value := range f.log {
		f.equal("replay", g.Replay(k, value), nil)
		if g.Replay(k, value[:len(value)/2]) == nil {
			t.Errorf("half a record of type %d was accepted", k.Type)
		}
	}
	for k := range f.log {
		if k.Name == "B" {
			f.equal("replay", g.Replay(k, nil), nil)
			delete(f.log, k)
		}
	}
	g.Loaded(f.now)
	f.g = g
	f.checkInvariants()

	g = New("g", f)
	for k, value := range f.log {
		f.equal("replay", g.Replay(k, value), nil)
		f.equal("replay", g.Replay(k, nil), nil)
	}
	g.Loaded(f.now)
	f.equal("state", g.State(), Dead)
}

func TestMemberInUnknownState(t *testing.T) {
	f := pair(t)
	current := f.g.members.ByID["A"].current
	current.State = 9
	f.log[key(grouprecord.ConsumerCurrentType, "A")] = current.Encode()
	f.reload()
	f.expect(beat("A", 3), "FENCED_MEMBER_EPOCH")
	f.expect(join("A"), "3 [a0 a1]")
	f.equal("state", f.g.State(), Stable)
}

func TestMemberWithMissingRecordsTimesOut(t *testing.T) {
	f := pair(t)
	delete(f.log, key(grouprecord.ConsumerMemberType, "A"))
	f.reload()
	f.wait(session)
	f.equal("records left", len(f.log), 2)
}
