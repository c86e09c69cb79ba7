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
	for part := range strings.SplitSeq(local, ".") {
		m := messages.ByName(protoreflect.Name(part))
		if m == nil || m.IsMapEntry() {
			return nil, fmt.Errorf("the schema has no message %.200q; its first is %s", name, s.file.Messages().Get(0).FullName())
		}
		indexes, messages = append(indexes, m.Index()), m.Messages()
	}
	return indexes, nil
}

// messageAt counts the entries of maps among the nested messages, as the descriptor and Python's serializer do. If that
// leads to no message, it counts without them, as JavaScript's does.
func (s *Schema) messageAt(indexes []int) (protoreflect.MessageDescriptor, error) {
	if len(indexes) == 0 {
		indexes = []int{0}
	}
	for _, skipEntries := range []bool{false, true} {
		if m := follow(s.file.Messages(), indexes, skipEntries); m != nil {
			return m, nil
		}
	}
	return nil, fmt.Errorf("the schema has no message at the indexes %v", indexes)
}

func follow(messages protoreflect.MessageDescriptors, indexes []int, skipEntries bool) (m protoreflect.MessageDescriptor) {
	for _, index := range indexes {
		for i := 0; skipEntries && i <= index && i < messages.Len(); i++ {
			if messages.Get(i).IsMapEntry() {
				index++
			}
		}
		if index < 0 || index >= messages.Len() || messages.Get(index).IsMapEntry() {
			return nil
		}
		m = messages.Get(index)
		messages = m.Messages()
	}
	return m
}

// Decode returns a message in Protobuf's JSON form, with the field names of the schema and with zero values.
func (s *Schema) Decode(indexes []int, payload []byte, maxSize int) ([]byte, error) {
	descriptor, err := s.messageAt(indexes)
	if err != nil {
		return nil, err
	}
	check := inspection{types: s.types, maxSize: maxSize}
	if err := check.message(descriptor, payload, 0); err != nil {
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
	descriptor, err := s.messageAt(indexes)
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
