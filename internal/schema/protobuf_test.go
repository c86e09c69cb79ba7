package schema

import (
	"encoding/base64"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
)

const smallint = `[(confluent.field_meta) = { params: [{ key: "connect.type", value: "int16" }] }]`

func TestFilesThatOnlyJavaAccepts(t *testing.T) {
	for text, value := range map[string]string{
		message(`int32 a = 1 `+smallint+`;`) + `package io.confluent.shop;`: `{"a":3}`,
		message(`confluent.type.Decimal a = 1 [(confluent.field_meta) = { params: [{ value: "8", key: "precision" },
			{ value: "2", key: "scale" }] }];`) + `import "confluent/type/decimal.proto";`: `{"a":{"value":"AQ==","precision":8,"scale":2}}`,
		message(`google.protobuf.Timestamp a = 1; optional int32 b = 2 `+smallint+`;`) +
			`import "google/protobuf/timestamp.proto";`: `{"a":"2020-01-01T00:00:00Z","b":0}`,
		message(`.my-db.2024.M.N a = 1; map<string, N> b = 2; message N {}`) + `package my-db.2024;`: `{"a":{},"b":{"k":{}}}`,
		message(`int32 user_id = 1; int32 userId = 2;`):                                              `{"user_id":1,"userId":2}`,
		message(`A a = 1; B b = 2;`) + `enum A { NONE = 0; X = 1; } enum B { X = 0; NONE = 1; }`:     `{"a":"X","b":"NONE"}`,
		message(`E a = 1; enum E { a = 0; A = 1; E_A = 2; }`):                                        `{"a":"A"}`,
		message(`E a = 1; enum E { BAD = -1; OK = 0; }`):                                             `{"a":"BAD"}`,
		`message M { optional B b = 1 [default = X]; optional float f = 2 [default = 1.5e-3];
			enum A { X = 0; } enum B { Y = 0; X = 1; } }`: `{"b":"X"}`,
		message(`repeated tagsEntry tags = 1;
			message tagsEntry { option map_entry = true; string key = 1; int32 value = 2; }`): `{"tags":{"k":1}}`,
	} {
		s := parse(t, Protobuf, text)
		roundTrip(t, s, value)
		printed := parse(t, Protobuf, s.Serialized())
		if printed.Fingerprint(false) != s.Fingerprint(false) || strings.Contains(printed.Text()+descriptorOf(s).String(), "gregor") {
			t.Errorf("%s\nbecame\n%s", text, printed.Text())
		}
	}
}

func TestFilesThatJavaRefusesToo(t *testing.T) {
	for _, body := range []string{
		`int32 a = 1; int32 a = 2;`, `int32 a_b = 1; int32 aB = 2; int32 aB = 3;`, `enum E { A = 0; A = 1; }`,
		`int32 a-b = 1;`, `my-db.Missing a = 1;`,
	} {
		if _, err := Parse(Protobuf, message(body), nil); err == nil || strings.Contains(err.Error(), "gregor") {
			t.Errorf("%s: got %v", body, err)
		}
	}
}

func TestConfluentsDescriptorLacksTheImportOfItsOptions(t *testing.T) {
	s := parse(t, Protobuf, message(`int32 a = 1 `+smallint+`;`))
	file := descriptorOf(s)
	file.Dependency = nil
	printed := parse(t, Protobuf, base64.StdEncoding.EncodeToString(must(proto.Marshal(file))))
	if printed.Fingerprint(false) != s.Fingerprint(false) {
		t.Errorf("got %s", printed.Text())
	}
}

func TestDescriptorIsFoundWithoutItsCustomOptions(t *testing.T) {
	const option = `import "google/protobuf/descriptor.proto"; extend google.protobuf.FieldOptions { bool secret = 50000; }`
	stored := parse(t, Protobuf, message(`int32 a = 1;`)+option).Indexes()
	text := parse(t, Protobuf, message(`int32 a = 1 [(secret) = true];`)+option)
	if stored.CanStandFor(text.Indexes(), true) || !stored.CanStandFor(parse(t, Protobuf, text.Serialized()).Indexes(), false) {
		t.Error("only a descriptor may lose its options")
	}
}

