package schema

import (
	"cmp"
	"errors"
	"fmt"
	"unicode/utf8"

	"gregor/internal/files/textfile"
	"gregor/internal/schema/internal/avro"
	"gregor/internal/schema/internal/jsonschema"
	"gregor/internal/schema/internal/limit"
	"gregor/internal/schema/internal/protobuf"
)

// Type is the format of a schema, spelled as in the REST API. The empty Type means Avro.
type Type string

// The formats.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

// The limits on schemas and records.
const (
	MaxSize        = limit.Size    // bytes of one schema
	MaxReferences  = 1000          // direct and indirect references
	MaxTotalSize   = 8 << 20       // bytes of a schema with its references
	MaxDecodedSize = limit.Decoded // bytes of a record as JSON
)

var (
	// ErrTooLarge means that a schema or a record exceeds a limit on size or nesting.
	ErrTooLarge = limit.ErrTooLarge
	// ErrTooComplex means that an operation would take too many steps.
	ErrTooComplex = limit.ErrTooComplex
)

// Reference is the text of a schema that another one refers to by Name.
type Reference struct{ Name, Text string }

// Schema is a parsed schema. It is safe for concurrent use.
type Schema struct {
	typ    Type
	text   string
	size   int
	parsed format
}

type format interface {
	Fingerprint(normalize bool) [32]byte
	Decode(indexes []int, payload []byte, maxSize int) ([]byte, error)
	Encode(dst []byte, indexes []int, json []byte) ([]byte, error)
}

// Parse parses a schema. refs holds its direct and indirect references, each after those that it needs. If a name occurs
// more than once, the last text counts. A Protobuf schema is the text of a .proto file or a FileDescriptorProto in base64.
func Parse(t Type, text string, refs []Reference) (*Schema, error) {
	return parseSchema(t, text, refs, false)
}

// ParseAgain is Parse for what that has accepted before. It is cheaper, because it may leave out the checks.
func ParseAgain(t Type, text string, refs []Reference) (*Schema, error) {
	return parseSchema(t, text, refs, true)
}

func parseSchema(t Type, text string, refs []Reference, known bool) (_ *Schema, err error) {
	defer contain(&err)
	text = textfile.TrimMark(text)
	var names []string
	texts := map[string]string{}
	for _, ref := range refs {
		if _, seen := texts[ref.Name]; !seen {
			names = append(names, ref.Name)
		}
		texts[ref.Name] = textfile.TrimMark(ref.Text)
	}
	s := &Schema{typ: cmp.Or(t, Avro), text: text}
	if s.size, err = totalSize(text, texts); err != nil {
		return nil, err
	}
	if !utf8.ValidString(text) {
		return nil, errors.New("the schema is not valid UTF-8")
	}
	switch s.typ {
	case Avro:
		s.parsed, s.text, err = avro.Parse(text, names, texts, known)
	case Protobuf:
		s.parsed, s.text, err = protobuf.Parse(text, texts)
	case JSON:
		s.parsed, err = jsonschema.Parse(text, texts)
	default:
		err = fmt.Errorf("unknown schema type %q: use AVRO, PROTOBUF or JSON", t)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

func totalSize(text string, refs map[string]string) (int, error) {
	total := len(text)
	for _, ref := range refs {
		total += len(ref)
	}
	return total, cmp.Or(
		limit.Check(len(text), MaxSize, "bytes in the schema"),
		limit.Check(len(refs), MaxReferences, "direct and indirect references"),
		limit.Check(total, MaxTotalSize, "bytes in the schema and its references"))
}

// Type returns the format, which is never empty.
func (s *Schema) Type() Type { return s.typ }

// Text returns the schema as it was given, but without a byte order mark or the comments of an Avro schema. A Protobuf
// descriptor is printed as a .proto file. An Avro schema loses the spellings that Java refuses and, unless it has
// references, its repeated definitions.
func (s *Schema) Text() string { return s.text }

// Serialized returns a Protobuf schema as a FileDescriptorProto in base64, and the text of any other.
func (s *Schema) Serialized() string {
	if p, ok := s.parsed.(*protobuf.Schema); ok {
		return p.Serialized()
	}
	return s.text
}

// Size estimates the bytes of memory that s holds.
func (s *Schema) Size() int {
	size := 8<<10 + 48*s.size
	switch parsed := s.parsed.(type) {
	case *avro.Schema:
		size = 1<<10 + 2*s.size + parsed.Size()
	case *jsonschema.Schema:
		size = max(size, parsed.Size())
	}
	return size
}

// Fingerprint is equal for schemas with the same references that differ only in spelling, such as white space. With
// normalize, it also ignores every order that has no meaning. It may change between releases, so do not store it.
func (s *Schema) Fingerprint(normalize bool) [32]byte { return s.parsed.Fingerprint(normalize) }

// Options changes the rules of CanRead.
type Options struct {
	// Lenient lets a JSON schema add a property to an open object, drop one from a closed object, and close an object.
	Lenient bool
}

// CanRead returns reasons why s cannot read data that was written with writer, or none if it can. An error means that
// there is no verdict.
func (s *Schema) CanRead(writer *Schema, opts Options) (problems []string, err error) {
	defer contain(&err)
	if s.typ != writer.typ {
		return []string{fmt.Sprintf("the reader's schema type is %s, but the writer's is %s", s.typ, writer.typ)}, nil
	}
	switch reader := s.parsed.(type) {
	case *avro.Schema:
		problems, err = reader.CanRead(writer.parsed.(*avro.Schema))
	case *protobuf.Schema:
		problems, err = reader.CanRead(writer.parsed.(*protobuf.Schema))
	case *jsonschema.Schema:
		problems, err = reader.CanRead(writer.parsed.(*jsonschema.Schema), opts.Lenient)
	}
	for i, problem := range problems {
		problems[i] = shorten(problem)
	}
	return problems, err
}

// Warnings describes changes since old that CanRead accepts, although they can alter the values that a reader sees.
func (s *Schema) Warnings(old *Schema) []string {
	if s.typ != Avro || old.typ != Avro {
		return nil
	}
	return s.parsed.(*avro.Schema).ChangedScales(old.parsed.(*avro.Schema))
}
