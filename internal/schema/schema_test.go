package schema

import (
	"encoding/base64"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
)

const proto3 = `syntax = "proto3"; `

func parse(tb testing.TB, typ Type, text string, refs ...Reference) *Schema {
	tb.Helper()
	s, err := Parse(typ, text, refs)
	if err != nil {
		tb.Fatalf("%v in\n%.2000s", err, text)
	}
	return s
}

func record(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
func withField(typ string) string { return record(`{"name":"a","type":` + typ + `}`) }
func message(body string) string  { return proto3 + "message M { " + body + " }" }

func TestInvalidSchemas(t *testing.T) {
	for _, c := range []struct {
		typ        Type
		text, want string
	}{
		{"XML", `<a/>`, "AVRO, PROTOBUF or JSON"},
		{Avro, ``, "invalid JSON"},
		{Avro, "{\n,}", "line 2"},
		{Avro, `"int" "int"`, "follows"},
		{Avro, "\"\xff\"", "UTF-8"},
		{Avro, withField(`"Missing"`), "Missing"},
		{Avro, record(`{"name":"a-b","type":"int"}`), `"a-b"`},
		{Avro, withField(`"array","items":"int"`), "must be an object"},
		{Avro, `{"type":"fixed","name":"F","size":"4"}`, "without quotes"},
		{Protobuf, ``, "empty"},
		{Protobuf, `abcd`, "neither"},
		{Protobuf, message(`int32 a = 1; int32 b = 1;`), "same tag"},
		{Protobuf, message(`message E { option map_entry = true; }`), "key = 1"},
		{Protobuf, proto3 + `import "schema_test.go";`, "add a reference"},
		{Protobuf, proto3 + `import "default";`, "cycle"},
		{JSON, `7`, "must be an object"},
		{JSON, `{"properties":{"a":{"type":"text"}}}`, "#/properties/a/type"},
		{JSON, `{"minimum":1e999999999}`, "must be a number"},
		{JSON, `{"$ref":"https://example.invalid/a.json"}`, "add a reference"},
		{JSON, `{"$ref":"file:schema_test.go"}`, "add a reference"},
		{JSON, `{"$ref":"#/definitions/a"}`, "leads to nothing"},
		{JSON, `{"anyOf":[{"$ref":"#"}]}`, "refers to itself"},
	} {
		if _, err := Parse(c.typ, c.text, nil); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.text, err, c.want)
		}
	}
}

func TestFingerprints(t *testing.T) {
	for _, c := range []struct {
		typ               Type
		a, b              string
		plain, normalized bool
	}{
		{Avro, `"int"`, ` {"type": "int"}`, true, true},
		{Avro, `{"type":"record","name":"n.R","fields":[{"name":"a","type":["null","R"]}]}`,
			`{"name":"R","namespace":"n","type":"record","fields":[{"type":["null","n.R"],"name":"a"}]}`, true, true},
		{Avro, withField(`"int","aliases":["b","c"]`), withField(`"int","aliases":["c","b"]`), false, true},
		{Avro, withField(`"long","default":9007199254740992`), withField(`"long","default":9007199254740993`), false, false},
		{Avro, withField(`"int"`), withField(`"int","default":null`), false, false},
		{Avro, withField(`"int"`), withField(`"int","doc":"d"`), false, false},
		{Avro, `"int"`, `{"type":"int","logicalType":"date"}`, false, false},
		{Protobuf, message(`M a = 1;`), message("// comment\n .M a=1;"), true, true},
		{Protobuf, message(`optional int32 a = 1; optional M b = 2;`), message(`optional M b = 2; optional int32 a = 1;`), false, true},
		{Protobuf, message(`message A {} message B {}`), message(`message B {} message A {}`), false, false},
		{Protobuf, message(`map<string, M> a = 1;`),
			message(`repeated .M.AEntry a = 1; message AEntry { option map_entry = true; optional string key = 1; M value = 2; }`), true, true},
		{JSON, `{"minimum":0.00}`, `{"minimum":0}`, true, true},
		{JSON, `{"title":"a"}`, `{ "title": "\u0061" }`, true, true},
		{JSON, `{"minimum":1,"maximum":2}`, `{"maximum":2,"minimum":1}`, false, true},
		{JSON, `{"const":9007199254740992}`, `{"const":9007199254740993}`, false, false},
	} {
		a, b := parse(t, c.typ, c.a), parse(t, c.typ, c.b)
		for normalize, want := range map[bool]bool{false: c.plain, true: c.normalized} {
			if equal := a.Fingerprint(normalize) == b.Fingerprint(normalize); equal != want {
				t.Errorf("%s and %s with normalize=%t: equal is %t", c.a, c.b, normalize, equal)
			}
		}
	}
}

