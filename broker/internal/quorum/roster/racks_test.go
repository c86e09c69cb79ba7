package roster

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/testkit/seedtest"
)

// parseRacks reads one letter a node. A node with - has no rack, and one with ? has not registered.
func parseRacks(text string) racks {
	r := racks{}
	for i, letter := range text {
		if letter != '?' {
			r[int32(i+1)] = strings.Trim(string(letter), "-")
		}
	}
	return r
}

// settled makes all changes, and checks that they keep the majority and end.
func settled(t *testing.T, members []member, r racks) []member {
	t.Helper()
	for range 30 {
		c := nextChange(members, r)
		i := slices.IndexFunc(members, func(m member) bool { return m.Server == c.server })
		switch c.action {
		case none:
			return members
		case remove:
			members = slices.Delete(members, i, i+1)
		default:
			members[i].Voter = c.action == promote
		}
		if !canSpare(members, member{}) {
			t.Fatalf("%+v loses the majority of %+v in %v", c, members, r)
		}
	}
	t.Fatalf("the changes do not end: %+v in %v", members, r)
	return nil
}

func votersOf(members []member) (ids []int32) {
	for _, m := range members {
		if m.Voter {
			ids = append(ids, m.Node)
		}
	}
	return ids
}

func TestVotersFollowRacks(t *testing.T) {
	for name, c := range map[string]struct {
		members, racks string
		want           []int32
	}{
		"a third rack joins":            {"L V V N", "aabc", []int32{1, 3, 4}},
		"the leader keeps its vote":     {"V L V N", "aabc", []int32{2, 3, 4}},
		"three racks of three":          {"L V V V V N N N N", "aaabbbccc", []int32{1, 2, 4, 5, 7}},
		"five would depend on one rack": {"L V V V V", "aaabc", []int32{1, 4, 5}},
		"two racks":                     {"L N N N N", "aaabb", []int32{1, 2, 3, 4, 5}},
		"replacement":                   {"L V V V V-- N N", "aabbcac", []int32{1, 2, 3, 4, 7}},
		"removal":                       {"L V Vx N N", "abcac", []int32{1, 2, 5}},
		"a rack is gone":                {"L V V-- N", "abca", []int32{1, 2, 4}},
		"a voter restarts":              {"L V V- N", "aabc", []int32{1, 2, 3}},
		"the nonvoter is behind":        {"L V V N~", "aabc", []int32{1, 2, 3}},
		"its rack is unknown":           {"L V V N", "aab?", []int32{1, 2, 3}},
		"racks are being added":         {"L V V V V", "ab---", []int32{1, 2, 3, 4, 5}},
	} {
		if got := votersOf(settled(t, parseMembers(c.members), parseRacks(c.racks))); !slices.Equal(got, c.want) {
			t.Errorf("%s: the voters are %v, want %v", name, got, c.want)
		}
	}
}

func survivesAnyRack(voters []int32, r racks) bool {
	votes := map[string]int{}
	for _, id := range voters {
		votes[r[id]]++
		if 2*votes[r[id]] >= len(voters) {
			return false
		}
	}
	return true
}

func TestVotersSurviveAnyRackIfAnyChoiceDoes(t *testing.T) {
	kinds := strings.Fields("V V V V- V-- Vx N N N N- N~ Nx")
	for seed := range seedtest.Range(t, 2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		text, letters := "L", "a"
		for range 2 + random.IntN(7) {
			text += " " + kinds[random.IntN(len(kinds))]
			letters += string("aabcd"[random.IntN(5)])
		}
		members, r := parseMembers(text), parseRacks(letters)
		if !canSpare(members, member{}) {
			continue
		}
		members = settled(t, members, r)
		for i, m := range members {
			members[i] = member{Server: m.Server, leader: m.leader, removed: m.removed, healthy: true, caughtUp: true, steady: true}
		}
		members = settled(t, members, r)
		status := Status{racks: r}
		for _, m := range members {
			status.Members = append(status.Members, MemberStatus{Server: m.Server})
		}
		if m, waits := find(members, func(m member) bool { return status.AwaitsVote(m.Node) }); waits {
			t.Fatalf("%s in %s: node %d waits for a vote for ever", text, letters, m.Node)
		}
		got := votersOf(members)
		if survivesAnyRack(got, r) {
			continue
		}
		for choice := range uint(1) << len(members) {
			for i := range members {
				members[i].Voter = choice>>i&1 == 1
			}
			if bits.OnesCount(choice) >= 3 && survivesAnyRack(votersOf(members), r) {
				t.Fatalf("%s in %s: the voters %v depend on a rack, unlike %v", text, letters, got, votersOf(members))
			}
		}
	}
}

func TestFlappingNodeTakesNoVote(t *testing.T) {
	var since map[rpc.Member]time.Time
	now := time.Now()
	states := strings.Fields("N N N- N N N- N N N")
	for i, state := range states {
		members := parseMembers("L V V " + state)
		since = markSteady(members, since, now)
		if c := nextChange(members, parseRacks("aabc")); (c.action == promote) != (i == len(states)-1) {
			t.Errorf("step %d: %+v", i, c)
		}
		now = now.Add(steadyAfter / 2)
	}
}
