package schema

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
)

type sample struct {
	typ         Type
	text, value string
}

func samples() []sample {
	return []sample{
		{Avro, `"long"`, `-9223372036854775808`},
		{Avro, `{"type":"array","items":"float"}`, `[0.1,1e+30,"NaN","-Infinity",0]`},
		{Avro, `"bytes"`, `"a\u0000\u00ff\u0022"`},
		{Avro, `{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}`, `-12345678901234567890.50`},
		{Avro, `["null",{"type":"fixed","name":"D","size":4,"logicalType":"decimal","precision":6,"scale":1}]`, `1.5`},
		{Avro, `{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`, `"0123456789abcdef"`},
		{Avro, `["null",{"type":"long","logicalType":"timestamp-micros"}]`, `1700000000000001`},
		{Avro, `["int","long"]`, `{"long":1}`},
		{Avro, `["null",{"type":"map","values":"int"}]`, `{"map":{"map":1}}`},
		{Avro, `{"type":"map","values":"int"}`, `{"a":1,"b":2,"c":3,"d":4}`},
		{Avro, `{"type":"enum","name":"E","namespace":"my-db","symbols":["A","B"]}`, `"B"`},
		{Avro, withField(`{"type":"map","values":"R"},"default":{"k":{"a":{}}}`), `{"a":{}}`},
		{Avro, withField(`["null","R"]`), `{"a":{"a":null}}`},
		{Avro, withField(`"string","default":null`), `{"a":"é\n<"}`},
		{Protobuf, message(`int64 big_one = 1; repeated E e = 2; map<string, M> m = 3; enum E { A = 0; B = 1; }`),
			`{"big_one":"7","e":["B","A"],"m":{"k":{"big_one":"0","e":[],"m":{}}}}`},
		{Protobuf, message(`google.protobuf.Timestamp t = 1; google.protobuf.Any a = 2;`) +
			`import "google/protobuf/timestamp.proto"; import "google/protobuf/any.proto";`,
			`{"a":{"@type":"x/M","t":"2020-01-02T03:04:05Z","a":{"@type":"x/Unknown","value":"CAE="}}}`},
		{Protobuf, `message M { optional group G = 1 { required float f = 2; } extensions 9; } extend M { optional int32 e = 9; }`,
			`{"G":{"f":1.5},"[e]":3}`},
		{JSON, `{"properties":{"a":{"type":"integer"},"b":{"$ref":"#"}}}`, `{"b":{},"a":9007199254740993}`},
		{JSON, `{"$schema":"http://json-schema.org/draft-04/schema#","minimum":1,"exclusiveMinimum":true}`, `2`},
		{JSON, `{"multipleOf":0.01}`, `19.99`},
		{JSON, `{"pattern":"^\\u0061$"}`, `"a"`},
	}
}

func roundTrip(t *testing.T, s *Schema, value string) []byte {
	t.Helper()
	payload, err := s.Encode([]byte("id"), nil, []byte(" "+value))
	if err != nil || string(payload[:2]) != "id" {
		t.Errorf("%s with %s: %q, %v", value, s.Text(), payload, err)
		return nil
	}
	if got, err := s.Decode(nil, payload[2:], len(value)); string(got) != value {
		t.Errorf("%s became %s with %s: %v", value, got, s.Text(), err)
	}
	return payload[2:]
}

func TestRoundTrips(t *testing.T) {
	for _, c := range samples() {
		s := parse(t, c.typ, c.text)
		payload := roundTrip(t, s, c.value)
		if _, err := s.Decode(nil, payload, len(c.value)-1); len(c.value) > 1 && !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s exceeds the limit, but got %v", c.value, err)
		}
		for _, damaged := range [][]byte{payload[:max(len(payload)-1, 0)], append(payload, 0x78, 1)} {
			if got, err := s.Decode(nil, damaged, 0); err == nil && !json.Valid(damaged) {
				t.Errorf("the damaged payload %q of %s decodes as %s", damaged, c.value, got)
			}
		}
	}
}

func TestEncodeNamesWhatIsWrong(t *testing.T) {
	for want, c := range map[string]sample{
		`typo`:               {Avro, withField(`"int","default":1`), `{"typo":1}`},
		`amount`:             {Avro, record(`{"name":"amount","type":"int"}`), `{}`},
		`scale`:              {Avro, `{"type":"bytes","logicalType":"decimal","precision":5,"scale":1}`, `1.25`},
		`not a uuid`:         {Avro, `["null",{"type":"string","logicalType":"uuid"}]`, `"order-17"`},
		`milliseconds since`: {Avro, `{"type":"long","logicalType":"timestamp-millis"}`, `1799155100938000`},
		`days since`:         {Avro, `{"type":"int","logicalType":"date"}`, `20270105`},
		`no time of day`:     {Avro, `{"type":"int","logicalType":"time-millis"}`, `86400000`},
		`without quotes`:     {Avro, `["null",{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}]`, `{"bytes":"09"}`},
		`null does not fit`:  {Avro, `"double"`, `null`},
		`type float`:         {Avro, `"float"`, `1e39`},
		`type int`:           {Avro, `["null","int"]`, `2147483648`},
		`invalid JSON`:       {Avro, `"string"`, `"\ud800"`},
		`multiple of`:        {JSON, `{"multipleOf":0.01}`, `19.995`},
		`"other"`:            {Protobuf, message(`int32 a = 1;`), `{"other":1}`},
		`#/properties/a`:     {JSON, `{"properties":{"a":{"type":"string"}}}`, `{"a":1}`},
		`"extra"`:            {JSON, `{"additionalProperties":false}`, `{"extra":1}`},
		`exactly one`:        {JSON, `{"oneOf":[{},{}]}`, `1`},
		`cannot check`:       {JSON, `{"pattern":"(?=a"}`, `"a"`},
		`duplicate`:          {JSON, `{}`, `{"a":1,"a":2}`},
	} {
		if _, err := parse(t, c.typ, c.text).Encode(nil, nil, []byte(c.value)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s with %s: got %v, want %s", c.value, c.text, err, want)
		}
	}
}

