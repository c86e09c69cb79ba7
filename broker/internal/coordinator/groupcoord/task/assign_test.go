package task

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

// application is a group that takes each target at once.
type application struct {
	subtopologies []Subtopology
	members       []Member
	config        Config
	processes     int
}

func randomApplication(r *rand.Rand) *application {
	a := &application{config: Config{StandbyReplicas: r.IntN(3)}}
	for i := range 1 + r.IntN(4) {
		a.subtopologies = append(a.subtopologies, Subtopology{strconv.Itoa(i), 1 + r.Int32N(16), r.IntN(3) > 0})
	}
	a.start(1 + r.IntN(3))
	return a
}

func (a *application) start(threads int) {
	a.processes++
	for i := range threads {
		a.members = append(a.members, Member{
			ID: fmt.Sprint(a.processes, "-", i), ProcessID: strconv.Itoa(a.processes), Offsets: map[ID]int64{},
		})
	}
}

func (a *application) change(r *rand.Rand) {
	switch i := r.IntN(len(a.members)); r.IntN(5) {
	case 0:
		a.subtopologies[0].Tasks = 1 + r.Int32N(16)
	case 1, 2:
		a.members = slices.Delete(a.members, i, i+min(len(a.members)-1, 1))
	default:
		a.start(1 + r.IntN(3))
	}
}

// assign checks what holds of every target, and returns the members as they were before it.
func (a *application) assign(t testing.TB) (before []Member) {
	t.Helper()
	before = slices.Clone(a.members)
	active, standbys, warmups, held := map[ID]int{}, map[ID]int{}, map[ID]int{}, map[string]Set{}
	for i, target := range Assign(a.subtopologies, a.members, a.config) {
		m := &a.members[i]
		m.Tasks = target
		for role, set := range []Set{target.Active, target.Standby, target.Warmup} {
			if twice := set.Intersect(held[m.ProcessID]); twice != nil {
				t.Fatalf("process %s has %v twice", m.ProcessID, twice)
			}
			held[m.ProcessID] = held[m.ProcessID].Union(set)
			for id := range set.All() {
				[]map[ID]int{active, standbys, warmups}[role][id]++
			}
		}
	}
	for _, s := range a.subtopologies {
		for p := range s.Tasks {
			id, want := ID{s.ID, p}, 0
			if s.Stateful {
				want = min(a.config.StandbyReplicas, len(held)-1-warmups[id])
			}
			if active[id] != 1 || standbys[id] != want || !s.Stateful && warmups[id] > 0 {
				t.Fatalf("%v has %d owners, %d warm-ups and %d standbys of %d", id, active[id], warmups[id], standbys[id], want)
			}
			delete(active, id)
		}
	}
	if len(active) > 0 || len(warmups) > a.config.WarmupReplicas {
		t.Fatalf("unknown tasks %v, warm-up tasks %v", active, warmups)
	}
	if counts := activeCounts(a.members); len(warmups) == 0 && slices.Max(counts)-slices.Min(counts) > 1 {
		t.Fatalf("the members have %v active tasks", counts)
	}
	return before
}

func activeCounts(members []Member) (counts []int) {
	for _, m := range members {
		counts = append(counts, m.Tasks.Active.Count())
	}
	return counts
}

func TestAsFewTasksMoveAsBalanceAllows(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		a := randomApplication(r)
		for range 15 {
			a.change(r)
			before := a.assign(t)
			var all Set
			for _, m := range a.members {
				all = all.Union(m.Tasks.Active)
			}
			base, extra, kept, possible := all.Count()/len(before), all.Count()%len(before), 0, 0
			for i, m := range before {
				kept += m.Tasks.Active.Intersect(a.members[i].Tasks.Active).Count()
				had := m.Tasks.Active.Intersect(all).Count()
				if possible += min(had, base); had > base && extra > 0 {
					possible, extra = possible+1, extra-1
				}
			}
			if kept != possible {
				t.Fatalf("seed %d: %d tasks stayed, and %d could have", seed, kept, possible)
			}
			a.checkStandbyBalance(t)
			for i, m := range a.assign(t) {
				if !m.Tasks.Equal(a.members[i].Tasks) {
					t.Fatalf("seed %d: without a change, %v became %v", seed, m.Tasks, a.members[i].Tasks)
				}
			}
		}
	}
}

// checkStandbyBalance fails if a standby task could move to a member that has at least two tasks less.
func (a *application) checkStandbyBalance(t *testing.T) {
	t.Helper()
	held, load := map[string]Set{}, map[string]int{}
	for _, m := range a.members {
		all := m.Tasks.Active.Union(m.Tasks.Standby)
		held[m.ProcessID], load[m.ID] = held[m.ProcessID].Union(all), all.Count()
	}
	for _, from := range a.members {
		for _, to := range a.members {
			if load[from.ID] > load[to.ID]+1 && from.Tasks.Standby.Subtract(held[to.ProcessID]) != nil {
				t.Fatalf("%s has %v, and %s only %v", from.ID, from.Tasks, to.ID, to.Tasks)
			}
		}
	}
}

const largeState = 1_000_000

// catchUp makes the member report that its standby and warm-up tasks are at the end of their changelogs.
func catchUp(m *Member) {
	m.Offsets = map[ID]int64{}
	for id := range m.Tasks.Warmup.Union(m.Tasks.Standby).All() {
		m.Offsets[id] = largeState
	}
	m.EndOffsets = m.Offsets
}

