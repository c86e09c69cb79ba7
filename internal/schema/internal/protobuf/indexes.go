package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// A record names its message by indexes, and these count the messages that are written out in the stored text, as in
// Java. But a map field also implies a message, its entry, and so does a group. protoc counts that at the place of the
// field, and Confluent's JavaScript client never counts an entry.

// placeholderSuffix ends the name of an empty message that holds the index of an implied one in a printed descriptor.
// Confluent prints the entry itself, which the Go client cannot parse.
const placeholderSuffix = "_Placeholder"

// shift says which messages have an index that depends on whether the entries of maps are counted.
type shift uint8

// The shifts, by rising danger. A part is a message that is the type of a field, and so is seldom a record.
const (
	noShift       shift = iota
	shiftsOnePart       // at most one in each message, so none can be taken for another
	shiftsParts
	shiftsRecords
)

// Indexes describes how records name the messages of a schema.
type Indexes struct {
	// Ambiguous says that clients read different indexes from the text for a message that is no part.
	Ambiguous bool
	// Moved says that the text has its maps last only because EntriesLast has put them there.
	Moved bool

	// These say that a writer which takes the indexes from its own copy of the file gives a wrong one to a message that
	// is no part, if it counts map entries and if it does not.
	wrongWithEntries, wrongWithoutEntries bool

	shift shift
	// disputed says that clients read different indexes from the text for any message.
	disputed                  bool
	positions, unknownOptions [32]byte
	// content is the normalized fingerprint without the positions. For a schema that was given as a descriptor, bare also
	// lacks the custom options, which Confluent does not store.
	content, bare [32]byte
}

// SameFile reports whether the stored schema x declares what wanted does, at whatever indexes.
func (x Indexes) SameFile(wanted Indexes) bool {
	return x.content == wanted.content && x.unknownOptions == wanted.unknownOptions || x.content == wanted.bare
}

// CanStandFor reports whether a lookup of wanted may fall back to the stored schema x. Refusing it stops a producer, so
// the indexes may differ where no record can be misread. They may differ for all parts with normalize, as in Confluent,
// and if the stored text leaves their indexes open anyway.
func (x Indexes) CanStandFor(wanted Indexes, normalize bool) bool {
	worst := max(x.shift, wanted.shift)
	return x.SameFile(wanted) &&
		(x.positions == wanted.positions || worst == shiftsOnePart || worst == shiftsParts && (normalize || x.disputed))
}

// Suits reports whether a writer can take the indexes from the file that the schema was made of, instead of its text.
func (x Indexes) Suits(countsEntries bool) bool {
	if countsEntries {
		return !x.wrongWithEntries && !x.Moved
	}
	return !x.wrongWithoutEntries
}

// DisputesParts reports whether the text lets clients take one part for another, and is otherwise not ambiguous.
func (x Indexes) DisputesParts() bool { return x.disputed && x.shift == shiftsParts }

// ShiftsRecords reports whether a map is above a message that is no part.
func (x Indexes) ShiftsRecords() bool { return x.shift == shiftsRecords }

// Confuses reports whether one index can name different messages in two forms of a file.
func (x Indexes) Confuses(other Indexes) bool {
	return x.positions != other.positions && max(x.shift, other.shift) >= shiftsParts
}

// Indexes returns what tells the schema from other spellings of the same file.
func (s *Schema) Indexes() Indexes { return s.indexes }

// arrangement is what the descriptor of a text does not tell.
type arrangement struct {
	// declared has the names of nested messages in protoc's order, for each message in which that gives other indexes.
	declared     map[protoreflect.FullName][]string
	placeholders bool
	moved        bool // a placeholder follows the last nested message
}

// arrange puts nested messages in the order of their indexes. written has the map entries that the text spells out.
func (a *arrangement) arrange(scope protoreflect.FullName, messages []*message, written map[*message]bool) {
	for _, m := range messages {
		name := scope.Append(protoreflect.Name(m.GetName()))
		a.arrange(name, m.NestedType, written)
		implied, declared := impliedIn(m), slices.Clone(m.NestedType)
		moveLast(m.NestedType, func(nested *message) bool { return implied[nested.GetName()] != nil && !written[nested] })
		if !slices.Equal(declared, m.NestedType) {
			for _, nested := range declared {
				a.declared[name] = append(a.declared[name], nested.GetName())
			}
		}
		var arranged []*message
		placed := map[*message]bool{}
		for i, nested := range m.NestedType {
			held, ok := strings.CutSuffix(nested.GetName(), placeholderSuffix)
			if ok && implied[held] != nil && !placed[implied[held]] && len(nested.Field) == 0 {
				nested, a.placeholders = implied[held], true
				a.moved = a.moved || i == len(m.NestedType)-len(implied)-1
			}
			if !placed[nested] {
				placed[nested] = true
				arranged = append(arranged, nested)
			}
		}
		m.NestedType = arranged
	}
}

// addPlaceholders prepares a message for printing, so that the text gives every parser the indexes of the descriptor.
func addPlaceholders(m *message) {
	implied := impliedIn(m)
	end := len(m.NestedType)
	for end > 0 && implied[m.NestedType[end-1].GetName()] != nil {
		end--
	}
	for i := range end {
		if nested := m.NestedType[i]; implied[nested.GetName()] != nil {
			m.NestedType = append(m.NestedType, nested)
			m.NestedType[i] = placeholderFor(nested)
		}
	}
}

func placeholderFor(implied *message) *message {
	return &message{Name: proto.String(implied.GetName() + placeholderSuffix)}
}