func TestDescriptorAndTextAreOneSchema(t *testing.T) {
	imports := proto3 + `import "confluent/types/decimal.proto"; import "confluent/type/variant.proto";`
	for name := range strings.FieldsSeq(`timeofday calendar_period color date datetime dayofweek decimal expr fraction
		interval latlng localized_text money month phone_number postal_address quaternion`) {
		imports += `import "google/type/` + name + `.proto";`
	}
	for _, text := range []string{
		imports + `message M { confluent.type.Decimal d = 1; google.type.Money m = 2; }`,
		message(`message Z {} map<string, Z> m = 9; message A { message B {} map<int32, B> m = 1; }
			oneof o { int32 y = 5; A x = 2; } optional string s = 1 [json_name = "t"]; reserved 20 to 30, 11; reserved "r";`),
		proto3 + `package a.b; option java_package = "c"; message Z {} enum F { Y = 0; X = 2; W = 1; } enum E { V = 0; }
			message A {} service S { rpc Get(Z) returns (stream A); rpc Add(Z) returns (A) {} }`,
		proto3 + `import "confluent/meta.proto"; message M {
			int32 a = 1 [(confluent.field_meta) = { tags: ["x", "y"], params: [{key: "k", value: "v"}] }]; }`,
		`message M { message N {} optional group G = 1 { required bytes b = 2 [default = "\x01{"]; } extensions 9 to max; }
			extend M { optional int32 e = 9; } message O { extensions 1; }
			extend O { optional int32 f = 1; } extend M { optional int32 h = 10; }`,
		`edition = "2023"; message M { int32 a = 1 [features.field_presence = IMPLICIT]; }`,
	} {
		original := parse(t, Protobuf, text)
		printed := parse(t, Protobuf, original.Serialized())
		if original.Text() != text || !strings.Contains(printed.Text(), "message ") ||
			printed.Fingerprint(false) != original.Fingerprint(false) {
			t.Errorf("%s\nbecame\n%s", text, printed.Text())
		}
	}
}

func TestDescriptorWithoutJSONNames(t *testing.T) {
	original := parse(t, Protobuf, message(`int32 order_id = 1; int32 _a__b_1c_ = 2;`))
	file := descriptorOf(original)
	for _, field := range file.MessageType[0].Field {
		field.JsonName = nil
	}
	generated := parse(t, Protobuf, base64.StdEncoding.EncodeToString(must(proto.Marshal(file))))
	if generated.Fingerprint(false) != original.Fingerprint(false) {
		t.Errorf("%s\nbecame\n%s", original.Text(), generated.Text())
	}
}

func TestReferences(t *testing.T) {
	for _, c := range []struct {
		typ          Type
		text, number string
		leaf, middle Reference
	}{
		{Avro, withField(`"n.Middle"`), "int",
			Reference{"n.Leaf", `{"type":"record","name":"n.Leaf","fields":[{"name":"c","type":"string"}]}`},
			Reference{"n.Middle", `{"type":"record","name":"n.Middle","fields":[{"name":"b","type":"Leaf"}]}`}},
		{Protobuf, message(`Middle a = 1;`) + `import "middle.proto";`, "int32",
			Reference{"leaf.proto", proto3 + `message Leaf { string c = 1; }`},
			Reference{"middle.proto", proto3 + `import "leaf.proto"; message Middle { Leaf b = 1; }`}},
		{JSON, `{"$id":"https://example.invalid/a","properties":{"a":{"$ref":"dir/middle.json"}}}`, "integer",
			Reference{"dir/leaf.json", `{"$id":"urn:leaf","x":{"properties":{"c":{"$ref":"#/y"}}},"y":{"type":"string"}}`},
			Reference{"dir/middle.json", `{"properties":{"b":{"$ref":"leaf.json#/x"}}}`}},
	} {
		s := parse(t, c.typ, c.text, c.leaf, c.middle, c.leaf)
		roundTrip(t, s, `{"a":{"b":{"c":"x"}}}`)
		c.leaf.Text = strings.Replace(c.leaf.Text, "string", c.number, 1)
		if problems, err := parse(t, c.typ, c.text, c.leaf, c.middle).CanRead(s, Options{}); len(problems) == 0 {
			t.Errorf("%s: a changed type in an indirect reference went unnoticed: %v", c.typ, err)
		}
	}
}

func TestParseAgainGivesTheSameSchemaForLess(t *testing.T) {
	text := record(series(300, `{"name":"f{i}","type":["null","string"],"default":null}`, ","))
	first, again := parse(t, Avro, text), must(ParseAgain(Avro, text, nil))
	if first.Fingerprint(false) != again.Fingerprint(false) || first.Size() != again.Size() {
		t.Error("the schemas differ")
	}
	// The registry keeps parsed schemas in 32 MiB, and a transitive check needs all versions of a subject.
	if first.Size() > 12*len(text) {
		t.Errorf("a text of %d bytes counts as %d", len(text), first.Size())
	}
}
