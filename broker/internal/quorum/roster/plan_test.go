package roster

import (
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/quorum/rpc"
)

// parseMembers reads one word a member: L is the leader, V a voter and N a nonvoter, followed by - if it is down,
// -- if it has been down for long, ~ if it is catching up, and x if it has been removed.
func parseMembers(text string) (members []member) {
	for i, word := range strings.Fields(text) {
		m := member{leader: word[0] == 'L', healthy: !strings.Contains(word, "-"), removed: strings.Contains(word, "x")}
		m.Server = rpc.Server{Member: rpc.Member{Node: int32(i + 1), Directory: "d"}, Address: string(rune('a' + i)), Voter: word[0] != 'N'}
		m.caughtUp = m.healthy && !strings.Contains(word, "~")
		m.steady = m.caughtUp
		m.absence = []time.Duration{0, time.Minute, time.Hour}[strings.Count(word, "-")]
		members = append(members, m)
	}
	return members
}

func TestNextChange(t *testing.T) {
	for _, c := range []struct {
		members string
		action  action
		node    int32
	}{
		{"L", none, 0},
		{"L N~ N-", none, 0},
		{"L N~ N", promote, 3},
		{"L V V N", none, 0},
		{"L V V N N", promote, 4},
		{"L V V V V N", none, 0},
		{"L V V- N", none, 0},
		{"L V V--", none, 0},
		{"L V V-- N", promote, 4},
		{"L V-- V V", demote, 2},
		{"V V V L", demote, 3},
		{"L V Vx N", promote, 4},
		{"L V Vx V", remove, 3},
		{"L V V-x", remove, 3},
		{"L V- Vx", none, 0},
		{"Lx V V V", handOver, 1},
		{"L V V Nx", remove, 4},
	} {
		if got := nextChange(parseMembers(c.members), nil); got.action != c.action || got.server.Node != c.node {
			t.Errorf("%s: got %+v, want action %d for node %d", c.members, got, c.action, c.node)
		}
	}
}

func TestChangesKeepTheMajorityAndEnd(t *testing.T) {
	kinds := strings.Fields("V V- V-- Vx V-x N N- Nx")
	var visit func(text string, left int)
	visit = func(text string, left int) {
		if members := parseMembers(text); canSpare(members, member{}) {
			checkChanges(t, text, members)
		}
		if left > 0 {
			for _, kind := range kinds {
				visit(text+" "+kind, left-1)
			}
		}
	}
	visit("L", 5)
}

func checkChanges(t *testing.T, text string, members []member) {
	members = settled(t, members, nil)
	fit := count(members, func(m member) bool { return !m.removed && m.healthy })
	want := min(fit, 3)
	if fit >= 5 {
		want = 5
	}
	if voters := votersOf(members); fit == len(members) && len(voters) != want {
		t.Fatalf("%s: ends with the voters %v", text, voters)
	}
}

func TestChooseID(t *testing.T) {
	v := view{members: parseMembers("L V"), records: records{
		addresses: map[int32]string{1: "a", 2: "b", 3: "lost"}, removed: map[int32]string{4: "gone"},
	}}
	for want, a := range map[int32]Application{
		0: {Node: 0, Address: "b"},
		2: {Node: -1, Address: "b", Position: 9},
		3: {Node: -1, Address: "lost", Position: 9},
		9: {Node: -1, Address: "new", Position: 9},
		6: {Node: -1, Address: "gone", Position: 1},
		7: {Node: -1, Address: "new", Position: 1, Reserved: []int32{6}},
	} {
		if got := chooseID(a, v, map[int32]int{5: 1}); got != want {
			t.Errorf("%+v: got %d, want %d", a, got, want)
		}
	}
}

func TestCheckRemovable(t *testing.T) {
	for _, c := range []struct {
		members  string
		replicas int
		want     string
	}{
		{"L V V", 0, ""},
		{"L V V", 2, "gregor cluster drain 1"},
		{"L V V-", 0, "first start, replace or remove node 3 at c"},
		{"L", 0, "the only voter"},
	} {
		err := checkRemovable(view{members: parseMembers(c.members)}, 1, c.replicas)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