// impliedIn returns the map entries and the groups of a message by name.
func impliedIn(m *message) map[string]*message {
	groups := map[string]bool{}
	for _, field := range slices.Concat(m.Field, m.Extension) {
		if field.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP {
			groups[shortTypeName(field)] = true
		}
	}
	implied := map[string]*message{}
	for _, nested := range m.NestedType {
		if isEntry(nested) || groups[nested.GetName()] {
			implied[nested.GetName()] = nested
		}
	}
	return implied
}

// EntriesLast returns the descriptor in base64 that suits a writer which does not count map entries. It is empty if the
// schema itself does.
func (s *Schema) EntriesLast() (string, error) {
	if s.sentPlaceholders { // whoever sends placeholders takes them for ordinary messages
		return "", nil
	}
	moved, err := s.editSerialized(func(m *message) {
		before := slices.Clone(m.NestedType)
		moveLast(m.NestedType, isEntry)
		if s.indexes.ShiftsRecords() && !slices.Equal(before, m.NestedType) {
			// A placeholder at the end changes no index. It records that the source file has another order.
			i := slices.IndexFunc(m.NestedType, isEntry)
			m.NestedType = slices.Insert(m.NestedType, i, placeholderFor(m.NestedType[i]))
		}
	})
	if moved == s.serialized {
		return "", err
	}
	return moved, err
}

// Padded returns the descriptor in base64 with the placeholders of the text, for a reader that does not count entries.
// A text that spells its entries out gets none, because Confluent gives its id to such writers too.
func (s *Schema) Padded() (string, error) {
	if !s.placeholders {
		return s.serialized, nil
	}
	return s.editSerialized(addPlaceholders)
}

// editSerialized changes the served descriptor, if any index depends on how it is counted.
func (s *Schema) editSerialized(edit func(*message)) (string, error) {
	if s.indexes.shift == noShift {
		return s.serialized, nil
	}
	raw, _ := decodeBase64(s.serialized)
	file := &descriptorpb.FileDescriptorProto{}
	if err := proto.Unmarshal(raw, file); err != nil {
		return "", err
	}
	eachMessage(file.MessageType, edit)
	return encodeBase64(file)
}

// counting lists the messages that are nested in one.
type counting func(protoreflect.MessageDescriptor) []protoreflect.MessageDescriptor

// otherOrder returns the nested messages as those clients count them that disagree with Java. A placeholder is nil.
func (s *Schema) otherOrder(m protoreflect.MessageDescriptor) (order []protoreflect.MessageDescriptor) {
	for _, name := range s.declared[m.FullName()] {
		order = append(order, m.Messages().ByName(protoreflect.Name(name)))
	}
	if order != nil {
		return order
	}
	return slices.DeleteFunc(ownOrder(m), protoreflect.MessageDescriptor.IsMapEntry)
}

func ownOrder(m protoreflect.MessageDescriptor) []protoreflect.MessageDescriptor {
	order := make([]protoreflect.MessageDescriptor, m.Messages().Len())
	for i := range order {
		order[i] = m.Messages().Get(i)
	}
	return order
}

// messageAt follows indexes through the nested messages in the given order.
func (s *Schema) messageAt(indexes []int, order counting) (m protoreflect.MessageDescriptor, err error) {
	if len(indexes) == 0 {
		indexes = []int{0}
	}
	for depth, index := range indexes {
		var next protoreflect.MessageDescriptor
		if depth > 0 {
			if nested := order(m); index >= 0 && index < len(nested) {
				next = nested[index]
			}
		} else if index >= 0 && index < s.file.Messages().Len() {
			next = s.file.Messages().Get(index)
		}
		if m = next; m == nil || m.IsMapEntry() {
			return nil, fmt.Errorf("the schema has no message at the indexes %v", indexes)
		}
	}
	return m, nil
}

// rival returns the message that other clients find at the indexes of m, or nil if they find the same or none.
func (s *Schema) rival(m protoreflect.MessageDescriptor, indexes []int) protoreflect.MessageDescriptor {
	if !s.indexes.disputed {
		return nil
	}
	if other, _ := s.messageAt(indexes, s.otherOrder); other != m {
		return other
	}
	return nil
}

func (s *Schema) findShifts(file *descriptorpb.FileDescriptorProto) {
	s.indexes.Moved = s.moved
	parts := map[string]bool{}
	eachField(file, func(f *field) { parts[strings.TrimPrefix(f.GetTypeName(), ".")] = true })
	for i := range s.file.Messages().Len() {
		s.findShiftsIn(s.file.Messages().Get(i), parts)
	}
}

// findShiftsIn also reports whether m and all messages in it are parts.
func (s *Schema) findShiftsIn(m protoreflect.MessageDescriptor, parts map[string]bool) bool {
	onlyParts, own := parts[string(m.FullName())], noShift
	entries := 0
	for i, nested := range s.otherOrder(m) {
		if nested == nil || nested.IsMapEntry() {
			entries++
			continue
		}
		part := s.findShiftsIn(nested, parts)
		onlyParts = onlyParts && part
		if !part && i != nested.Index() && s.declared[m.FullName()] != nil {
			s.indexes.wrongWithEntries = true
		}
		if !part && i-entries != nested.Index() {
			s.indexes.wrongWithoutEntries = true
		}
		switch {
		case i == nested.Index():
		case !part:
			own = shiftsRecords
		case own < shiftsParts:
			own++
		}
	}
	s.indexes.shift = max(s.indexes.shift, own)
	if own != noShift && (s.declared[m.FullName()] != nil || !s.placeholders) {
		s.indexes.disputed = true
		s.indexes.Ambiguous = s.indexes.Ambiguous || own == shiftsRecords
	}
	return onlyParts
}
