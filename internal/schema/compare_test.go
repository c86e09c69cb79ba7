package schema

import (
	"strings"
	"testing"
)

type change struct {
	typ            Type
	writer, reader string
	problem        string // a part of the message, or "" if the reader can read
}

func changes() []change {
	decimal := func(rest string) string { return withField(`{"type":"bytes","logicalType":"decimal",` + rest + `}`) }
	nested := func(fields string) string {
		return withField(`["null",{"type":"array","items":{"type":"record","name":"S","fields":[` + fields + `]}}]`)
	}
	contains := func(rest string) string {
		return `{"$schema":"https://json-schema.org/draft/2020-12/schema","contains":{"type":"string"}` + rest + `}`
	}
	const (
		defaulted = `"required":["a"],"properties":{"a":{"type":"string","default":""}}}`
		mapOf     = `"additionalProperties":{"type":`
		enum      = `{"type":"enum","name":"E","symbols":`
		closed    = `{"additionalProperties":false`
		a         = `"properties":{"a":{"type":"string"}}}`
		modern    = `{"$schema":"https://json-schema.org/draft/2020-12/schema","unevaluatedProperties":false,"allOf":[`
	)
	return []change{
		{Avro, record(``), withField(`"int","default":1`), ""},
		{Avro, record(``), withField(`"int"`), "field a: the reader has no default"},
		{Avro, record(``), withField(`"int","default":null`), "default null does not fit the type int"},
		{Avro, record(``), withField(`["null","int"],"default":null`), ""},
		{Avro, record(``), withField(`["null","int"]`), "field a: the reader has no default"},
		{Avro, withField(`["null","int","string"]`), withField(`["long","null"]`), "the writer has the type string, and"},
		{Avro, record(`{"name":"a","type":"int"},{"name":"b","type":"int"}`), record(`{"name":"a","aliases":["b"],"type":"int"}`),
			"fields a and b both stand for it"},
		{Avro, record(``), withField(`"float","default":"1.5f"`), ""},
		{Avro, nested(``), nested(`{"name":"b","type":"int","default":"1"}`), `default "1" does not fit`},
		{Avro, withField(`"int"`), record(`{"name":"b","aliases":["a"],"type":["null","long"]}`), ""},
		{Avro, record(``), withField(enum + `["A"]},"default":"NONE"`), "correct the default"},
		{Avro, record(``), withField(`{"type":"record","name":"S","fields":[{"name":"e","type":` + enum + `["A"]},"default":"A"},
			{"name":"f","type":{"type":"fixed","name":"F","size":1}}]},"default":{"f":"x"}`), ""},
		{Avro, withField(`"long"`), withField(`"int"`), "field a: incompatible types (the reader has int, and the writer has long)"},
		{Avro, enum + `["A","B"]}`, enum + `["A"]}`, `"B"`},
		{Avro, enum + `["A","B"]}`, enum + `["A"],"default":"A"}`, ""},
		{Avro, record(``), `{"type":"record","name":"S","aliases":["R"],"fields":[]}`, ""},
		{Avro, record(``), `{"type":"record","name":"n.S","aliases":["R"],"fields":[]}`, "the names of the record differ"},
		{Avro, decimal(`"precision":5,"scale":2`), decimal(`"precision":9,"scale":2`), ""},
		{Avro, decimal(`"precision":5,"scale":2`), decimal(`"precision":5,"scale":3`), ""},

		{Protobuf, message(`int32 a = 1; string b = 2; M c = 3;`), message(`uint64 x = 1; repeated bytes b = 2; M d = 4;`), ""},
		{Protobuf, message(`int32 a = 1;`), message(`sint32 a = 1;`), "field M.a (number 1): the reader's type sint32"},
		{Protobuf, message(`int32 a = 1;`), message(`repeated int32 a = 1;`), "repeated"},
		{Protobuf, message(`optional int32 a = 1;`), message(`int32 a = 1;`), ""},
		{Protobuf, message(``), message(``) + `package p;`, "package"},
		{Protobuf, message(`message N {}`), message(``), "message M.N"},
		{Protobuf, message(`M a = 1;`), message(`N a = 1; message N {}`), "type M.N"},
		{Protobuf, message(`map<string, int32> a = 1;`), message(`map<string, int64> b = 1;`), ""},
		{Protobuf, message(`map<string, int32> a = 1;`), message(`map<string, M> a = 1;`), "value"},
		{Protobuf, `message M {}`, `message M { required int32 a = 1; }`, "reader requires"},
		{Protobuf, `message M { required int32 a = 1; }`, `message M {}`, "writer requires"},
		{Protobuf, message(`M a = 1;`), message(`oneof o { M a = 1; M b = 2; }`), ""},
		{Protobuf, message(`M a = 1; M b = 2;`), message(`oneof o { M a = 1; M b = 2; }`), "can set both"},
		{Protobuf, message(`oneof o { M a = 1; } M b = 2;`), message(`oneof o { M a = 1; M b = 2; }`), "can set both"},
		{Protobuf, message(`oneof o { M a = 1; M b = 2; }`), message(`oneof o { M a = 1; }`), "field M.b"},

		{JSON, closed + `}`, closed + `,` + a, ""},
		{JSON, `{` + a, `{}`, ""},
		{JSON, `{}`, `{` + a, `adds the property "a"`},
		{JSON, closed + `,` + a, closed + `}`, `lacks the writer's property "a"`},
		{JSON, `{}`, closed + `}`, "no additional properties"},
		{JSON, closed + `}`, closed + `,` + defaulted, ""},
		{JSON, `{` + a, `{` + defaulted, ""},
		{JSON, `{}`, `{` + defaulted, `adds the property "a"`},
		{JSON, `{}`, `{` + mapOf + `"string"}}`, "#/additionalProperties"},
		{JSON, `{` + mapOf + `"string"}}`, closed + `}`, "no additional properties"},
		{JSON, `{` + mapOf + `"string"}}`, `{` + mapOf + `"null"}}`, "type string"},
		{JSON, `{"allOf":[{}],` + mapOf + `"string"}}`, `{` + mapOf + `"null"}}`, "type string"},
		{JSON, contains(`,"minContains":10,"maxContains":20`), contains(`,"minContains":9,"maxContains":100`), ""},
		{JSON, contains(`,"minContains":2,"maxContains":3`), contains(``), ""},
		{JSON, contains(``), contains(`,"minContains":2`), "minContains 2"},
		{JSON, contains(``), contains(`,"maxContains":2`), "maxContains 2"},
		{JSON, contains(`,"maxContains":3`), contains(`,"maxContains":2`), "maxContains 2"},
		{JSON, `{}`, `{"required":["a"]}`, `requires the property "a"`},
		{JSON, `{` + a, `{"properties":{"a":{"oneOf":[{"type":"null"},{"type":"string"}]}}}`, ""},
		{JSON, `{` + a, `{"properties":{"a":{"oneOf":[{"type":"null"},{"maxLength":3}]}}}`, "#/properties/a/oneOf/1: the reader's maxLength 3"},
		{JSON, `{"type":["null","integer"]}`, `{"anyOf":[{"type":"number"},{"type":"null"}]}`, ""},
		{JSON, `{"type":"number"}`, `{"type":"integer"}`, "type number"},
		{JSON, `{"exclusiveMinimum":1,"multipleOf":0.3,"pattern":"a"}`, `{"minimum":1,"multipleOf":0.1}`, ""},
		{JSON, `{"minimum":1}`, `{"exclusiveMinimum":1}`, "exclusiveMinimum 1"},
		{JSON, `{"const":1.0}`, `{"enum":[1,"a"]}`, ""},
		{JSON, `{"enum":["a","b"]}`, `{"enum":["a"]}`, `"b"`},
		{JSON, `{"items":{"$ref":"#"},"maxItems":1}`, `{"items":{"$ref":"#"},"maxItems":2}`, ""},
		{JSON, closed + `,"patternProperties":{"(?!x)":{"type":"string"}},` + a, `{"patternProperties":{"(?!x)":{}},` + a, ""},
		{JSON, modern + `{` + a + `]}`, modern + `{}]}`, `lacks the writer's property "a"`},
		{JSON, modern + `{}]}`, modern + `{` + a + `]}`, ""},
	}
}

func TestCanRead(t *testing.T) {
	for _, c := range changes() {
		for _, lenient := range []bool{false, true} {
			want := c.problem
			for _, onlyStrict := range []string{"adds the", "lacks the", "no additional", "#/additionalProperties"} {
				if lenient && strings.HasPrefix(want, onlyStrict) {
					want = ""
				}
			}
			problems, err := parse(t, c.typ, c.reader).CanRead(parse(t, c.typ, c.writer), Options{Lenient: lenient})
			if got := strings.Join(problems, "\n"); err != nil || (got == "") != (want == "") || !strings.Contains(got, want) {
				t.Errorf("writer %s\nreader %s\nlenient=%t: got %q, %v; want %q", c.writer, c.reader, lenient, got, err, want)
			}
		}
	}
	const both = `{"type":"string"}`
	if problems, _ := parse(t, JSON, both).CanRead(parse(t, "", both), Options{}); len(problems) != 1 {
		t.Errorf("a change of format has the problems %q", problems)
	}
}
