package isolation

import (
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/replication/liveness"
)

// scene is a cluster of brokers 1 to size, in which broker 1 is the controller.
type scene struct {
	size int32
	cut  string  // pairs without contact, as in "12 13"
	dead []int32 // they refuse connections
}

func (s scene) apart(a, b int32) bool {
	return strings.Contains(s.cut, string([]rune{'0' + min(a, b), '0' + max(a, b)}))
}

func (s scene) ids() (ids []int32) {
	for id := range s.size {
		ids = append(ids, id+1)
	}
	return ids
}

func (s scene) viewOf(self int32) view {
	v := view{self: self, controller: 1}
	for _, id := range s.ids() {
		p := peer{id: id, silent: s.apart(self, id), down: slices.Contains(s.dead, id)}
		if !p.silent && !p.down {
			silent := slices.DeleteFunc(s.ids(), func(other int32) bool {
				return !s.apart(id, other) && (other != v.controller || !slices.Contains(s.dead, other))
			})
			p.reach = &liveness.Reach{Registered: s.ids(), Silent: silent}
		}
		if id != self {
			v.peers = append(v.peers, p)
		}
	}
	return v
}

// who returns the running brokers for which a rule holds.
func (s scene) who(rule func(view) bool) []int32 {
	return slices.DeleteFunc(s.ids(), func(id int32) bool { return slices.Contains(s.dead, id) || !rule(s.viewOf(id)) })
}

func TestRules(t *testing.T) {
	for name, tc := range map[string]struct {
		scene
		outnumbered, onZooKeeper, successor []int32
	}{
		"no fault":               {scene: scene{size: 3}},
		"one cut off":            {scene{3, "13 23", nil}, []int32{3}, []int32{3}, nil},
		"controller cut off":     {scene{3, "12 13", nil}, []int32{1}, []int32{1}, []int32{2, 3}},
		"link of the controller": {scene{3, "12", nil}, nil, nil, []int32{3}},
		"link of two others":     {scene: scene{3, "23", nil}},
		"all apart":              {scene{3, "12 13 23", nil}, []int32{1, 2, 3}, []int32{1, 2, 3}, nil},
		"controller refuses":     {scene{3, "", []int32{1}}, nil, nil, []int32{2, 3}},
		"majority dead":          {scene: scene{3, "", []int32{1, 2}}},
		"one dead and a cut":     {scene{3, "23", []int32{1}}, nil, []int32{2, 3}, nil},
		"two brokers":            {scene{2, "12", nil}, nil, []int32{1, 2}, nil},
		"two against three":      {scene{5, "13 14 15 23 24 25", nil}, []int32{1, 2}, []int32{1, 2}, []int32{3, 4, 5}},
		"controller misses two":  {scene{5, "12 13", nil}, nil, nil, []int32{4, 5}},
		"nobody reaches all":     {scene{5, "12 15 25 35 45", nil}, []int32{5}, []int32{5}, []int32{3, 4}},
	} {
		onQuorum := func(v view) bool {
			v.voters = tc.ids()
			return v.outnumbered()
		}
		if got := tc.who(onQuorum); !slices.Equal(got, tc.outnumbered) {
			t.Errorf("%s: outnumbered on the quorum are %v, want %v", name, got, tc.outnumbered)
		}
		if got := tc.who(view.outnumbered); !slices.Equal(got, tc.onZooKeeper) {
			t.Errorf("%s: outnumbered on ZooKeeper are %v, want %v", name, got, tc.onZooKeeper)
		}
		if got := tc.who(view.succeedsController); !slices.Equal(got, tc.successor) {
			t.Errorf("%s: the controller is replaced by %v, want %v", name, got, tc.successor)
		}
	}
}

// Broker 1 has ended the sessions of all others, so no heartbeat can show that they have gone on without it.
func TestOutnumberedByUnregisteredVoters(t *testing.T) {
	for name, tc := range map[string]struct {
		responding, gone []int32
		want             bool
	}{
		"one responds":              {responding: []int32{2}, want: true},
		"both respond":              {responding: []int32{2, 3}, want: true},
		"one responds, one is gone": {responding: []int32{2}, gone: []int32{3}},
		"both are gone":             {gone: []int32{2, 3}},
		"stopped without refusals":  {},
	} {
		v := view{self: 1, controller: 1, voters: []int32{1, 2, 3}, responding: tc.responding, gone: tc.gone}
		if got := v.outnumbered(); got != tc.want {
			t.Errorf("%s: outnumbered is %t, want %t", name, got, tc.want)
		}
		if !v.troubled() {
			t.Errorf("%s: the rounds end, although no heartbeat will start them again", name)
		}
	}
}

