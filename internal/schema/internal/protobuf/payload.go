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
	for part := range strings.SplitSeq(local, ".") {
		m := messages.ByName(protoreflect.Name(part))
		if m == nil || m.IsMapEntry() {
			return nil, fmt.Errorf("the schema has no message %.200q; its first is %s", name, s.file.Messages().Get(0).FullName())
		}
		indexes, messages = append(indexes, m.Index()), m.Messages()
	}
	return indexes, nil
}

// Decode returns a message in Protobuf's JSON form, with the field names of the schema and with zero values. If the indexes
// lead to no message that the payload fits, its writer may have counted maps in another way.
func (s *Schema) Decode(indexes []int, payload []byte, maxSize int) ([]byte, error) {
	text, err := s.decode(indexes, ownOrder, payload, maxSize)
	if err != nil && s.indexes.shift != noShift && !errors.Is(err, limit.ErrTooLarge) {
		if text, err := s.decode(indexes, s.otherOrder, payload, maxSize); err == nil {
			return text, nil
		}
	}
	return text, err
}

func (s *Schema) decode(indexes []int, order counting, payload []byte, maxSize int) ([]byte, error) {
	descriptor, err := s.messageAt(indexes, order)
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
