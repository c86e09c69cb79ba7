package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"gregor/internal/schema/internal/limit"
)

const maxProblems = 10

type pair struct {
	reader, writer protoreflect.MessageDescriptor
}

type comparison struct {
	queue    []pair
	seen     map[pair]bool
	problems []string
}

// CanRead returns reasons why s cannot read the data of writer. It compares the messages of the two files, and the
// imported messages that they use.
func (s *Schema) CanRead(writer *Schema) ([]string, error) {
	if r, w := s.file.Package(), writer.file.Package(); r != w {
		return []string{fmt.Sprintf("the reader's package is %q, but the writer's is %q", r, w)}, nil
	}
	c := comparison{seen: map[pair]bool{}}
	c.declarations(s.file.Messages(), writer.file.Messages())
	var budget limit.Budget
	for i := 0; i < len(c.queue); i++ {
		p := c.queue[i]
		if !budget.Spend(1 + p.reader.Fields().Len() + p.writer.Fields().Len()) {
			return nil, budget.Err("the comparison")
		}
		c.message(p.reader, p.writer)
	}
	return c.problems, nil
}

func (c *comparison) report(at protoreflect.Descriptor, format string, args ...any) {
	if len(c.problems) == maxProblems {
		return
	}
	place := fmt.Sprintf("message %s: ", at.FullName())
	if field, ok := at.(protoreflect.FieldDescriptor); ok {
		place = fmt.Sprintf("field %s (number %d): ", at.FullName(), field.Number())
	}
	c.problems = append(c.problems, place+fmt.Sprintf(format, args...))
}

func (c *comparison) enqueue(reader, writer protoreflect.MessageDescriptor) {
	if p := (pair{reader, writer}); !c.seen[p] {
		c.seen[p] = true
		c.queue = append(c.queue, p)
	}
}

func (c *comparison) declarations(reader, writer protoreflect.MessageDescriptors) {
	for i := range writer.Len() {
		w := writer.Get(i)
		switch r := reader.ByName(w.Name()); {
		case w.IsMapEntry(): // compared with its field, which may be renamed or dropped
		case r == nil:
			c.report(w, "the writer has it, but the reader does not; keep the message")
		default:
			c.enqueue(r, w)
			c.declarations(r.Messages(), w.Messages())
		}
	}
}

func (c *comparison) message(reader, writer protoreflect.MessageDescriptor) {
	// For each oneof of the reader, this holds the first of its fields that the writer has too.
	first := map[protoreflect.OneofDescriptor]protoreflect.FieldDescriptor{}
	for i := range reader.Fields().Len() {
		r := reader.Fields().Get(i)
		w := writer.Fields().ByNumber(r.Number())
		if r.Cardinality() == protoreflect.Required && (w == nil || w.Cardinality() != protoreflect.Required) {
			c.report(r, "the reader requires it, but the writer does not; make the field optional")
		}
		if w == nil {
			continue
		}
		c.field(r, w)
		switch other := first[oneof(r)]; {
		case oneof(r) == nil:
		case other == nil:
			first[oneof(r)] = w
		case oneof(w) == nil || oneof(w) != oneof(other):
			c.report(r, "the reader has it in the oneof %s with %s, but the writer can set both", oneof(r).Name(), other.Name())
		}
	}
	for i := range writer.Fields().Len() {
		w := writer.Fields().Get(i)
		r := reader.Fields().ByNumber(w.Number())
		if r == nil && w.Cardinality() == protoreflect.Required {
			c.report(w, "the writer requires it, but the reader lacks it; keep the field")
		}
		if oneof(w) == nil {
			continue
		}
		if kept := reader.Oneofs().ByName(oneof(w).Name()); kept != nil && (r == nil || oneof(r) != kept) {
			c.report(w, "the writer has it in the oneof %s, but the reader does not; keep it there", kept.Name())
		}
	}
}

// oneof returns the oneof of a field, except for the one that proto3 makes for an optional field.
func oneof(field protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if o := field.ContainingOneof(); o != nil && !o.IsSynthetic() {
		return o
	}
	return nil
}

func (c *comparison) field(r, w protoreflect.FieldDescriptor) {
	switch {
	case r.IsMap() && w.IsMap():
		c.enqueue(r.Message(), w.Message())
	case encoding(r) != encoding(w), r.Message() != nil && !sameName(r.Message(), w.Message()):
		c.report(r, "the reader's type %s cannot read the writer's type %s; use a new number", typeName(r), typeName(w))
	case r.Message() != nil:
		c.enqueue(r.Message(), w.Message())
	case r.IsList() != w.IsList() && encoding(r) != protoreflect.BytesKind:
		c.report(r, "it is %s for the reader, but %s for the writer; use a new number", r.Cardinality(), w.Cardinality())
	}
}

// sameName lets an imported message move to another package, as Confluent does.
func sameName(a, b protoreflect.MessageDescriptor) bool {
	local := func(m protoreflect.MessageDescriptor) string {
		return strings.TrimPrefix(string(m.FullName()), string(m.ParentFile().Package())+".")
	}
	return a.FullName() == b.FullName() || local(a) == local(b)
}

// encoding returns the same kind for all types that can read each other.
func encoding(field protoreflect.FieldDescriptor) protoreflect.Kind {
	switch field.Kind() {
	case protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind, protoreflect.EnumKind:
		return protoreflect.Int64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	case protoreflect.StringKind:
		return protoreflect.BytesKind
	case protoreflect.Sfixed32Kind:
		return protoreflect.Fixed32Kind
	case protoreflect.Sfixed64Kind:
		return protoreflect.Fixed64Kind
	}
	return field.Kind()
}

func typeName(field protoreflect.FieldDescriptor) string {
	switch {
	case field.IsMap():
		return "map"
	case field.Kind() == protoreflect.MessageKind:
		return string(field.Message().FullName())
	}
	return field.Kind().String()
}
