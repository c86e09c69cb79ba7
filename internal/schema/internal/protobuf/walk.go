package protobuf

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

type (
	message   = descriptorpb.DescriptorProto
	field     = descriptorpb.FieldDescriptorProto
	enum      = descriptorpb.EnumDescriptorProto
	enumValue = descriptorpb.EnumValueDescriptorProto
)

func eachMessage(messages []*message, visit func(*message)) {
	for _, m := range messages {
		visit(m)
		eachMessage(m.NestedType, visit)
	}
}

// eachField includes extensions.
func eachField(file *descriptorpb.FileDescriptorProto, visit func(*field)) {
	fields := slices.Clone(file.Extension)
	eachMessage(file.MessageType, func(m *message) { fields = append(append(fields, m.Field...), m.Extension...) })
	for _, f := range fields {
		visit(f)
	}
}

func eachEnum(file *descriptorpb.FileDescriptorProto, visit func(*enum)) {
	enums := slices.Clone(file.EnumType)
	eachMessage(file.MessageType, func(m *message) { enums = append(enums, m.EnumType...) })
	for _, e := range enums {
		visit(e)
	}
}

// eachDeclaration visits a descriptor and all that it declares.
func eachDeclaration(d protoreflect.Message, visit func(protoreflect.Message)) {
	visit(d)
	for f, value := range d.Range {
		for i := 0; f.IsList() && f.Message() != nil && i < value.List().Len(); i++ {
			eachDeclaration(value.List().Get(i).Message(), visit)
		}
	}
}

// editOptions visits the options of all declarations, and removes those that are empty afterwards.
func editOptions(file *descriptorpb.FileDescriptorProto, edit func(options protoreflect.Message)) {
	eachDeclaration(file.ProtoReflect(), func(d protoreflect.Message) {
		f := d.Descriptor().Fields().ByName("options")
		if f == nil || !d.Has(f) {
			return
		}
		options := d.Mutable(f).Message()
		edit(options)
		if proto.Size(options.Interface()) == 0 {
			d.Clear(f)
		}
	})
}

func isEntry(m *message) bool { return m.GetOptions().GetMapEntry() }

func shortTypeName(f *field) string { return string(protoreflect.FullName(f.GetTypeName()).Name()) }

// sortBy is stable.
func sortBy[T any, K cmp.Ordered](list []T, key func(T) K) {
	slices.SortStableFunc(list, func(a, b T) int { return cmp.Compare(key(a), key(b)) })
}

// moveLast moves the matching elements behind the others, and keeps the order of both.
func moveLast[T any](list []T, matches func(T) bool) {
	sortBy(list, func(element T) int {
		if matches(element) {
			return 1
		}
		return 0
	})
}
