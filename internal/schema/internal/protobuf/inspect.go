package protobuf

import (
	"cmp"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"gregor/internal/schema/internal/limit"
)

// Estimates of the library's memory, in bytes.
const (
	messageCost = 256
	valueCost   = 32
)

// inspection walks a payload before the library decodes it. It refuses fields that the JSON would silently omit, and
// payloads that would take much more memory than the JSON may.
type inspection struct {
	types   resolver
	maxSize int
	cost    int
}

func (in *inspection) spend(n int) error {
	if in.cost += n; in.cost > 1<<20+4*in.maxSize {
		return limit.RecordTooLarge(in.maxSize)
	}
	return nil
}

func (in *inspection) message(m protoreflect.MessageDescriptor, data []byte, depth int) error {
	if err := limit.CheckDepth(depth); err != nil {
		return err
	}
	in.cost += messageCost
	for i := range m.Fields().Len() {
		in.cost += absentCost(m.Fields().Get(i))
	}
	var firstTwo [2][]byte
	for len(data) > 0 {
		number, wireType, n := protowire.ConsumeField(data)
		if n < 0 {
			return fmt.Errorf("the payload is not a %s: %w", m.FullName(), protowire.ParseError(n))
		}
		_, _, tagSize := protowire.ConsumeTag(data)
		value := data[tagSize:n]
		data = data[n:]
		switch wireType {
		case protowire.BytesType:
			value, _ = protowire.ConsumeBytes(value)
		case protowire.StartGroupType:
			value, _ = protowire.ConsumeGroup(number, value)
		}
		field := in.find(m, number)
		if field == nil || !accepts(field, wireType) {
			return fmt.Errorf("the payload has a field number %d that %s lacks, or declares with another type", number, m.FullName())
		}
		if err := in.field(field, value, depth); err != nil {
			return err
		}
		if number <= 2 {
			firstTwo[number-1] = value
		}
	}
	if m.FullName() == "google.protobuf.Any" {
		if packed := in.types.known(string(firstTwo[0])); packed != nil {
			return in.message(packed.Descriptor(), firstTwo[1], depth+1)
		}
	}
	return in.spend(0)
}

// absentCost is the size in JSON of a field that the payload omits.
func absentCost(field protoreflect.FieldDescriptor) int {
	switch {
	case field.HasPresence():
		return 1
	case field.Enum() != nil:
		return 8 + len(field.Name()) + len(field.Enum().Values().Get(0).Name())
	}
	return 8 + len(field.Name())
}

func (in *inspection) find(m protoreflect.MessageDescriptor, number protowire.Number) protoreflect.FieldDescriptor {
	if field := m.Fields().ByNumber(number); field != nil {
		return field
	}
	if extension, err := in.types.FindExtensionByNumber(m.FullName(), number); err == nil {
		return extension.TypeDescriptor()
	}
	return nil
}

func (in *inspection) field(field protoreflect.FieldDescriptor, value []byte, depth int) error {
	in.cost += valueCost + len(field.TextName())
	if oneof := field.ContainingOneof(); oneof != nil {
		in.cost += oneof.Fields().Len() // setting one field clears each of the others
	}
	switch wireType := wireTypeOf(field); {
	case field.IsMap() && field.MapValue().Message() != nil: // an entry without a value stands for an empty message
		return cmp.Or(in.message(field.MapValue().Message(), nil, depth), in.message(field.Message(), value, depth+1))
	case field.Message() != nil:
		return in.message(field.Message(), value, depth+1)
	case wireType == protowire.BytesType:
		return in.spend(2 * len(value))
	case wireType != protowire.VarintType:
		return in.spend(len(value) / 4 * valueCost)
	}
	for number, n := protowire.ConsumeVarint(value); n > 0; number, n = protowire.ConsumeVarint(value) {
		value = value[n:]
		if field.Enum() != nil {
			if symbol := field.Enum().Values().ByNumber(protoreflect.EnumNumber(number)); symbol != nil {
				in.cost += len(symbol.Name())
			}
		}
		if err := in.spend(valueCost); err != nil {
			return err
		}
	}
	return in.spend(0)
}

func accepts(field protoreflect.FieldDescriptor, wireType protowire.Type) bool {
	packed := wireType == protowire.BytesType && field.IsList() && field.Message() == nil
	return packed || wireType == wireTypeOf(field)
}

func wireTypeOf(field protoreflect.FieldDescriptor) protowire.Type {
	switch encoding(field) {
	case protoreflect.Int64Kind, protoreflect.Sint64Kind:
		return protowire.VarintType
	case protoreflect.Fixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.BytesType
}