func TestAvroInputKeepsItsMeaning(t *testing.T) {
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`
	for _, c := range [][3]string{
		{`{"type":"array","items":` + decimal + `}`, `["12.34",-1.28,1.28,-1.29,0,1e1]`, `[12.34,-1.28,1.28,-1.29,0.00,10.00]`},
		{`{"type":"int","logicalType":"date"}`, `2932896`, `2932896`},
		{`{"type":"string","logicalType":"uuid"}`, `"0B1F6C1E-52a4-4c0e-9d53-7f2a8e6b4c10"`, `"0B1F6C1E-52a4-4c0e-9d53-7f2a8e6b4c10"`},
		{withField(decimal + `,"default":"1"`), `{}`, `{"a":0.49}`},
		{`{"type":"bytes","logicalType":"decimal","precision":64,"scale":127}`, `"a"`, `"a"`},
		{`["float","long"]`, `9007199254740993`, `{"long":9007199254740993}`},
		{`["double","string"]`, `"NaN"`, `{"string":"NaN"}`},
		{`[{"type":"record","name":"E","namespace":null,"fields":[]},` + withField(`"int"`) + `]`, `{"a":1.0}`, `{"R":{"a":1}}`},
		{withField(`["null","int"]`), `{}`, `{"a":null}`},
		{"\ufeff/* \" */" + withField(`"string","default":"//"`) + "// end", `{}`, `{"a":"//"}`},
	} {
		s := parse(t, Avro, c[0])
		payload, err := s.Encode(nil, nil, []byte(c[1]))
		if got, _ := s.Decode(nil, payload, 0); string(got) != c[2] || !json.Valid([]byte(s.Text())) {
			t.Errorf("%s with %s became %s, want %s: %v", c[1], s.Text(), got, c[2], err)
		}
	}
}

func TestMessages(t *testing.T) {
	s := parse(t, Protobuf, proto3+`package p; message A {} message B { map<int32, A> m = 1; message C { int32 c = 1; } }`)
	for name, want := range map[string][]int{"": {0}, "B": {1}, "p.B.C": {1, 0}, ".p.A": {0}, "C": nil, "B.MEntry": nil} {
		if got, err := s.Message(name); !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("%q has the indexes %v, want %v: %v", name, got, want, err)
		}
	}
	for _, indexes := range [][]int{{1, 1}, {1, 0}} { // counted with and without the entry of the map
		if got, err := s.Decode(indexes, []byte{8, 5}, 0); string(got) != `{"c":5}` {
			t.Errorf("%v: got %s, %v", indexes, got, err)
		}
	}
	if _, err := s.Decode([]int{2}, nil, 0); err == nil {
		t.Error("a message that does not exist was decoded")
	}
}

func FuzzDecode(f *testing.F) {
	var schemas []*Schema
	for i, c := range samples() {
		schemas = append(schemas, parse(f, c.typ, c.text))
		payload, _ := schemas[i].Encode(nil, nil, []byte(c.value))
		f.Add(uint8(i), payload)
	}
	f.Fuzz(func(t *testing.T, i uint8, payload []byte) {
		text, err := schemas[int(i)%len(schemas)].Decode(nil, payload, 4096)
		if errors.Is(err, errPanic) || err == nil && (!json.Valid(text) || slices.Contains(text, '\n')) {
			t.Errorf("got %q, %v", text, err)
		}
	})
}

func FuzzParse(f *testing.F) {
	types := []Type{Avro, Protobuf, JSON}
	for _, c := range samples() {
		f.Add(uint8(slices.Index(types, c.typ)), c.text, c.value)
		f.Add(uint8(slices.Index(types, c.typ)), parse(f, c.typ, c.text).Serialized(), c.value)
	}
	for _, c := range changes() {
		f.Add(uint8(slices.Index(types, c.typ)), c.reader, `{"a":[1]}`)
	}
	f.Fuzz(func(t *testing.T, i uint8, text, value string) {
		typ := types[int(i)%len(types)]
		s, err := Parse(typ, text, nil)
		if err == nil {
			stored := parse(t, typ, s.Text())
			problems, compareErr := s.CanRead(stored, Options{})
			if len(problems) > 0 || compareErr != nil && !errors.Is(compareErr, ErrTooComplex) ||
				stored.Fingerprint(false) != s.Fingerprint(false) {
				t.Errorf("the schema differs from itself: %v, %v", problems, compareErr)
			}
			_, err = s.Encode(nil, nil, []byte(value))
		}
		if errors.Is(err, errPanic) && typ != Protobuf {
			t.Error(err)
		}
	})
}

func BenchmarkDecode(b *testing.B) {
	for typ, text := range map[Type]string{Avro: withField(`"string"`), Protobuf: message(`string a = 1;`), JSON: `{}`} {
		b.Run(string(typ), func(b *testing.B) {
			s := parse(b, typ, text)
			payload, err := s.Encode(nil, nil, []byte(`{"a":"`+strings.Repeat("x", 100)+`"}`))
			b.ReportAllocs()
			for err == nil && b.Loop() {
				_, err = s.Decode(nil, payload, 0)
			}
			if err != nil {
				b.Fatal(err)
			}
		})
	}
}
