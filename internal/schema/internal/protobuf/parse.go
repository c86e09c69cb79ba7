package protobuf

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"gregor/internal/schema/internal/limit"
)

const (
	// rootName is the file name of the schema itself, as in Confluent's descriptors.
	rootName = "default"

	// maxImportPaths limits the files that the linker searches for each name. It follows every chain of public imports,
	// and their number can double with each file.
	maxImportPaths = 300
)

// Schema is a parsed .proto file.
type Schema struct {
	file              protoreflect.FileDescriptor
	types             resolver
	serialized        string
	plain, normalized [32]byte
}

// Parse parses a .proto file or a descriptor in base64, and also returns the schema as a .proto file.
func Parse(text string, refs map[string]string) (*Schema, string, error) {
	if strings.TrimSpace(text) == "" {
		return nil, "", errors.New("the schema is empty")
	}
	file, err := compile(text, refs)
	if err != nil {
		return nil, "", err
	}
	if _, ok := decodeBase64(text); ok {
		if file, text, err = reprint(file, refs); err != nil {
			return nil, "", err
		}
	}
	var files protoregistry.Files
	s := &Schema{}
	if s.file, err = register(&files, file); err != nil {
		return nil, "", err
	}
	s.types = resolver{dynamicpb.NewTypes(&files)}
	return s, text, s.serialize(file)
}

// register rebuilds a file and its imports as the runtime's descriptors. Those have an index of their fields, whereas
// the linker's search a list.
func register(files *protoregistry.Files, file protoreflect.FileDescriptor) (protoreflect.FileDescriptor, error) {
	if known, err := files.FindFileByPath(file.Path()); err == nil {
		return known, nil
	}
	for i := range file.Imports().Len() {
		if _, err := register(files, file.Imports().Get(i).FileDescriptor); err != nil {
			return nil, err
		}
	}
	if linked, ok := file.(linker.Result); ok {
		var err error
		if file, err = protodesc.NewFile(linked.FileDescriptorProto(), files); err != nil {
			return nil, err
		}
	}
	return file, files.RegisterFile(file)
}

// decodeBase64 tells the two forms apart: every declaration in a .proto file has a character that base64 lacks.
func decodeBase64(text string) ([]byte, bool) {
	raw, err := base64.StdEncoding.DecodeString(text)
	return raw, err == nil
}

func compile(text string, refs map[string]string) (linker.File, error) {
	l := loader{refs: refs, files: map[string]protocompile.SearchResult{}, publicPaths: map[string]int{}}
	if err := l.load(rootName, text); err != nil {
		return nil, err
	}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&l), MaxParallelism: 1}
	if l.files[rootName].Proto.GetSourceCodeInfo() != nil {
		compiler.SourceInfoMode = protocompile.SourceInfoStandard
	}
	files, err := compiler.Compile(context.Background(), rootName)
	if err != nil {
		return nil, err
	}
	return files[0], nil
}

// loader parses a file and its imports, so that all limits are checked before the linker runs.
type loader struct {
	refs        map[string]string
	files       map[string]protocompile.SearchResult
	publicPaths map[string]int
}

// FindFileByPath implements protocompile.Resolver.
func (l *loader) FindFileByPath(name string) (protocompile.SearchResult, error) {
	file, ok := l.files[name]
	if !ok {
		return file, fmt.Errorf("the import %q is unknown: register it, and add a reference with that name", name)
	}
	return file, nil
}

func (l *loader) load(name, text string) error {
	file, err := parseFile(name, text)
	if err != nil {
		return err
	}
	l.files[name] = file
	descriptor := file.Proto
	if descriptor == nil {
		descriptor = file.ParseResult.FileDescriptorProto()
	}
	paths := 0
	for i, path := range descriptor.Dependency {
		if text := l.source(path); text != "" {
			if err := l.load(path, text); err != nil {
				return err
			}
		}
		paths += 1 + l.publicPaths[path]
		if err := limit.Check(paths, maxImportPaths, "direct and public imports"); err != nil {
			return err
		}
		if slices.Contains(descriptor.PublicDependency, int32(i)) {
			l.publicPaths[name] += 1 + l.publicPaths[path]
		}
	}
	return nil
}

// source returns the text of an import that has yet to be loaded. The files of protoc are never replaced by references,
// because the libraries depend on their content.
func (l *loader) source(path string) string {
	if _, err := protocompile.WithStandardImports(l).FindFileByPath(path); err == nil {
		return ""
	}
	if text, ok := l.refs[path]; ok {
		return text
	}
	return builtIn(path)
}

func parseFile(name, text string) (file protocompile.SearchResult, err error) {
	if raw, ok := decodeBase64(text); ok {
		file.Proto, err = parseDescriptor(name, raw)
		return file, err
	}
	if err := checkNesting(text); err != nil {
		return file, err
	}
	tree, err := parser.Parse(name, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return file, err
	}
	// Confluent prints a map as a repeated message with the option map_entry. protocompile, like protoc, accepts that
	// only in a descriptor.
	tolerant := reporter.NewReporter(func(err reporter.ErrorWithPos) error {
		if strings.Contains(err.Error(), "map_entry option should not be set explicitly") {
			return nil
		}
		return err
	}, nil)
	file.ParseResult, err = parser.ResultFromAST(tree, true, reporter.NewHandler(tolerant))
	if !errors.Is(err, reporter.ErrInvalidSource) {
		return file, err
	}
	descriptor := file.ParseResult.FileDescriptorProto()
	err = nil
	eachMessage(descriptor.MessageType, func(m *descriptorpb.DescriptorProto) {
		if markMapEntry(m) && (len(m.Field) != 2 || m.Field[0].GetNumber() != 1 || m.Field[1].GetNumber() != 2) {
			err = fmt.Errorf("the map entry %s must have the fields key = 1 and value = 2", m.GetName())
		}
	})
	return protocompile.SearchResult{Proto: descriptor}, err
}

func markMapEntry(m *descriptorpb.DescriptorProto) bool {
	for i, option := range m.GetOptions().GetUninterpretedOption() {
		if len(option.Name) == 1 && !option.Name[0].GetIsExtension() && option.Name[0].GetNamePart() == "map_entry" {
			m.Options.MapEntry = proto.Bool(option.GetIdentifierValue() == "true")
			m.Options.UninterpretedOption = slices.Delete(m.Options.UninterpretedOption, i, i+1)
			break
		}
	}
	if !m.GetOptions().GetMapEntry() {
		return false
	}
	m.OneofDecl = nil // the fields may be declared optional, which means nothing in a map
	for _, field := range m.Field {
		field.OneofIndex, field.Proto3Optional = nil, nil
	}
	return true
}

func eachMessage(messages []*descriptorpb.DescriptorProto, visit func(*descriptorpb.DescriptorProto)) {
	for _, m := range messages {
		visit(m)
		eachMessage(m.NestedType, visit)
	}
}
