package features

import (
	"time"

	"gregor/compat/bench/work"
)

// side does the work of a subject or of a baseline once, and checks its result.
type side func() cost

// row is one comparison.
type row struct {
	name    string
	turns   int // of each side in a round
	clock   func(cost) time.Duration
	prepare func(*scene) (subject, baseline side)
}

func rows() []row {
	cpu := func(c cost) time.Duration { return c.broker + c.command }
	wall := func(c cost) time.Duration { return c.wall }
	return []row{
		{"find-single", 3, cpu, search{records: 80_000, perBatch: 1}.prepare},
		{"find-ten", 3, cpu, search{records: 150_000, perBatch: 10}.prepare},
		{"find-many", 3, cpu, search{records: 150_000, perBatch: 3000, text: "harbour"}.prepare},
		{"lookup-wide", 3, cpu, wideLookup},
		{"avro-check", 3, cpu, transitiveCheck},
		{"queue-first", 3, wall, firstJob},
		{"produce-json-schema", 3, cpu, produceWithSchema},
		{"export-schemas", 3, cpu, exportSchemas},
		{"decode-protobuf", 3, cpu, decodeProtobuf},
		{"delay-scattered", 1, cpu, scatteredDelays},
		{"dump-json", 3, cpu, dumpJSON},
		{"produce-one", 15, cpu, produceOne},
		{"import", 3, cpu, importData},
		{"logins", 3, cpu, logins},
		{"find-cold", 3, wall, search{records: 300_000, perBatch: 10, cold: true}.prepare},
		{"lookup-cold", 3, wall, coldLookup},
		{"restore-wide", 1, cpu, restoreWide},
		{"check-queues", 3, cpu, checkQueues},
		{"download", 3, cpu, downloadMatches},
		{"dump-text", 3, cpu, dumpText},
	}
}

// Workloads returns a workload for each row.
func Workloads() (all []work.Workload) {
	for _, r := range rows() {
		all = append(all, workload(r.name, r.measure))
	}
	return all
}

func workload(name string, script func(*scene) (work.Values, error)) work.Workload {
	run := func(e *work.Env) (work.Values, error) { return play(e, script) }
	return work.Workload{Name: name, Stage: work.Start, Alone: true, Run: run}
}

func (r row) measure(s *scene) (work.Values, error) {
	subject, baseline := r.prepare(s)
	s.do(s.Settle)
	sides := map[bool]side{true: subject, false: baseline}
	return s.Compare(r.turns, func(subject bool) ([]float64, error) {
		if s.err != nil {
			return nil, s.err
		}
		took := r.clock(sides[subject]())
		return []float64{took.Seconds() * 1e3}, s.err
	}, r.name+"/ms")
}
