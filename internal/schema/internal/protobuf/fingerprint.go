package protobuf

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Serialized returns the FileDescriptorProto in base64.
func (s *Schema) Serialized() string { return s.serialized }

// Fingerprint covers the descriptor and the indexes of its messages, but no order that Java loses when it prints a file.
// With normalize, it also ignores the order of imports, fields, enum values and ranges.
func (s *Schema) Fingerprint(normalize bool) [32]byte {
	if normalize {
		return s.normalized
	}
	return s.plain
}

// serialize sets the served descriptor and the fingerprints. It changes file.
func (s *Schema) serialize(file *descriptorpb.FileDescriptorProto, unknownOptions []string, printed bool) (err error) {
	for _, service := range file.Service {
		for _, method := range service.Method {
			if proto.Size(method.Options) == 0 {
				method.Options = nil // a method may end in {} or in a semicolon
			}
		}
	}
	s.serialized, err = encodeBase64(file)
	digest := func() [32]byte {
		raw, failure := proto.MarshalOptions{Deterministic: true}.Marshal(file)
		err = cmp.Or(err, failure)
		return sha256.Sum256(raw)
	}
	x := &s.indexes
	x.positions = sha256.Sum256(positions(file))
	slices.Sort(unknownOptions)
	x.unknownOptions = sha256.Sum256([]byte(strings.Join(unknownOptions, "\n")))
	indexed := func(sum [32]byte) [32]byte {
		return sha256.Sum256(slices.Concat(sum[:], x.positions[:], x.unknownOptions[:]))
	}

	sortAsPrinted(file)
	s.plain = indexed(digest())
	sortAsNormalized(file)
	x.content = digest()
	s.normalized = indexed(x.content)
	if printed {
		editOptions(file, dropCustomOptions)
		x.bare = digest()
	}
	return err
}

// positions lists the indexes of the nested messages that no field implies.
func positions(file *descriptorpb.FileDescriptorProto) (list []byte) {
	eachMessage(file.MessageType, func(m *message) {
		implied := impliedIn(m)
		for i, nested := range m.NestedType {
			if implied[nested.GetName()] == nil {
				list = binary.AppendUvarint(list, uint64(i))
			}
		}
	})
	return list
}

func sortAsPrinted(file *descriptorpb.FileDescriptorProto) {
	const public = "\x00public"
	for _, i := range file.PublicDependency {
		file.Dependency[i] += public
	}
	file.PublicDependency, file.WeakDependency = nil, nil
	moveLast(file.Dependency, func(path string) bool { return strings.HasSuffix(path, public) })
	sortBy(file.Extension, (*field).GetExtendee)
	eachMessage(file.MessageType, func(m *message) {
		sortBy(m.Extension, (*field).GetExtendee)
		moveLast(m.Field, func(f *field) bool { return f.OneofIndex != nil && !f.GetProto3Optional() })
		moveLast(m.Field, func(f *field) bool { return f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP })
		implied := impliedIn(m)
		sortBy(m.NestedType, func(nested *message) string { return implied[nested.GetName()].GetName() })
	})
}

func sortAsNormalized(file *descriptorpb.FileDescriptorProto) {
	sortExtensions := func(list []*field) {
		sortBy(list, (*field).GetNumber)
		sortBy(list, (*field).GetExtendee)
	}
	slices.Sort(file.Dependency)
	sortExtensions(file.Extension)
	eachMessage(file.MessageType, func(m *message) {
		sortFields(m)
		sortExtensions(m.Extension)
		sortBy(m.ExtensionRange, (*descriptorpb.DescriptorProto_ExtensionRange).GetStart)
		sortBy(m.ReservedRange, (*descriptorpb.DescriptorProto_ReservedRange).GetStart)
		slices.Sort(m.ReservedName)
	})
	eachEnum(file, func(e *enum) {
		sortBy(e.Value, (*enumValue).GetName)
		sortBy(e.Value, (*enumValue).GetNumber)
		sortBy(e.ReservedRange, (*descriptorpb.EnumDescriptorProto_EnumReservedRange).GetStart)
		slices.Sort(e.ReservedName)
	})
}

func dropCustomOptions(options protoreflect.Message) {
	for option := range options.Range {
		if option.IsExtension() && option.Number() != metaNumber {
			options.Clear(option)
		}
	}
}

// sortFields orders the fields by number, and with them the oneofs.
func sortFields(m *message) {
	sortBy(m.Field, (*field).GetNumber)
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
}
