package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Java does not resolve custom options, so a file may use one that nothing declares. Such an option stays in the text
// and counts in the fingerprints. The descriptor lacks it, because it has no number.

// lastNames returns the last two parts of a qualified name. An option may leave out the beginning.
func lastNames(name string) string {
	parts := strings.Split(strings.TrimPrefix(name, "."), ".")
	return strings.Join(parts[max(0, len(parts)-2):], ".")
}

// addExtensions adds the names of the extensions in a scope, alone and as lastNames.
func addExtensions(names map[string]bool, scope string, extensions []*field, messages []*message) {
	for _, f := range extensions {
		names[f.GetName()] = true
		names[lastNames(scope+"."+f.GetName())] = true
	}
	for _, m := range messages {
		addExtensions(names, m.GetName(), m.Extension, m.NestedType)
	}
}

// dropUnknownOptions removes the custom options that are not known from a declaration and from all within it. It
// returns each as words that do not depend on how it was printed.
func dropUnknownOptions(d protoreflect.Message, path string, known map[string]bool) (dropped []string) {
	if named, ok := d.Interface().(interface{ GetName() string }); ok {
		path += "/" + named.GetName()
	}
	for f, value := range d.Range {
		switch {
		case f.Name() == "options":
			dropped = append(dropped, dropUnknownOptions(value.Message(), path, known)...)
		case f.Name() == "uninterpreted_option":
			list, kept := value.List(), 0
			for i := range list.Len() {
				o := list.Get(i).Message().Interface().(*descriptorpb.UninterpretedOption)
				if len(o.Name) > 0 && o.Name[0].GetIsExtension() && !known[lastNames(o.Name[0].GetNamePart())] {
					dropped = append(dropped, path+" "+optionWords(o))
					continue
				}
				list.Set(kept, list.Get(i))
				kept++
			}
			list.Truncate(kept)
		case f.IsList() && f.Message() != nil:
			for i := range value.List().Len() {
				dropped = append(dropped, dropUnknownOptions(value.List().Get(i).Message(), path, known)...)
			}
		}
	}
	return dropped
}

func optionWords(o *descriptorpb.UninterpretedOption) string {
	var words []string
	for _, part := range o.Name {
		words = append(words, strings.TrimPrefix(part.GetNamePart(), "."))
	}
	if o.AggregateValue == nil {
		value := proto.CloneOf(o)
		value.Name = nil
		words = append(words, fmt.Sprint(value)) // fingerprints are never stored, so its form may change
	}
	isPunctuation := func(word string) bool { return strings.Contains(",;:", word) }
	words = append(words, slices.DeleteFunc(strings.Fields(o.GetAggregateValue()), isPunctuation)...)
	return strings.Join(words, " ")
}
