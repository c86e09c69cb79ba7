package protobuf

import (
	"math"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const everyKind = `import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
import "google/protobuf/struct.proto";
enum Colour { RED = 0; BLUE = 1; }
message M {
	optional string text = 30; optional bytes data = 2; optional bool flag = 3; optional Colour colour = 4;
	repeated int32 a = 5; repeated sint32 b = 6; repeated uint32 c = 7; repeated fixed32 d = 8; repeated sfixed32 e = 9;
	repeated int64 f = 10; repeated sint64 g = 11; repeated uint64 h = 12; repeated fixed64 i = 13;
	repeated sfixed64 j = 14; repeated float k = 15; repeated double l = 16; repeated Colour colours = 17;
	repeated M children = 18; oneof choice { string one = 19; Plain other = 20; }
	map<string, M> by_name = 21; map<sint32, Colour> by_number = 22; map<bool, bytes> by_flag = 23;
	map<uint64, float> by_large = 24; map<int32, google.protobuf.NullValue> nulls = 27;
	optional google.protobuf.Timestamp at = 25; optional google.protobuf.Int64Value wrapped = 26;
}
`

func testSchemas(t testing.TB) (all []*Schema) {
	for _, text := range []string{
		`syntax = "proto3";` + everyKind + `message Plain { string s = 1; double d = 2; Colour c = 3; int64 n = 4; }`,
		`syntax = "proto2";` + everyKind + `message Plain { required string s = 1; optional float d = 2 [default = 7]; }`,
	} {
		s, _, err := Parse(text, nil)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
	return all
}

// randomPayload has fields in any order, sometimes twice, and numbers of any width.
func randomPayload(r *rand.Rand, m protoreflect.MessageDescriptor, depth int) (b []byte) {
	for _, i := range r.Perm(m.Fields().Len()) {
		f, times := m.Fields().Get(i), 1
		switch {
		case r.IntN(2+m.Fields().Len()/3) >= 2 || (depth > 3 && f.Message() != nil):
			continue
		case f.IsList() || f.IsMap() || r.IntN(40) == 0:
			times = r.IntN(4)
		}
		packed := f.IsList() && wireTypeOf(f) != protowire.BytesType && r.IntN(2) == 0
		var values []byte
		for range times {
			if !packed {
				values = protowire.AppendTag(values, f.Number(), wireTypeOf(f))
			}
			values = appendRandom(r, values, f, depth)
		}
		if packed {
			values = protowire.AppendBytes(protowire.AppendTag(nil, f.Number(), protowire.BytesType), values)
		}
		b = append(b, values...)
	}
	return b
}

func appendRandom(r *rand.Rand, b []byte, f protoreflect.FieldDescriptor, depth int) []byte {
	numbers := []uint64{
		0, 1, 2, 5_000_000, 7000, math.MaxUint64, 1 << 31, 1 << 63, 0x7f800000, 0xfff << 52, math.Float64bits(1e-7),
		r.Uint64(), r.Uint64() >> r.IntN(64),
	}
	number := numbers[r.IntN(len(numbers))]
	switch {
	case f.Message() != nil:
		return protowire.AppendBytes(b, randomPayload(r, f.Message(), depth+1))
	case wireTypeOf(f) == protowire.BytesType:
		texts := []string{"", "a", "b{", "\"<\\\n\x00\x7f", "é\u2028\ufffd", "[", "\xff"}
		return protowire.AppendString(b, texts[min(r.IntN(len(texts)), r.IntN(2*len(texts)))])
	case wireTypeOf(f) == protowire.Fixed32Type:
		return protowire.AppendFixed32(b, uint32(number))
	case wireTypeOf(f) == protowire.Fixed64Type:
		return protowire.AppendFixed64(b, number)
	}
	return protowire.AppendVarint(b, number)
}

// agrees reports whether the transcoder has taken a payload.
func agrees(t *testing.T, s *Schema, payload []byte) bool {
	m := s.file.Messages().Get(0)
	got, ok := s.transcode(m, payload, 1<<20)
	if !ok {
		return false
	}
	want, err := s.decodeWithLibrary(&inspection{types: s.types, maxSize: 1 << 30}, m, payload, 0)
	if err != nil || string(got) != string(want) {
		t.Fatalf("%x gives\n%s\nbut the library has\n%s, %v", payload, got, want, err)
	}
	return true
}

func TestTheTranscoderWritesWhatTheLibraryWrites(t *testing.T) {
	const payloads = 3000
	r := rand.New(rand.NewPCG(1, 2))
	for _, s := range testSchemas(t) {
		taken := 0
		for range payloads {
			if agrees(t, s, randomPayload(r, s.file.Messages().Get(0), 0)) {
				taken++
			}
		}
		if taken < payloads/3 {
			t.Errorf("the transcoder has taken only %d of %d payloads", taken, payloads)
		}
	}
}

func FuzzTranscode(f *testing.F) {
	schemas, r := testSchemas(f), rand.New(rand.NewPCG(3, 4))
	for range 20 {
		f.Add(randomPayload(r, schemas[0].file.Messages().Get(0), 0))
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		for _, s := range schemas {
			agrees(t, s, payload)
		}
	})
}
