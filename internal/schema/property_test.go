package schema

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/twmb/avro"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"gregor/internal/schema/schematest"
	"gregor/internal/testkit/seedtest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// eachCompatiblePair calls check for the random pairs that pass CanRead, and demands that both verdicts are common.
func eachCompatiblePair(t *testing.T, typ Type, generate func(*schematest.Source) string,
	check func(reader, writer *Schema, random *schematest.Source) error) {
	pairs, passed := 0, 0
	for seed := range seedtest.RangeShort(t, 1000, 100) {
		pairs++
		a, b := schematest.Pair(seed, generate)
		reader, writer := parse(t, typ, a), parse(t, typ, b)
		if problems := must(reader.CanRead(parse(t, typ, reader.Serialized()), Options{})); len(problems) > 0 {
			t.Fatalf("seed %d: %s cannot read itself: %q", seed, a, problems)
		}
		if len(must(reader.CanRead(writer, Options{}))) > 0 {
			continue
		}
		passed++
		if err := check(reader, writer, schematest.New(^seed)); err != nil {
			t.Fatalf("seed %d: %v\nreader %s\nwriter %s", seed, err, a, b)
		}
	}
	if passed < pairs/10 || passed > pairs*9/10 {
		t.Errorf("%d of %d pairs are compatible", passed, pairs)
	}
}

// This also compares Decode with the library's decoder.
func TestCompatibleAvroIsReadable(t *testing.T) {
	eachCompatiblePair(t, Avro, schematest.Avro, func(reader, writer *Schema, random *schematest.Source) error {
		written := avro.MustParse(writer.Text())
		// The library refuses to resolve another precision or scale, although the bytes are the same.
		widen := strings.NewReplacer(`"precision":5`, `"precision":9`, `"scale":1`, `"scale":2`).Replace
		resolved, err := avro.Resolve(avro.MustParse(widen(writer.Text())), avro.MustParse(widen(reader.Text())))
		for i := 0; i < 10 && err == nil; i++ {
			root := written.Root()
			payload := avroPayload(nil, root, root, random)
			text, decodeErr := writer.Decode(nil, payload, 0)
			again, encodeErr := writer.Encode(nil, nil, text)
			if string(again) != string(payload) {
				return fmt.Errorf("%q became %s and %q: %v", payload, text, again, cmp.Or(decodeErr, encodeErr))
			}
			var ours, theirs any
			must(written.Decode(payload, &theirs, avro.TaggedUnions()))
			must(0, written.DecodeJSON(text, &ours, avro.TaggedUnions()))
			if a, b := fmt.Sprint(ours), fmt.Sprint(theirs); a != b {
				return fmt.Errorf("%q decodes as %s, but as %s with the library", payload, a, b)
			}
			_, err = resolved.Decode(payload, new(any))
		}
		return err
	})
}

// avroPayload appends a random value. Twice a small number is its zigzag form.
func avroPayload(dst []byte, t, root *avro.SchemaNode, random *schematest.Source) []byte {
	switch t.Type {
	case "null":
		return dst
	case "boolean":
		return append(dst, byte(random.N(2)))
	case "int", "long":
		return append(dst, byte(random.N(128)))
	case "string", "bytes":
		return append(dst, 2, byte(random.N(128)))
	case "float", "double", "fixed":
		for range cmp.Or(t.Size, map[string]int{"float": 4, "double": 8}[t.Type]) {
			dst = append(dst, byte(random.N(127)))
		}
		return dst
	case "enum":
		return append(dst, byte(2*random.N(len(t.Symbols))))
	case "array":
		return append(avroPayload(append(dst, 2), t.Items, root, random), 0)
	case "map":
		return append(avroPayload(append(dst, 2, 2, 'k'), t.Values, root, random), 0)
	case "union":
		i := random.N(len(t.Branches))
		return avroPayload(append(dst, byte(2*i)), &t.Branches[i], root, random)
	case "record":
		for i := range t.Fields {
			dst = avroPayload(dst, &t.Fields[i].Type, root, random)
		}
		return dst
	}
	return avroPayload(dst, root, root, random)
}

func descriptorOf(s *Schema) *descriptorpb.FileDescriptorProto {
	var file descriptorpb.FileDescriptorProto
	must(0, proto.Unmarshal(must(base64.StdEncoding.DecodeString(s.Serialized())), &file))
	return &file
}

// Protobuf reads almost anything without an error, so this demands that each field that both schemas have arrives.
func TestCompatibleProtobufIsReadable(t *testing.T) {
	empty := func(s *Schema) *dynamicpb.Message {
		return dynamicpb.NewMessage(must(protodesc.NewFile(descriptorOf(s), nil)).Messages().ByName("M"))
	}
	eachCompatiblePair(t, Protobuf, schematest.Protobuf, func(reader, writer *Schema, random *schematest.Source) error {
		for range 5 {
			written, read := empty(writer), empty(reader)
			fill(written, random)
			payload := must(proto.Marshal(written))
			_, err := writer.Decode(nil, payload, 0)
			if err := cmp.Or(err, proto.Unmarshal(payload, read)); err != nil {
				return err
			}
			for field := range written.Range {
				if own := read.Descriptor().Fields().ByNumber(field.Number()); own != nil && !read.Has(own) {
					return fmt.Errorf("field %d of %v was lost", field.Number(), written)
				}
			}
		}
		return nil
	})
}

func fill(m protoreflect.Message, random *schematest.Source) {
	for i := range m.Descriptor().Fields().Len() {
		field := m.Descriptor().Fields().Get(i)
		if field.Cardinality() != protoreflect.Required && random.N(3) == 0 {
			continue
		}
		value := m.NewField(field)
		element := value
		if field.IsList() {
			element = value.List().NewElement()
			value.List().Append(element)
		}
		if field.Message() != nil {
			fill(element.Message(), random)
		}
		m.Set(field, value)
	}
}

// The judge is the library with the text of the schemas, which shares nothing with the parser under test.
func TestCompatibleJSONIsValid(t *testing.T) {
	judge := func(s *Schema) *jsonschema.Resolved {
		var parsed jsonschema.Schema
		must(0, json.Unmarshal([]byte(s.Text()), &parsed))
		parsed.Schema = "http://json-schema.org/draft-07/schema#"
		return must(parsed.Resolve(nil))
	}
	eachCompatiblePair(t, JSON, schematest.JSON, func(reader, writer *Schema, random *schematest.Source) error {
		read, written := judge(reader), judge(writer)
		for range 60 {
			var value any
			text := []byte(schematest.JSONValue(random, 2))
			must(0, json.Unmarshal(text, &value))
			invalid := written.Validate(value)
			if _, err := writer.Encode(nil, nil, text); (err == nil) != (invalid == nil) {
				return fmt.Errorf("for %s, Encode says %v, but the library says %v", text, err, invalid)
			}
			if err := read.Validate(value); invalid == nil && err != nil {
				return fmt.Errorf("%s: %w", text, err)
			}
		}
		return nil
	})
}