// The others need four to six seconds to replace a controller and to elect leaders. A client that is sent away before
// that is told of the old leaders.
func TestControllerKeepsItsClientsLonger(t *testing.T) {
	all := scene{3, "12 13 23", nil}
	for store, voters := range map[string][]int32{"the quorum": all.ids(), "ZooKeeper": nil} {
		got := all.who(func(v view) bool {
			v.voters = voters
			return v.roundsToTurnAway(Outnumbered) > roundsIfOutnumbered
		})
		if !slices.Equal(got, []int32{1}) {
			t.Errorf("on %s, brokers %v wait longer; want only the controller", store, got)
		}
	}
}

// With every possible set of cut links, each new controller misses fewer brokers than the last.
func TestControllerDoesNotMoveBack(t *testing.T) {
	links := strings.Fields("12 13 14 15 23 24 25 34 35 45")
	for set := range 1 << len(links) {
		s := scene{size: 5}
		for i, link := range links {
			if set&(1<<i) != 0 {
				s.cut += link + " "
			}
		}
		for _, successor := range s.who(view.succeedsController) {
			if len(s.viewOf(successor).silent()) >= len(s.viewOf(1).silent()) {
				t.Errorf("cut %s: %d replaces the controller, but misses no fewer brokers", s.cut, successor)
			}
		}
	}
}

func TestUnregistered(t *testing.T) {
	counts, forgot := &liveness.Reach{Registered: []int32{1, 2, 3}}, &liveness.Reach{Registered: []int32{1, 2}}
	for _, tc := range []struct {
		controller, other *liveness.Reach
		want              bool
	}{
		{nil, nil, false}, {nil, counts, false}, {counts, forgot, false}, {nil, forgot, true}, {forgot, counts, true},
	} {
		v := view{self: 3, controller: 1, peers: []peer{{id: 1, reach: tc.controller}, {id: 2, reach: tc.other}}}
		if got := v.unregistered(); got != tc.want {
			t.Errorf("controller reports %v, the other %v: got %v", tc.controller, tc.other, got)
		}
	}
}

// The controller, broker 2, answers heartbeats, so only its own report shows the cut. If it misses broker 3 a moment
// before broker 1, it stores a new leader epoch that neither hears of, and the leader can no longer change the ISR.
func TestControllerThatCannotConnectIsReplaced(t *testing.T) {
	all := []int32{1, 2, 3}
	for _, tc := range []struct {
		missed []int32
		own    Cause
		want   []int32
	}{
		{[]int32{1, 3}, Connected, []int32{1, 3}},
		{[]int32{1, 3}, Replaced, []int32{1, 3}},
		{[]int32{1, 3}, Unregistered, nil},
		{[]int32{1}, Connected, []int32{3}}, // it still takes broker 3 for down
		{[]int32{1}, Replaced, nil},
	} {
		var got []int32
		for self, other := range map[int32]int32{1: 3, 3: 1} {
			v := view{self: self, controller: 2, peers: []peer{
				{id: 2, silent: slices.Contains(tc.missed, self), reach: &liveness.Reach{Registered: all, Silent: tc.missed}},
				{id: other, reach: &liveness.Reach{Registered: all}},
			}}
			if v.deposes(tc.own) {
				got = append(got, self)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, tc.want) {
			t.Errorf("%+v: the controller is replaced by %v", tc, got)
		}
	}
}

func TestVoterThatWasAwayMayHaveReturnedBehindTheCut(t *testing.T) {
	for _, silent := range []bool{true, false} {
		v := view{self: 1, controller: 2, voters: []int32{1, 2, 3}, peers: []peer{{id: 2, silent: silent, down: !silent}}}
		if got := v.outnumbered(); got != silent {
			t.Errorf("with the peer %+v: outnumbered is %v", v.peers[0], got)
		}
	}
}

// Broker 2 has restarted, and the controller cannot reach it. It therefore knows neither of the others.
func TestBrokerThatNoControllerHasReachedIsOnTheSideOfTheOthers(t *testing.T) {
	restarted := peer{id: 2, reach: &liveness.Reach{Registered: []int32{2}, Uninformed: true}}
	for name, tc := range map[string]struct {
		controller peer
		deposes    bool
	}{
		"a silent controller":       {peer{id: 1, silent: true}, true},
		"a controller that is gone": {peer{id: 1, down: true}, true},
		"a controller that is busy": {peer{id: 1, reach: &liveness.Reach{Registered: []int32{1, 2, 3}}}, false},
		"a restarted controller":    {peer{id: 1, reach: &liveness.Reach{Registered: []int32{1}, Uninformed: true}}, false},
	} {
		v := view{self: 3, controller: 1, peers: []peer{tc.controller, restarted}}
		if v.unregistered() {
			t.Errorf("with %s, broker 3 takes its session for ended", name)
		}
		if got := v.deposes(Connected); got != tc.deposes {
			t.Errorf("broker 3 replaces %s: %t, want %t", name, got, tc.deposes)
		}
	}
}
