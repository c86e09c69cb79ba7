package schematest

import (
	"fmt"
	"strings"
)

// ProtoFile generates a file with nested messages, maps, enums and options in any order.
func ProtoFile(s *Source) string {
	syntax, label := `syntax = "proto3";`, ""
	if s.N(3) == 0 {
		syntax, label = s.pick(`syntax = "proto2";`, ""), "optional "
	}
	return syntax + s.pick("", "package shop;", "package my-db.public;") + s.shuffled(
		`import "google/protobuf/timestamp.proto";`, `import `+s.pick("", "public ")+`"google/protobuf/descriptor.proto";`,
		`option java_package = `+protoString(s)+`;`, `option optimize_for = SPEED;`,
		`extend google.protobuf.FieldOptions { `+label+`Rule rule = 50002; repeated double limits = 50001; }`,
		fmt.Sprintf(`message Rule { %sstring text = 1; repeated double bounds = 2; repeated Rule all = 3; %[1]sRule not = 4; }`, label),
		`service S { rpc Get(A) returns (stream B); }`,
		protoMessage(s, "A", label, 2), protoMessage(s, "B", label, 1))
}

func (s *Source) shuffled(parts ...string) string {
	for i := range parts {
		j := s.N(i + 1)
		parts[i], parts[j] = parts[j], parts[i]
	}
	return "\n" + strings.Join(parts, "\n") + "\n"
}

func protoString(s *Source) string {
	return s.pick(`"a.b"`, `"Zoë 日本"`, `"it's"`, "\"a\u00a0b\"", `"1e+3 <x>"`)
}

func protoMessage(s *Source, name, label string, depth int) string {
	number := func() string { return s.pick("1", "-2.5", "1e30", "1e-9", "25000000") }
	option := s.pick("deprecated = true", `json_name = "other"`, `(limits) = `+number()+`, (limits) = 7`,
		`(confluent.field_meta) = { doc: `+protoString(s)+`, tags: ["x", "y"], params: [{key: "s", value: "2"}, {key: "p", value: "9"}] }`,
		`(rule) = { bounds: [`+number()+`, 3], all: [{text: "a"}, {text: "b"}], not: {text: `+protoString(s)+`} }`, `(rule).text = "t"`)
	choices := []string{
		`map<string, string> labels = 2;`, `map<int32, A> by_id = 3;`, `optional google.protobuf.Timestamp at = 4;`,
		`oneof x {` + s.shuffled(`string x1 = 6;`, `B x2 = 9;`) + `}`, `oneof y { bytes y1 = 5; }`,
		`repeated int32 user_id = 7;`, `optional int64 ` + s.pick("userId", "user", "owner") + ` = 8;`,
		`reserved 40, 20 to 25;`, `reserved 30;`, `reserved "z", "q";`,
		`enum E { NONE = 0;` + s.shuffled(`E1 = 1;`, `E2 = 2;`, `E3 = -3;`, `reserved 9;`, `reserved 7;`) + `}`,
		`enum F { ` + s.pick("NONE", "F0", "F00") + ` = 0; }`,
	}
	if label != "" {
		choices = append(choices, `required string s = 10 [default = `+protoString(s)+`];`,
			`optional double d = 11 [default = `+s.pick(number(), "-inf")+`];`, `extensions 100 to max;`)
	}
	for i := 0; depth > 0 && i < 4; i++ {
		choices = append(choices, protoMessage(s, fmt.Sprint(name, i), label, depth-1))
	}
	parts := []string{label + "int32 in_" + name + " = 1 [" + option + "];"}
	for _, choice := range choices {
		if s.N(2) == 0 {
			parts = append(parts, choice)
		}
	}
	return "message " + name + " {" + s.shuffled(parts...) + "}"
}
