package registry

import (
	"fmt"
	"testing"

	"gregor/compat/internal/long"
	"gregor/internal/schema/schematest"
)

type pair struct {
	reader, writer string
	differs        bool // gregor's verdict is known to be the opposite of Java's
}

// knownDifferences are those that docs/reference/schema-formats.md lists.
func knownDifferences() []pair {
	record := func(name, fields string) string {
		return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
	}
	const a = `{"name":"a","type":"int"}`
	return []pair{
		{record("R", `{"name":"a","type":"int","default":null}`), record("R", ``), true},
		{`[` + record("x.R", a) + `,` + record("y.R", ``) + `]`, record("x.R", ``), true},
	}
}

func (p avroProof) verdicts(t *testing.T) {
	count := uint64(500)
	if long.Enabled() {
		count = 10_000
	}
	pairs := knownDifferences()
	for seed := range count {
		reader, writer := schematest.Pair(seed, schematest.Avro)
		pairs = append(pairs, pair{reader: reader, writer: writer})
	}
	compatible := 0
	for i, c := range pairs {
		subject := fmt.Sprint("pair", i, "/versions")
		// Java's serializers send a schema as their library prints it.
		if printed := p.java(t, "print", c.writer); p.post(t, subject, c.writer, nil) != p.post(t, subject, printed, nil) {
			t.Errorf("these have different ids:\n%s\n%s", c.writer, printed)
		}
		want := p.java(t, "verdict", c.reader, c.writer)
		var verdict struct {
			Compatible bool `json:"is_compatible"`
			Messages   []string
		}
		call(t, p.url+"/compatibility/subjects/"+subject+"/1?verbose=true", map[string]string{"schema": c.reader}, &verdict)
		if agrees := verdict.Compatible == (want == "COMPATIBLE"); agrees == c.differs {
			t.Errorf("Java says %s, and gregor says %v\nreader %s\nwriter %s", want, verdict, c.reader, c.writer)
		}
		if verdict.Compatible {
			compatible++
		}
	}
	if t.Logf("%d of %d pairs are compatible", compatible, len(pairs)); min(compatible, len(pairs)-compatible) < len(pairs)/10 {
		t.Error("one verdict is too rare to be tested")
	}
}
