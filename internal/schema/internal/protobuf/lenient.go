package protobuf

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/runtime/protoimpl"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Java accepts files that protoc does not, and Connect's converter writes them. The compiler gets such a file with marks
// in the names that it would refuse, and the marks are removed from its result.
const (
	markPrefix = "Xgregormark" // followed by markDigits hexadecimal digits
	markDigits = 8
	hyphenMark = markPrefix + "ffffffff"

	metaFile   = "confluent/meta.proto"
	metaNumber = 1088
)

func markFor(name string) string {
	return fmt.Sprintf("%s%0*x", markPrefix, markDigits, crc32.ChecksumIEEE([]byte(name))>>1)
}

func unmark(text string) string {
	pieces := strings.Split(strings.ReplaceAll(text, hyphenMark, "-"), markPrefix)
	for i := 1; i < len(pieces); i++ {
		pieces[i] = pieces[i][min(markDigits, len(pieces[i])):]
	}
	return strings.Join(pieces, "")
}

// markPackage hides hyphens and leading digits in a qualified name.
func markPackage(name string) string {
	words := strings.Split(strings.ReplaceAll(name, "-", hyphenMark), ".")
	for i, word := range words {
		if word != "" && word[0] >= '0' && word[0] <= '9' {
			words[i] = markFor("") + word
		}
	}
	return strings.Join(words, ".")
}

// markPackages applies markPackage to the package of a text and to its qualified names.
func markPackages(text string) string {
	tokens := regexp.MustCompile(`"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|//.*|/\*(?s:.*?)\*/|\w[\w.-]*|[;=:]`)
	previous := ""
	return tokens.ReplaceAllStringFunc(text, func(token string) string {
		if strings.ContainsAny(token[:1], `"'/`) {
			return token
		}
		_, err := strconv.ParseFloat(strings.TrimRight(token, "eEfF"), 64)
		if previous == "package" || err != nil && strings.Contains(token, ".") {
			token = markPackage(token)
		}
		previous = token
		return token
	})
}

// editNames changes the given attributes in all declarations.
func editNames(file *descriptorpb.FileDescriptorProto, edit func(string) string, attributes ...protoreflect.Name) {
	eachDeclaration(file.ProtoReflect(), func(d protoreflect.Message) {
		for _, name := range attributes {
			if f := d.Descriptor().Fields().ByName(name); f != nil && d.Has(f) {
				d.Set(f, protoreflect.ValueOfString(edit(d.Get(f).String())))
			}
		}
	})
}

func editQualifiedNames(file *descriptorpb.FileDescriptorProto, edit func(string) string) {
	editNames(file, edit, "package", "type_name", "extendee", "input_type", "output_type")
}

func unmarkFile(file *descriptorpb.FileDescriptorProto) {
	editQualifiedNames(file, unmark)
	editNames(file, unmark, "name", "json_name", "default_value")
	editOptions(file, func(protoreflect.Message) {}) // markDefault leaves empty ones
}

// adapt makes unlinked files acceptable to the compiler. It returns the unknown options of the first.
func adapt(files []*descriptorpb.FileDescriptorProto) (unknownOptions []string) {
	packages, extensions, marked := map[string]*message{}, map[string]bool{}, map[string]string{}
	for _, file := range files {
		scope := cmp.Or(packages[file.GetPackage()], &message{})
		scope.EnumType = append(scope.EnumType, file.EnumType...)
		scope.NestedType = append(scope.NestedType, file.MessageType...)
		scope.Extension = append(scope.Extension, file.Extension...)
		packages[file.GetPackage()] = scope
		addExtensions(extensions, file.GetPackage(), file.Extension, file.MessageType)
	}
	for name, scope := range packages {
		markValues(scope, name, marked)
		eachMessage(scope.NestedType, func(m *message) {
			markValues(m, name, marked)
			markFields(m)
		})
	}
	for _, file := range slices.Backward(files) {
		unknownOptions = dropUnknownOptions(file.ProtoReflect(), "", extensions)
		eachField(file, func(f *field) { markDefault(f, file.GetPackage(), marked) })
		if file.GetSyntax() == "proto3" { // Confluent's normalization puts negative values first
			eachEnum(file, func(e *enum) { moveLast(e.Value, func(v *enumValue) bool { return v.GetNumber() != 0 }) })
		}
	}
	return unknownOptions
}

