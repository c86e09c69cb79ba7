package protobuf

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"gregor/internal/schema/internal/limit"
)

// Message returns the indexes of a message of the file. The empty name stands for the first one.
func (s *Schema) Message(name string) (indexes []int, err error) {
	messages := s.file.Messages()
	if messages.Len() == 0 {
		return nil, errors.New("the schema declares no message")
	}
	if name == "" {
		return []int{0}, nil
	}
	local := strings.TrimPrefix(strings.TrimPrefix(name, "."), string(s.file.Package())+".")
	var m protoreflect.MessageDescriptor
	for part := range strings.SplitSeq(local, ".") {
		m = messages.ByName(protoreflect.Name(part))
		if m == nil || m.IsMapEntry() {
			return nil, fmt.Errorf("the schema has no message %.200q; its first is %s", name, s.file.Messages().Get(0).FullName())
		}
		indexes, messages = append(indexes, m.Index()), m.Messages()
	}
	if rival := s.rival(m, indexes); rival != nil {
		return nil, fmt.Errorf("some clients would read %s as %s; register the file with its maps below the nested messages",
			m.FullName(), rival.FullName())
	}
	return indexes, nil
}

// MessageName is the inverse of Message.
func (s *Schema) MessageName(indexes []int) (string, error) {
	m, err := s.messageAt(indexes, ownOrder)
	if err != nil {
		return "", err
	}
	return string(m.FullName()), nil
}

// Decode returns a message in Protobuf's JSON form, with the field names of the schema and with zero values. Where
// writers count maps in different ways, the payload must fit exactly one of the messages that the indexes can mean.
func (s *Schema) Decode(indexes []int, payload []byte, maxSize int) (text []byte, _ error) {
	m, err := s.messageAt(indexes, ownOrder)
	if err == nil {
		text, err = s.decode(m, payload, maxSize)
	}
	rival := s.rival(m, indexes)
	if rival == nil || errors.Is(err, limit.ErrTooLarge) {
		return text, err
	}
	other, otherErr := s.decode(rival, payload, maxSize)
	switch {
	case errors.Is(otherErr, limit.ErrTooLarge):
		return nil, otherErr
	case otherErr != nil:
		return text, err
	case err != nil:
		return other, nil
	}
	return nil, fmt.Errorf("clients count the schema's maps differently, so depending on its writer it is %s %.1000s or %s %.1000s",
		m.FullName(), text, rival.FullName(), other)
}

func (s *Schema) decode(descriptor protoreflect.MessageDescriptor, payload []byte, maxSize int) ([]byte, error) {
	if text, ok := s.transcode(descriptor, payload, maxSize); ok {
		return text, nil
	}
	return s.decodeWithLibrary(&inspection{types: s.types, maxSize: maxSize}, descriptor, payload, 0)
}

func (s *Schema) decodeWithLibrary(
	check *inspection, descriptor protoreflect.MessageDescriptor, payload []byte, depth int,
) ([]byte, error) {
	if err := check.message(descriptor, payload, depth); err != nil {
		return nil, err
	}
	message := dynamicpb.NewMessage(descriptor)
	if err := (proto.UnmarshalOptions{Resolver: s.types}).Unmarshal(payload, message); err != nil {
		return nil, err
	}
	text, err := protojson.MarshalOptions{Resolver: s.types, UseProtoNames: true, EmitDefaultValues: true}.Marshal(message)
	if err != nil {
		return nil, err
	}
	var compact bytes.Buffer // protojson varies its white space on purpose
	err = json.Compact(&compact, text)
	return compact.Bytes(), err
}

// Encode appends the binary form of a message in Protobuf's JSON form.
func (s *Schema) Encode(dst []byte, indexes []int, text []byte) ([]byte, error) {
	descriptor, err := s.messageAt(indexes, ownOrder)
	if err != nil {
		return nil, err
	}
	message := dynamicpb.NewMessage(descriptor)
	if err := (protojson.UnmarshalOptions{Resolver: s.types}).Unmarshal(text, message); err != nil {
		return nil, err
	}
	// Equal keys must have equal bytes, for partitioning and compaction.
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, message)
}