func TestLargeStateMovesOnlyAfterWarmupAndEveryGroupSettles(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		a := randomApplication(r)
		a.config.WarmupReplicas, a.config.Processed = 1+r.IntN(3), func(ID) int64 { return largeState }
		for round := 0; ; round++ {
			if round < 10 {
				a.change(r)
			}
			a.checkMoves(t, a.assign(t))
			i := slices.IndexFunc(a.members, func(m Member) bool { return m.Tasks.Warmup != nil })
			if i < 0 && round >= 10 {
				break
			}
			if round > 10+4*16 {
				t.Fatalf("seed %d: more rounds of warm-up than tasks", seed)
			}
			if i >= 0 {
				if catchUp(&a.members[i]); !a.members[i].HasWarmedUp(a.config) {
					t.Fatalf("seed %d: a member without lag has not warmed up", seed)
				}
			}
		}
	}
}

func (a *application) checkMoves(t *testing.T, before []Member) {
	t.Helper()
	for _, to := range a.members {
		if to.HasWarmedUp(a.config) {
			t.Fatalf("%s has to warm up a task in which it has no lag", to.ID)
		}
		for _, from := range before {
			for id := range from.Tasks.Active.Intersect(to.Tasks.Active).All() {
				i, _ := strconv.Atoi(id.Subtopology)
				ready := func(m Member) bool { return m.ProcessID == to.ProcessID && m.Offsets[id] == largeState }
				if a.subtopologies[i].Stateful && from.ProcessID != to.ProcessID && !slices.ContainsFunc(before, ready) {
					t.Fatalf("%v moved from %s to %s, which lacks its state", id, from.ID, to.ID)
				}
			}
		}
	}
}

func TestWhenATaskWarmsUp(t *testing.T) {
	id := ID{"0", 1}
	at := func(sum int64) map[ID]int64 { return map[ID]int64{id: sum} }
	for name, c := range map[string]struct {
		processed     int64
		offsets, ends map[ID]int64
		want          bool
	}{
		"little input":               {100, map[ID]int64{}, nil, false},
		"much input":                 {101, map[ID]int64{}, nil, true},
		"a client without offsets":   {largeState, nil, nil, false},
		"much input, no state":       {largeState, map[ID]int64{}, at(0), false},
		"within the acceptable lag":  {largeState, at(400), at(500), false},
		"beyond the acceptable lag":  {0, at(399), at(500), true},
		"sums that are not known":    {largeState, at(math.MaxInt64), at(math.MaxInt64), true},
		"its own state, still fresh": {largeState, at(largeState), nil, false},
	} {
		targets := Assign([]Subtopology{{"0", 2, true}}, []Member{
			{ProcessID: "a", Tasks: Assignment{Active: SetOf(ID{"0", 0}, id)}},
			{ProcessID: "b", Offsets: c.offsets, EndOffsets: c.ends},
		}, Config{WarmupReplicas: 2, AcceptableRecoveryLag: 100, Processed: func(ID) int64 { return c.processed }})
		if targets[1].Warmup.Has(id) != c.want || targets[1].Active.Has(id) == c.want {
			t.Errorf("%s: the new member got %+v", name, targets[1])
		}
	}
}

func TestTasksWithoutOwnerGoToTheirState(t *testing.T) {
	targets := Assign([]Subtopology{{"0", 3, true}}, []Member{
		{ProcessID: "a", Offsets: map[ID]int64{{"0", 1}: 5, {"0", -1}: 1, {"gone", 0}: 1}},
		{ProcessID: "b", Tasks: Assignment{Standby: SetOf(ID{"0", 0})}},
		{ProcessID: "c", Offsets: map[ID]int64{{"0", 0}: 9, {"0", 1}: 9}},
	}, Config{})
	for i, partition := range []int32{2, 0, 1} {
		if !targets[i].Active.Has(ID{"0", partition}) {
			t.Errorf("member %d got %v, want partition %d", i, targets[i].Active, partition)
		}
	}
}

func TestStandbyWithoutRoomTakesOverLargeState(t *testing.T) {
	orphan := ID{"0", 1}
	targets := Assign([]Subtopology{{"0", 2, true}}, []Member{
		{ProcessID: "a", Tasks: Assignment{Active: SetOf(ID{"0", 0}), Standby: SetOf(orphan)}},
		{ProcessID: "b", Offsets: map[ID]int64{}},
	}, Config{StandbyReplicas: 1, WarmupReplicas: 1, Processed: func(ID) int64 { return largeState }})
	if !targets[0].Active.Has(orphan) || !targets[1].Warmup.Has(orphan) {
		t.Errorf("got %+v", targets)
	}
}

func BenchmarkAssign(b *testing.B) {
	for _, instances := range []int32{100, 1000} {
		b.Run(fmt.Sprint(instances, " instances"), func(b *testing.B) {
			a := &application{config: Config{StandbyReplicas: 2, WarmupReplicas: 2}}
			for i := range 20 {
				a.subtopologies = append(a.subtopologies, Subtopology{strconv.Itoa(i), instances, true})
			}
			for i := range instances {
				if a.start(1); i == instances/2 {
					a.assign(b)
				}
			}
			for b.Loop() {
				Assign(a.subtopologies, a.members, a.config)
			}
		})
	}
}
