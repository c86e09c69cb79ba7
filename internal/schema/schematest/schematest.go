package schematest

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// Source makes the choices of a generator.
type Source struct {
	random *rand.Rand
	noise  *rand.Rand // if set, it overrides some of the choices
}

// New returns the source for a seed.
func New(seed uint64) *Source { return &Source{random: rand.New(rand.NewPCG(seed, 0))} }

// N returns a number below n.
func (s *Source) N(n int) int {
	choice := s.random.IntN(n)
	if s.noise != nil && s.noise.IntN(10) == 0 {
		return s.noise.IntN(n)
	}
	return choice
}

func (s *Source) pick(options ...string) string { return options[s.N(len(options))] }

// fork returns the source for one part of a schema, so that a change in that part leaves the others as they are.
func (s *Source) fork() *Source {
	part := New(s.random.Uint64())
	part.noise = s.noise
	return part
}

// some joins a random subset of parts with commas.
func (s *Source) some(parts ...string) string {
	var kept []string
	for _, part := range parts {
		if s.N(3) > 0 {
			kept = append(kept, part)
		}
	}
	return strings.Join(kept, ",")
}

// Pair returns two schemas that differ in a few choices.
func Pair(seed uint64, generate func(*Source) string) (a, b string) {
	a = generate(New(seed))
	noise := rand.New(rand.NewPCG(seed, 1))
	for b = a; b == a; {
		changed := New(seed)
		changed.noise = noise
		b = generate(changed)
	}
	return a, b
}

// Avro generates a record, which may be recursive.
func Avro(s *Source) string {
	return `{"type":"record","name":"n.R","fields":[` +
		s.some(avroField(s.fork(), "a", 2), avroField(s.fork(), "b", 1), `{"name":"next","type":["null","n.R"],"default":null}`) + `]}`
}

func avroName(s *Source, name string) string {
	return strings.ReplaceAll(s.pick(`"name":"@"`, `"name":"@"`, `"name":"@2"`, `"name":"@2","aliases":["@"]`), "@", name)
}

func avroField(s *Source, name string, depth int) string {
	typ, other := avroType(s.fork(), name+"T", depth), `{"type":"fixed","size":3,"name":"`+name+`U"}`
	return `{` + avroName(s, name) + `,"type":` + s.pick(typ, typ, `["null",`+typ+`],"default":null`, `[`+typ+`,`+other+`]`) + `}`
}

func avroType(s *Source, name string, depth int) string {
	named := avroName(s, name) + s.pick("", "", "", `,"namespace":"other"`)
	switch s.N(5 + 3*min(depth, 1)) {
	case 0:
		return `{"type":"enum",` + named + `,"symbols":` + s.pick(`["A"]`, `["B","A"]`, `["A","C"],"default":"A"`) + `}`
	case 1:
		return `{"type":"fixed",` + named + `,"size":` + s.pick("1", "2") + `}`
	case 2:
		return `{"type":"bytes","logicalType":"decimal","precision":` + s.pick("5", "9") + `,"scale":` + s.pick("1", "2") + `}`
	case 5:
		return s.pick(`{"type":"array","items":`, `{"type":"map","values":`) + avroType(s.fork(), name, depth-1) + `}`
	case 6, 7:
		return `{"type":"record",` + named + `,"fields":[` +
			s.some(avroField(s.fork(), name+"a", depth-1), avroField(s.fork(), name+"b", depth-1)) + `]}`
	}
	return s.pick(`"boolean"`, `"int"`, `"long"`, `"float"`, `"double"`, `"string"`, `"bytes"`, `{"type":"int","logicalType":"date"}`)
}

// Protobuf generates a file whose first message is M.
func Protobuf(s *Source) string {
	bodies := map[string]string{}
	for number := 1; number <= 4; number++ {
		typ := s.pick("int32", "uint64", "bool", "E", "sint32", "sint64", "string", "bytes", "fixed32", "sfixed64", "float", "N")
		field := fmt.Sprintf("%s %s%d = %[3]d", typ, s.pick("a", "b"), number)
		switch label := s.pick("optional", "optional", "required", "repeated", "x", "x", "y", "absent"); {
		case label == "repeated" && typ != "N" && typ != "string" && typ != "bytes":
			bodies["M"] += "repeated " + field + " [packed = true]; "
		case label == "x", label == "y", label == "absent":
			bodies[label] += field + "; "
		default:
			bodies["M"] += label + " " + field + "; "
		}
	}
	for _, oneof := range []string{"x", "y"} {
		if bodies[oneof] != "" {
			bodies["M"] += "oneof " + oneof + " { " + bodies[oneof] + "} "
		}
	}
	return "message M { " + bodies["M"] + "} enum E { A = 0; } message N { " + s.pick("optional", "required") + " int32 n = 1; }"
}

// JSON generates a schema of draft 7, which may be recursive.
func JSON(s *Source) string { return jsonSchema(s, 2) }

func jsonSchema(s *Source, depth int) string {
	keywords := []string{`"type":` + s.pick(`"integer"`, `"number"`, `["string","null"]`, `"object"`, `["object","array"]`),
		s.pick(`"minimum":`, `"exclusiveMinimum":`, `"maximum":`, `"exclusiveMaximum":`, `"multipleOf":`, `"minLength":`,
			`"maxLength":`, `"minItems":`, `"maxItems":`, `"minProperties":`, `"maxProperties":`) + s.pick("1", "2"),
		s.pick(`"enum":[1,"a"]`, `"enum":[1,"a",null,{}]`, `"const":1`, `"pattern":"a"`, `"pattern":"b"`, `"uniqueItems":true`,
			`"required":["a"]`, `"required":["a","b"]`, `"dependencies":{"a":["b"]}`)}
	own := keywords[s.N(len(keywords))]
	if depth == 0 {
		return `{` + own + `}`
	}
	part := func() string { return jsonSchema(s.fork(), s.N(depth)) }
	member := func() string { return s.pick(part(), part(), "true", "false", `{"$ref":"#"}`) }
	switch s.N(7) {
	case 0:
		return `{` + s.some(own, s.pick(`"anyOf":[`, `"allOf":[`)+part()+`,`+part()+`]`, `"not":`+part()) + `}`
	case 1:
		return `{` + s.some(own, `"anyOf":[`+part()+`,`+part()+`]`, `"allOf":[`+part()+`]`) + `}`
	case 2:
		return `{` + s.some(`"if":`+part(), `"then":`+part(), `"else":`+part(), `"propertyNames":`+part()) + `}`
	case 3:
		return `{` + s.some(own, `"items":`+s.pick(member(), `[`+member()+`]`), `"additionalItems":`+member(), `"contains":`+part()) + `}`
	}
	return `{` + s.some(own, `"properties":{`+s.some(`"a":`+member(), `"b":`+member())+`}`, `"additionalProperties":`+member(),
		`"patternProperties":{`+s.pick(`"^a":`, `"b$":`)+member()+`}`) + `}`
}

// JSONValue generates a value from the names and numbers that the schemas of JSON use.
func JSONValue(s *Source, depth int) string {
	switch s.N(1 + 2*depth) {
	case 0, 3:
		return s.pick(`null`, `true`, `0`, `1`, `1.5`, `2`, `3`, `""`, `"a"`, `"bb"`, `"abc"`)
	case 1:
		return `[` + s.some(JSONValue(s, depth-1), JSONValue(s, depth-1), `1`) + `]`
	}
	return `{` + s.some(`"a":`+JSONValue(s, depth-1), s.pick(`"b":`, `"ab":`, `"c":`)+JSONValue(s, depth-1)) + `}`
}
