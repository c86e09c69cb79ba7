package protobuf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/jhump/protoreflect/v2/protoprint"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"gregor/internal/schema/internal/limit"
)

// Field numbers in descriptor.proto, of which the path of a source location consists.
const (
	fileMessages  = 4
	messageFields = 2
	messageNested = 3
	messageOneofs = 8
)

func parseDescriptor(name string, raw []byte) (*descriptorpb.FileDescriptorProto, error) {
	file := &descriptorpb.FileDescriptorProto{}
	if err := (proto.UnmarshalOptions{RecursionLimit: 40}).Unmarshal(raw, file); err != nil {
		return nil, fmt.Errorf("the schema is neither a .proto file nor a FileDescriptorProto in base64: %w", err)
	}
	if len(file.ProtoReflect().GetUnknown()) > 0 {
		return nil, errors.New("the schema is neither a .proto file nor a FileDescriptorProto in base64")
	}
	file.Name, file.SourceCodeInfo = nil, nil
	longest, count := measureDescriptor(file.ProtoReflect())
	err := cmp.Or(limit.Check(len(file.GetPackage())+longest, limit.Name, "bytes in a name"),
		limit.Check(count, maxDeclarations, "declarations"))
	eachMessage(file.MessageType, func(m *descriptorpb.DescriptorProto) {
		err = cmp.Or(err, limit.Check(len(m.Field), maxMembers, "fields in one message"))
	})
	if err != nil {
		return nil, err
	}
	eachField(file, func(f *field) {
		if f.JsonName == nil { // the linker expects it, and Python's generated code omits it
			f.JsonName = proto.String(jsonName(f.GetName()))
		}
	})
	restoreMetaImport(file)
	eachMessage(file.MessageType, nameEntries)
	eachMessage(file.MessageType, addPlaceholders)
	var order layout
	for i, m := range file.MessageType {
		order.message(m, order.place(nil, fileMessages, i))
	}
	file.Name, file.SourceCodeInfo = &name, &descriptorpb.SourceCodeInfo{Location: order}
	return file, nil
}

// jsonName returns the default name of a field in JSON.
func jsonName(name string) string {
	words := strings.Split(name, "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}

// measureDescriptor returns the length of the longest qualified name in a declaration, and the number of its parts.
func measureDescriptor(m protoreflect.Message) (longest, count int) {
	own := 0
	for field, value := range m.Range {
		if field.Name() == "name" && field.Kind() == protoreflect.StringKind {
			own = len(value.String())
		}
		for i := 0; field.IsList() && field.Message() != nil && i < value.List().Len(); i++ {
			name, parts := measureDescriptor(value.List().Get(i).Message())
			longest, count = max(longest, name), count+parts
		}
	}
	return own + longest, count + 1
}

// layout invents source locations that make the printer keep the order of nested messages. Records name a message by
// its position, and a map or a group declares a nested message at the place of its field.
type layout []*descriptorpb.SourceCodeInfo_Location

func (l *layout) place(parent []int32, list int32, index int) []int32 {
	path := append(slices.Clone(parent), list, int32(index))
	*l = append(*l, &descriptorpb.SourceCodeInfo_Location{Path: path, Span: []int32{int32(len(*l) + 1), 0, 1}})
	return path
}

func (l *layout) message(m *descriptorpb.DescriptorProto, path []int32) {
	positions := map[string]int{}
	for i, nested := range m.NestedType {
		positions[nested.GetName()] = i
	}
	placed := 0
	placeNested := func(end int) {
		for ; placed < end; placed++ {
			l.message(m.NestedType[placed], l.place(path, messageNested, placed))
		}
	}
	for i, field := range m.Field {
		position, nested := positions[shortTypeName(field)]
		isGroup := field.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP
		if nested && (isGroup || m.NestedType[position].GetOptions().GetMapEntry()) {
			placeNested(position + 1)
		}
		if field.OneofIndex != nil {
			l.place(path, messageOneofs, int(field.GetOneofIndex()))
		}
		l.place(path, messageFields, i)
	}
	placeNested(len(m.NestedType))
}

// reprint prints a descriptor and compiles the text, which proves that the text can be stored in its place.
func reprint(file *compiled, refs map[string]string) (*compiled, string, error) {
	var text boundedText
	printer := protoprint.Printer{Compact: true, ForceFullyQualifiedNames: true}
	if err := printer.PrintProtoFile(file.File, &text); err != nil {
		return nil, "", err
	}
	text = respell(text)
	if file.marked {
		text = boundedText(unmark(string(text)))
	}
	printed, err := compile(string(text), refs)
	if err != nil {
		return nil, "", fmt.Errorf("the descriptor is not that of a valid .proto file: %w", err)
	}
	if !samePositions(file.Messages(), printed.Messages()) {
		return nil, "", errors.New("the descriptor's messages cannot be printed in their order; send the .proto file")
	}
	return printed, string(text), nil
}

// respell avoids two things that Java's parser lacks: Unicode escapes, and a plus sign in an exponent.
func respell(text []byte) []byte {
	var result []byte
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && text[i+1]|0x20 == 'u':
			escape := string(text[i:min(i+len(`\U00000000`), len(text))])
			char, _, rest, _ := strconv.UnquoteChar(escape, '"')
			result = utf8.AppendRune(result, char)
			i += len(escape) - len(rest) - 1
		case c == '\\':
			result = append(result, c, text[i+1])
			i++
		case c == '"':
			result, quoted = append(result, c), !quoted
		case c != '+' || quoted:
			result = append(result, c)
		}
	}
	return result
}

type boundedText []byte

func (t *boundedText) Write(p []byte) (int, error) {
	if err := limit.Check(len(*t)+len(p), limit.Size, "bytes or more in the descriptor's text"); err != nil {
		return 0, err
	}
	*t = append(*t, p...)
	return len(p), nil
}

// samePositions reports whether the messages of a descriptor have kept their indexes in its text.
func samePositions(given, printed protoreflect.MessageDescriptors) bool {
	for i := range given.Len() {
		m := given.Get(i)
		if m.IsMapEntry() || strings.HasSuffix(string(m.Name()), placeholderSuffix) {
			continue
		}
		kept := printed.ByName(m.Name())
		if kept == nil || kept.Index() != i && !isGroup(m) || !samePositions(m.Messages(), kept.Messages()) {
			return false
		}
	}
	return true
}

func isGroup(m protoreflect.MessageDescriptor) bool {
	parent, nested := m.Parent().(protoreflect.MessageDescriptor)
	if !nested {
		return false
	}
	name := protoreflect.Name(strings.ToLower(string(m.Name())))
	f := cmp.Or(parent.Fields().ByName(name), parent.Extensions().ByName(name))
	return f != nil && f.Kind() == protoreflect.GroupKind
}