// importMeta lets a file use Confluent's options without an import, and from a package such as io.confluent.
func importMeta(file *descriptorpb.FileDescriptorProto) {
	used := false
	editOptions(file, func(options protoreflect.Message) {
		unparsed := options.Interface().(interface {
			GetUninterpretedOption() []*descriptorpb.UninterpretedOption
		})
		for _, option := range unparsed.GetUninterpretedOption() {
			for _, part := range option.Name {
				name := strings.TrimPrefix(part.GetNamePart(), ".")
				if strings.HasPrefix(name, "confluent.") && strings.HasSuffix(name, "_meta") {
					part.NamePart, used = proto.String("."+name), true
				}
			}
		}
	})
	if used && !slices.Contains(file.Dependency, metaFile) {
		file.Dependency = append(file.Dependency, metaFile)
	}
}

// restoreMetaImport keeps the printer from dropping Confluent's options from a descriptor that lacks their import.
func restoreMetaImport(file *descriptorpb.FileDescriptorProto) {
	mayDeclare := func(path string) bool {
		return !strings.HasPrefix(path, "google/") && !strings.HasPrefix(path, "confluent/type")
	}
	if len(file.Extension) > 0 || slices.ContainsFunc(file.Dependency, mayDeclare) {
		return
	}
	used := false
	editOptions(file, func(options protoreflect.Message) {
		number, _, _ := protowire.ConsumeTag(options.GetUnknown())
		used = used || number == metaNumber
	})
	if used {
		file.Dependency = append(file.Dependency, metaFile)
	}
}

// markFields tells fields apart that have one name in JSON. A map keeps its name, on which that of its entry depends.
func markFields(m *message) {
	fields, implied := slices.Clone(m.Field), impliedIn(m)
	moveLast(fields, func(f *field) bool { return implied[shortTypeName(f)] == nil })
	owners := map[string]string{}
	for _, f := range fields {
		name := f.GetName()
		if owner, taken := owners[jsonName(name)]; !taken {
			owners[jsonName(name)] = name
		} else if owner != name {
			f.Name, f.JsonName = proto.String(name+markFor(name)), proto.String(f.GetJsonName()+markFor(name))
		}
	}
}

// markValues marks the enum values that collide in a scope: protoc declares them beside their enum, and Java inside it.
// It adds their new names to marked, by "package Enum.VALUE".
func markValues(scope *message, pkg string, marked map[string]string) {
	uses := map[string]int{}
	count := func(d interface{ GetName() string }) { uses[d.GetName()]++ }
	for _, m := range scope.NestedType {
		count(m)
	}
	for _, f := range slices.Concat(scope.Field, scope.Extension) {
		count(f)
	}
	// Within one enum, protoc also ignores case, underscores and the name of the enum as a prefix.
	fold := func(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }
	folded := func(e *enum, v *enumValue) string {
		return e.GetName() + "." + strings.TrimPrefix(fold(v.GetName()), fold(e.GetName()))
	}
	for _, e := range scope.EnumType {
		count(e)
		for _, v := range e.Value {
			count(v)
			uses[folded(e, v)]++
		}
	}
	for _, e := range scope.EnumType {
		for _, v := range e.Value {
			if key := pkg + " " + e.GetName() + "." + v.GetName(); uses[v.GetName()] > 1 || uses[folded(e, v)] > 1 {
				marked[key] = v.GetName() + markFor(key)
				v.Name = proto.String(marked[key])
			}
		}
	}
}

func markDefault(f *field, pkg string, marked map[string]string) {
	value, options := f.GetDefaultValue(), f.GetOptions().GetUninterpretedOption()
	i := findOption(options, "default")
	if i >= 0 {
		value = options[i].GetIdentifierValue()
	}
	if name, ok := marked[pkg+" "+shortTypeName(f)+"."+value]; ok {
		f.DefaultValue = &name
		if i >= 0 {
			f.Options.UninterpretedOption = slices.Delete(options, i, i+1)
		}
	}
}

// registerMarked validates a linked file with its marks, and registers it without them. Only the builder behind generated
// code accepts the original names.
func registerMarked(files *fileRegistry, linked *descriptorpb.FileDescriptorProto) (protoreflect.FileDescriptor, error) {
	if _, err := (protodesc.FileOptions{AllowUnresolvable: true}).New(linked, nil); err != nil {
		return nil, err
	}
	file := proto.CloneOf(linked)
	unmarkFile(file)
	eachMessage(file.MessageType, func(m *message) {
		uses := map[string]int{}
		for _, f := range m.Field {
			uses[f.GetJsonName()]++
		}
		for _, f := range m.Field {
			if uses[f.GetJsonName()] > 1 { // or the key userId would set user_id
				f.JsonName = f.Name
			}
		}
	})
	raw, err := proto.Marshal(file)
	if err != nil {
		return nil, err
	}
	return protoimpl.DescBuilder{RawDescriptor: raw, FileRegistry: files}.Build().File, nil
}
