package protobuf

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"slices"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/protoutil"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Serialized returns the FileDescriptorProto in base64.
func (s *Schema) Serialized() string { return s.serialized }

// Fingerprint covers the descriptor, which has no comments. With normalize, the order of imports and fields does not count.
func (s *Schema) Fingerprint(normalize bool) [32]byte {
	if normalize {
		return s.normalized
	}
	return s.plain
}

func (s *Schema) serialize(linked linker.File) error {
	file := proto.CloneOf(protoutil.ProtoFromFileDescriptor(linked))
	for _, service := range file.Service {
		for _, method := range service.Method {
			if proto.Size(method.Options) == 0 {
				method.Options = nil // a method may end in {} or in a semicolon
			}
		}
	}
	// The printer gathers the extensions of one message into one block.
	byExtendee := func(a, b *descriptorpb.FieldDescriptorProto) int {
		return cmp.Compare(a.GetExtendee(), b.GetExtendee())
	}
	slices.SortStableFunc(file.Extension, byExtendee)
	eachMessage(file.MessageType, func(m *descriptorpb.DescriptorProto) { slices.SortStableFunc(m.Extension, byExtendee) })
	options := proto.MarshalOptions{Deterministic: true}
	raw, err := options.Marshal(file)
	if err != nil {
		return err
	}
	s.serialized, s.plain = base64.StdEncoding.EncodeToString(raw), sha256.Sum256(raw)

	for _, i := range file.PublicDependency {
		file.Dependency[i] += "\x00public"
	}
	file.PublicDependency, file.WeakDependency = nil, nil
	slices.Sort(file.Dependency)
	eachMessage(file.MessageType, sortFields)
	raw, err = options.Marshal(file)
	s.normalized = sha256.Sum256(raw)
	return err
}

// sortFields orders the fields by number, and with them the oneofs and map entries. Other messages keep their positions.
func sortFields(m *descriptorpb.DescriptorProto) {
	slices.SortFunc(m.Field, func(a, b *descriptorpb.FieldDescriptorProto) int {
		return cmp.Compare(a.GetNumber(), b.GetNumber())
	})
	oneofs, moved := m.OneofDecl, map[int32]*int32{}
	m.OneofDecl = nil
	for _, field := range m.Field {
		if field.OneofIndex == nil {
			continue
		}
		old := field.GetOneofIndex()
		if moved[old] == nil {
			moved[old] = proto.Int32(int32(len(m.OneofDecl)))
			m.OneofDecl = append(m.OneofDecl, oneofs[old])
		}
		field.OneofIndex = moved[old]
	}
	entries := slices.DeleteFunc(slices.Clone(m.NestedType), func(nested *descriptorpb.DescriptorProto) bool {
		return !nested.GetOptions().GetMapEntry()
	})
	slices.SortFunc(entries, func(a, b *descriptorpb.DescriptorProto) int { return cmp.Compare(a.GetName(), b.GetName()) })
	for i, nested := range m.NestedType {
		if nested.GetOptions().GetMapEntry() {
			m.NestedType[i], entries = entries[0], entries[1:]
		}
	}
}