func TestIndexesCountWrittenMessages(t *testing.T) {
	const events = `message Credited { int32 credit = 1; } message Debited { int32 debit = 1; }`
	for body, want := range map[string]string{
		`map<int32, M> a = 1;`: `{"debit":100}`,
		`repeated AEntry a = 1; message AEntry { option map_entry = true; int32 key = 1; M value = 2; }`: `{"credit":100}`,
	} {
		text := parse(t, Protobuf, message(body+events))
		printed := parse(t, Protobuf, text.Serialized())
		if got, err := printed.Decode([]int{0, 1}, []byte{8, 100}, 0); string(got) != want {
			t.Errorf("%s: got %s, %v", printed.Text(), got, err)
		}
		if got, err := text.Decode([]int{0, 1}, []byte{8, 100}, 0); err == nil || strings.Count(err.Error(), `:100}`) != 2 {
			t.Errorf("%s: got %s, %v, want an error with both readings", body, got, err)
		}
	}
}

func TestMessageThatOthersWouldMisreadIsNotWritten(t *testing.T) {
	const labels, events = `map<int32, M> a = 1;`, `message Credited {} message Debited {}`
	for body, refused := range map[string]bool{labels + events: true, events + labels: false} {
		if _, err := parse(t, Protobuf, message(body)).Message("M.Debited"); (err != nil) != refused {
			t.Errorf("%s: got %v", body, err)
		}
	}
}

func TestUnknownOptionsCountInTheFingerprint(t *testing.T) {
	with := func(option string) *Schema {
		return parse(t, Protobuf, message(`option (m) = true; int32 a = 1 [deprecated = true, `+option+`];
enum E { X = 0 [(v) = -1.5]; }`)+`option (scalapb.options).name = "x";`)
	}
	s := with(`(validate.rules).int32 = {gt: 1 lt: 5}`)
	roundTrip(t, s, `{"a":3}`)
	for option, same := range map[string]bool{
		`(validate.rules).int32 = { gt: 1, lt: 5 }`: true, `(validate.rules).int32 = {gt: 5 lt: 1}`: false, `(x) = 1`: false,
	} {
		if o := with(option); (o.Fingerprint(false) == s.Fingerprint(false)) != same || s.Indexes().SameFile(o.Indexes()) != same {
			t.Errorf("%s: want same = %v", option, same)
		}
	}
	if !s.Indexes().CanStandFor(parse(t, Protobuf, s.Serialized()).Indexes(), false) {
		t.Error("the served descriptor is not found")
	}
}

func TestEnumsOfTwoFilesShareAValue(t *testing.T) {
	ref := Reference{Name: "a.proto", Text: `package p; enum A { NONE = 0; X = 1; }`}
	s := parse(t, Protobuf, `package p; import "a.proto"; enum B { X = 0; NONE = 1; }
message M { optional A a = 1 [default = X]; optional B b = 2; }`, ref)
	roundTrip(t, s, `{"a":"X","b":"NONE"}`)
	if printed := parse(t, Protobuf, s.Serialized(), ref); printed.Fingerprint(false) != s.Fingerprint(false) {
		t.Errorf("got %s", printed.Text())
	}
}

func TestImportedMessageMayMoveToAnotherPackage(t *testing.T) {
	in := func(pkg, typ string) *Schema {
		return parse(t, Protobuf, message(pkg+`.N n = 1;`)+`import "n.proto";`,
			Reference{Name: "n.proto", Text: proto3 + `package ` + pkg + `; message N { ` + typ + ` a = 1; }`})
	}
	for typ, want := range map[string]int{"int32": 0, "string": 1} {
		if problems, err := in("new-db", typ).CanRead(in("old", "int32"), Options{}); len(problems) != want || err != nil {
			t.Errorf("%s: got %v, %v", typ, problems, err)
		}
	}
}
