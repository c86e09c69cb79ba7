package registry

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/jars"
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

func TestAvroVerdictsAgreeWithJava(t *testing.T) {
	count := uint64(500)
	if long.Enabled() {
		count = 10_000
	}
	pairs := knownDifferences()
	for seed := range count {
		reader, writer := schematest.Pair(seed, schematest.Avro)
		pairs = append(pairs, pair{reader: reader, writer: writer})
	}
	var input strings.Builder
	for _, p := range pairs {
		fmt.Fprintf(&input, "%s\t%s\n", p.reader, p.writer)
	}
	classPath, err := jars.Avro().Compile(t.Context(), filepath.Join(harness.CompatDir(t), "java", "AvroVerdicts.java"))
	check(t, err)
	java := strings.Split(run(t, input.String(), jars.Java(t.Context(), classPath, "AvroVerdicts").Args...), "\n")

	_, url := start(t)
	compatible := 0
	for i, p := range pairs {
		subject := fmt.Sprintf("/subjects/pair%d/versions", i)
		var registered, found struct{ ID int }
		call(t, url+subject, map[string]string{"schema": p.writer}, &registered)
		want, printed, _ := strings.Cut(java[i], "\t")
		// Java's serializers send a schema as their library prints it.
		if call(t, url+subject, map[string]string{"schema": printed}, &found); found != registered {
			t.Errorf("these have different ids:\n%s\n%s", p.writer, printed)
		}
		var verdict struct {
			Compatible bool `json:"is_compatible"`
			Messages   []string
		}
		call(t, url+"/compatibility"+subject+"/1?verbose=true", map[string]string{"schema": p.reader}, &verdict)
		if agrees := verdict.Compatible == (want == "COMPATIBLE"); agrees == p.differs {
			t.Errorf("Java says %s, and gregor says %v\nreader %s\nwriter %s", want, verdict, p.reader, p.writer)
		}
		if verdict.Compatible {
			compatible++
		}
	}
	if t.Logf("%d of %d pairs are compatible", compatible, len(pairs)); min(compatible, len(pairs)-compatible) < len(pairs)/10 {
		t.Error("one verdict is too rare to be tested")
	}
}
