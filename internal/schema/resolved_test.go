package schema

import (
	"strings"
	"testing"

	"gregor/internal/schema/schematest"
	"gregor/internal/seedtest"
)

func TestReprints(t *testing.T) {
	const enum, decimal = `{"type":"enum","name":"n.E","symbols":`, `{"type":"bytes","logicalType":"decimal","precision":5,"scale":`
	for _, c := range []struct {
		a, b              string
		plain, normalized bool
	}{
		{`{"type":"string","doc":"d","name":"n","size":3}`, `"string"`, true, true},
		{`"double","default":"0.0"`, `"double","default":0.0`, true, true},
		{`["null","float"],"default":0.1`, `["null","float"],"default":0.10000000149011612`, true, true},
		{`"int","aliases":["c","b","c"],"order":"ASCENDING"`, `"int","aliases":["b","c"]`, true, true},
		{`["null","int"],"default":"null"`, `["null","int"]`, false, true},

		{`["null","string"],"default":"null"`, `["null","string"]`, false, false},
		{`"double","default":0.1`, `"double","default":0.10000000149011612`, false, false},
		{`"double","default":0.0`, `"double","default":-0.0`, false, false},
		{`"string","default":"1.0"`, `"string","default":"1"`, false, false},
		{`["long","float"],"default":9007199254740992`, `["long","float"],"default":9007199254740993`, false, false},
		{`["int","long"]`, `["long","int"]`, false, false},
		{`"int","doc":"d"`, `"int"`, false, false},
		{`"int","order":"ignore"`, `"int"`, false, false},
		{`{"type":"int","connect.type":"int8"}`, `"int"`, false, false},
		{decimal + `1}`, decimal + `2}`, false, false},
		{enum + `["A","B"]}`, enum + `["B","A"]}`, false, false},
		{enum + `["A"],"default":"A"}`, enum + `["A"]}`, false, false},
		{enum + `["A"],"aliases":[".F"]}`, enum + `["A"],"aliases":["F"]}`, false, true},
	} {
		a, b := parse(t, Avro, withField(c.a)).Reprint(), parse(t, Avro, withField(c.b)).Reprint()
		if a == nil || b == nil || a.Matches(b, false) != c.plain || a.Matches(b, true) != c.normalized {
			t.Errorf("%s and %s: equal is %t, and %t with normalize", c.a, c.b, a.Matches(b, false), a.Matches(b, true))
		}
	}
}

// These random schemas have nothing that Java drops.
func TestPrintingKeepsEveryDifference(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 300, 50) {
		first, second := schematest.Pair(seed, schematest.Avro)
		a, b := parse(t, Avro, first), parse(t, Avro, second)
		if a.Reprint().Matches(b.Reprint(), true) != (a.Fingerprint(true) == b.Fingerprint(true)) {
			t.Fatalf("the fingerprints disagree on\n%s\n%s", first, second)
		}
		if resolved := must(a.Resolved()); parse(t, Avro, resolved).Fingerprint(false) != a.Fingerprint(false) {
			t.Fatalf("%s\nbecame\n%s", first, resolved)
		}
	}
}

func TestRepeatedAvroDefinitions(t *testing.T) {
	const enum = `{"type":"enum","name":"E","symbols":["A","B"]}`
	other := func(typ string) string { return strings.Replace(withField(typ), `"R"`, `"S"`, 1) }
	refs := []Reference{{"R", withField(enum)}, {"S", other(enum)}}
	want := `[` + withField(enum) + `,` + other(`"E"`) + `]`
	s := parse(t, Avro, `["R","S"]`, refs...)
	roundTrip(t, s, `{"S":{"a":"B"}}`)
	for _, got := range []string{must(s.Resolved()), parse(t, Avro, `[`+refs[0].Text+`,`+refs[1].Text+`]`).Text()} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	refs[1].Text = strings.Replace(refs[1].Text, `"A","B"`, `"B","A"`, 1)
	if _, err := Parse(Avro, `["R","S"]`, refs); err == nil || !strings.Contains(err.Error(), "E has two different") {
		t.Errorf("got %v", err)
	}
}

func TestAmbiguousAvroNameIsNotPrinted(t *testing.T) {
	const text = `[{"type":"fixed","name":"F","size":1},{"type":"record","name":"n.R","fields":[{"name":"a","type":"F"}]},
		{"type":"fixed","name":"n.F","size":2}]`
	if s := parse(t, Avro, text); s.Reprint() != nil || must(s.Resolved()) != text {
		t.Errorf("it became %s", must(s.Resolved()))
	}
}
