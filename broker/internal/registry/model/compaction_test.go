package model

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/testkit/seedtest"
)

// compact leaves the last record of each key below end, at its offset.
func compact(log []Record, end int, dropTombstones bool) []Record {
	log, seen := slices.Clone(log), map[string]bool{}
	for i, r := range slices.Backward(log[:end]) {
		if seen[string(r.Key)] || dropTombstones && r.Value == nil {
			log[i] = Record{}
		}
		seen[string(r.Key)] = true
	}
	return log
}

func (j *journal) changeAtRandom(random *rand.Rand) {
	subject := []string{"a", "b", ":.x:a"}[random.IntN(3)]
	k, either := VersionKey{subject, 1 + random.Int32N(4)}, random.IntN(2) == 0
	switch random.IntN(8) {
	case 0, 1, 2:
		text := fmt.Sprint("s", random.IntN(6))
		id, _ := j.NextID(ContextOf(subject), 0)
		if same := j.Similar(ContextOf(subject), text); len(same) > 0 {
			id = same[0].ID
		}
		if either {
			k.Number = 0
		}
		j.commit(j.PlanVersion(k, id, Content{Type: DefaultType, Text: text}))
	case 3, 4:
		j.commit(j.PlanDeleteVersion(k, either))
	case 5:
		j.commit(j.PlanDeleteSubject(subject, either))
	case 6:
		j.write(j.PlanConfig(subject, map[bool]Config{true: {LevelField: json.RawMessage(`"FORWARD"`)}}[either]))
	case 7:
		records, _ := j.PlanMode(subject, map[bool]Mode{true: Import}[either], true)
		j.write(records)
	}
}

func TestCompactionLeavesTheSameState(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 400, 20) {
		random := rand.New(rand.NewPCG(seed, 0))
		start := foreignLogs()[seed%4]
		j := load(parseLog(start.log))
		for step := range 40 {
			j.changeAtRandom(random)
			after := load(compact(j.log, max(0, len(j.log)-random.IntN(4)), random.IntN(2) == 0))
			if after.String() != j.String() {
				t.Fatalf("seed %d after %s, step %d:\nbefore %v\n after %v\n%s", seed, start.name, step, j, after, j.log)
			}
			// In the default context, the other registries have deleted ids without a trace.
			if before, _ := j.NextID(".x", 0); before != after.highest[".x"]+1 {
				t.Fatalf("seed %d, step %d: ids below %d would be given out again", seed, step, before)
			}
			if random.IntN(5) == 0 { // a new leader
				j = after
			}
		}
	}
}
