package protobuf

import (
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// shape is what the transcoder needs to know of a message, without the cost of asking its descriptor.
type shape struct {
	descriptor protoreflect.MessageDescriptor
	fields     []fieldShape // in the order of their declaration, which is that of the JSON
	byNumber   map[protowire.Number]int
	// special is set if only the library knows the message's JSON, or has to check it.
	special     bool
	isTimestamp bool
}

type fieldShape struct {
	descriptor protoreflect.FieldDescriptor
	key        string // "name":
	kind       protoreflect.Kind
	wireType   protowire.Type
	oneof      int // its index plus 1, or 0
	message    func() *shape

	isList, isMap, hasPresence, isRequired bool
}

func (s *Schema) shapeOf(m protoreflect.MessageDescriptor) *shape {
	if known, ok := s.shapes.Load(m); ok {
		return known.(*shape)
	}
	sh := &shape{
		descriptor: m, byNumber: make(map[protowire.Number]int, m.Fields().Len()),
		special: m.FullName().Parent() == "google.protobuf" || m.ExtensionRanges().Len() > 0,
	}
	for i := range m.Fields().Len() {
		d := m.Fields().Get(i)
		f := fieldShape{
			descriptor: d, key: `"` + d.TextName() + `":`, kind: d.Kind(), wireType: wireTypeOf(d),
			isList: d.IsList(), isMap: d.IsMap(), hasPresence: d.HasPresence(),
			isRequired: d.Cardinality() == protoreflect.Required,
		}
		if oneof := d.ContainingOneof(); oneof != nil && oneof.Fields().Len() > 1 {
			f.oneof = oneof.Index() + 1
		}
		if inner := d.Message(); inner != nil {
			f.message = sync.OnceValue(func() *shape { return s.shapeOf(inner) })
		}
		isNull := d.Enum() != nil && d.Enum().FullName() == "google.protobuf.NullValue"
		sh.special = sh.special || isNull || f.kind == protoreflect.GroupKind
		sh.fields, sh.byNumber[d.Number()] = append(sh.fields, f), i
	}
	sh.isTimestamp = m.FullName() == "google.protobuf.Timestamp" && len(sh.fields) == 2
	s.shapes.Store(m, sh)
	return sh
}
