package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// writtenEntries finds the map entries that a text spells out, as Java does, and gives them the form of protoc's.
func writtenEntries(file *descriptorpb.FileDescriptorProto) (written map[*message]bool, err error) {
	written = map[*message]bool{}
	eachMessage(file.MessageType, func(m *message) {
		i := findOption(m.GetOptions().GetUninterpretedOption(), "map_entry")
		if i < 0 {
			return
		}
		m.Options.MapEntry = proto.Bool(m.Options.UninterpretedOption[i].GetIdentifierValue() == "true")
		m.Options.UninterpretedOption = slices.Delete(m.Options.UninterpretedOption, i, i+1)
		if !isEntry(m) {
			return
		}
		written[m] = true
		m.OneofDecl = nil // the fields may be declared optional, which means nothing in a map
		for _, f := range m.Field {
			f.OneofIndex, f.Proto3Optional = nil, nil
		}
		if len(m.Field) != 2 || m.Field[0].GetNumber() != 1 || m.Field[1].GetNumber() != 2 {
			err = fmt.Errorf("the map entry %s must have the fields key = 1 and value = 2", m.GetName())
		}
	})
	return written, err
}

func findOption(options []*descriptorpb.UninterpretedOption, name string) int {
	return slices.IndexFunc(options, func(o *descriptorpb.UninterpretedOption) bool {
		return len(o.Name) == 1 && !o.Name[0].GetIsExtension() && o.Name[0].GetNamePart() == name
	})
}

// nameEntries gives map entries the names that protoc demands. Confluent capitalizes them in another way.
func nameEntries(m *message) {
	implied := impliedIn(m)
	for _, f := range m.Field {
		old, name := shortTypeName(f), jsonName("_"+f.GetName())+"Entry"
		if entry := implied[old]; isEntry(entry) && old != name && strings.EqualFold(old, name) {
			entry.Name, f.TypeName = &name, proto.String(name)
		}
	}
}
