package schema

import (
	"strings"
	"testing"

	"gregor/internal/schema/schematest"
	"gregor/internal/testkit/seedtest"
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

func TestDecimalThatJavaIgnoresIsAnotherSchema(t *testing.T) {
	const decimal = `{"type":"bytes","logicalType":"decimal",`
	valid := parse(t, Avro, decimal+`"precision":5,"scale":2}`)
	for _, rest := range []string{`"precision":5,"scale":2.0}`, `"precision":5e0,"scale":2}`} {
		s := parse(t, Avro, decimal+rest)
		if s.Fingerprint(true) == valid.Fingerprint(true) || s.Reprint().Matches(valid.Reprint(), true) {
			t.Errorf("%s is taken for a decimal", rest)
		}
	}
}

func TestSpellingsThatJavaRefusesAreReplaced(t *testing.T) {
	money := Reference{"Money", `{"type":"fixed","name":"Money","size":8}`}
	for given, want := range map[string]string{
		`{"type":"Money"}`:                       `"Money"`,
		`["null",{"type":"R"}]`:                  `["null","R"]`,
		`{"type":"fixed","name":"F","size":2.0}`: `{"type":"fixed","name":"F","size":2}`,
		`"double","default":""`:                  `"double"`,
		`{"type":"float"},"default":"-inf"`:      `"float","default":"-Infinity"`,
		` "double","default":"NaN"`:              ` "double","default":"NaN"`,
		` {"type":"double"},"default":"1.5"`:     ` {"type":"double"},"default":"1.5"`,
	} {
		s := parse(t, Avro, withField(given), money)
		if s.Text() != withField(want) || s.Fingerprint(false) != parse(t, Avro, s.Text(), money).Fingerprint(false) {
			t.Errorf("%s became %s", given, s.Text())
		}
	}
}

func TestAnAliasOfTwoFieldsBelongsToTheLast(t *testing.T) {
	const fields = `{"type":"record","name":"R","fields":[
		{"name":"x","type":"string","aliases":["a"],"default":""},{"name":"y","type":"int","aliases":["a"]}]}`
	s := parse(t, Avro, fields)
	if problems := must(s.CanRead(parse(t, Avro, withField(`"int"`)), Options{})); len(problems) > 0 {
		t.Error(problems)
	}
	if s.Fingerprint(true) == parse(t, Avro, strings.Replace(fields, `"aliases":["a"],`, "", 1)).Fingerprint(true) {
		t.Error("the first alias does not count")
	}
}

func TestAnAliasThatNamesAnotherFieldReadsOnlyItsOwnSchema(t *testing.T) {
	const other = `"int"},{"name":"b","type":"int"`
	with, without := parse(t, Avro, withField(other+`,"aliases":["a"]`)), parse(t, Avro, withField(other))
	roundTrip(t, with, `{"a":1,"b":2}`)
	for pair, want := range map[[2]*Schema]int{{with, with}: 0, {with, without}: 1, {without, with}: 0} {
		if problems := must(pair[0].CanRead(pair[1], Options{})); len(problems) != want {
			t.Errorf("%s reads %s: got %q", pair[0].Text(), pair[1].Text(), problems)
		}
	}
}

func TestAvroThatJavaCouldNotParseIsNotResolved(t *testing.T) {
	const outer = `{"type":"record","name":"n.Outer","fields":[
		{"name":"a","type":{"type":"record","name":"Inner","namespace":"","fields":[{"name":"a","type":["null","n.Outer"]}]}}]}`
	ref := Reference{"n.Outer", outer}
	if _, err := parse(t, Avro, withField(`"n.Outer"`), ref).Resolved(); err != nil {
		t.Error(err)
	}
	if text, err := parse(t, Avro, withField(`"Inner"`), ref).Resolved(); err == nil {
		t.Errorf("got %s", text)
	}
}
