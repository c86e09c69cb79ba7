package protobuf

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/protoutil"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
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
	shapes            sync.Map  // from a MessageDescriptor to its *shape
	transcoders       sync.Pool // of *transcoder
	serialized        string
	plain, normalized [32]byte
	indexes           Indexes
	sentPlaceholders  bool // they were not added here
	arrangement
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
	raw, printed := decodeBase64(text)
	s := &Schema{sentPlaceholders: file.placeholders || bytes.Contains(raw, []byte("Entry"+placeholderSuffix))}
	if printed {
		if file, text, err = reprint(file, refs); err != nil {
			return nil, "", err
		}
	}
	files := fileRegistry{enums: map[protoreflect.FullName]protoreflect.Descriptor{}}
	if s.file, err = register(&files, file.File, file.marked); err != nil {
		return nil, "", err
	}
	s.types, s.arrangement = resolver{dynamicpb.NewTypes(&files.Files)}, file.arrangement
	descriptor := proto.CloneOf(protoutil.ProtoFromFileDescriptor(file.File))
	if file.marked {
		unmarkFile(descriptor)
	}
	s.findShifts(descriptor)
	return s, text, s.serialize(descriptor, file.unknownOptions, printed)
}

// register rebuilds a file and its imports as the runtime's descriptors. Those have an index of their fields, whereas
// the linker's search a list.
func register(files *fileRegistry, file protoreflect.FileDescriptor, marked bool) (protoreflect.FileDescriptor, error) {
	if known, err := files.FindFileByPath(file.Path()); err == nil {
		return known, nil
	}
	for i := range file.Imports().Len() {
		if _, err := register(files, file.Imports().Get(i).FileDescriptor, marked); err != nil {
			return nil, err
		}
	}
	if linked, ok := file.(linker.Result); ok {
		if marked {
			return registerMarked(files, linked.FileDescriptorProto())
		}
		var err error
		if file, err = protodesc.NewFile(linked.FileDescriptorProto(), files); err != nil {
			return nil, err
		}
	}
	return file, files.Files.RegisterFile(file)
}

// decodeBase64 tells the two forms apart: every declaration in a .proto file has a character that base64 lacks.
func decodeBase64(text string) ([]byte, bool) {
	raw, err := base64.StdEncoding.DecodeString(text)
	return raw, err == nil
}

func encodeBase64(file *descriptorpb.FileDescriptorProto) (string, error) {
	raw, err := proto.MarshalOptions{Deterministic: true}.Marshal(file)
	return base64.StdEncoding.EncodeToString(raw), err
}

type compiled struct {
	linker.File
	arrangement
	marked         bool // see markPrefix
	unknownOptions []string
}

// compile tries the rules of protoc, and then those of Java.
func compile(text string, refs map[string]string) (*compiled, error) {
	file, err := link(text, refs, false)
	if err != nil && !errors.Is(err, limit.ErrTooLarge) {
		file, err = link(text, refs, true)
	}
	if err != nil && strings.Contains(err.Error(), markPrefix) {
		err = errors.New(unmark(err.Error()))
	}
	return file, err
}

func link(text string, refs map[string]string, lenient bool) (*compiled, error) {
	l := loader{refs: refs, lenient: lenient, files: map[string]protocompile.SearchResult{}, publicPaths: map[string]int{}}
	l.root.declared = map[protoreflect.FullName][]string{}
	if err := l.load(rootName, text); err != nil {
		return nil, err
	}
	unknownOptions := adapt(l.unlinked)
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&l), MaxParallelism: 1}
	if l.files[rootName].Proto.GetSourceCodeInfo() != nil {
		compiler.SourceInfoMode = protocompile.SourceInfoStandard
	}
	files, err := compiler.Compile(context.Background(), rootName)
	if err != nil {
		return nil, err
	}
	return &compiled{files[0], l.root, lenient, unknownOptions}, nil
}

// loader parses a file and its imports, so that all limits are checked before the linker runs.
type loader struct {
	refs        map[string]string
	files       map[string]protocompile.SearchResult
	publicPaths map[string]int
	lenient     bool
	unlinked    []*descriptorpb.FileDescriptorProto // if lenient, beginning with the root
	root        arrangement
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
	file, err := l.parseFile(name, text)
	if err != nil {
		return err
	}
	l.files[name] = file
	descriptor := file.Proto
	if descriptor == nil {
		descriptor = file.ParseResult.FileDescriptorProto()
	}
	if l.lenient {
		editQualifiedNames(descriptor, markPackage)
		importMeta(descriptor)
		l.unlinked = append(l.unlinked, descriptor)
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

func (l *loader) parseFile(name, text string) (file protocompile.SearchResult, err error) {
	if raw, ok := decodeBase64(text); ok {
		file.Proto, err = parseDescriptor(name, raw)
		return file, err
	}
	if l.lenient {
		text = markPackages(text)
	}
	if err := checkNesting(text); err != nil {
		return file, err
	}
	tree, err := parser.Parse(name, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return file, err
	}
	file.ParseResult, err = parser.ResultFromAST(tree, true, reporter.NewHandler(reporter.NewReporter(l.tolerate, nil)))
	if err != nil && !errors.Is(err, reporter.ErrInvalidSource) {
		return file, err
	}
	descriptor := file.ParseResult.FileDescriptorProto()
	written, err := writtenEntries(descriptor)
	if len(written) > 0 { // protocompile, like protoc, accepts them only in a descriptor
		eachMessage(descriptor.MessageType, nameEntries)
		file = protocompile.SearchResult{Proto: descriptor}
	}
	if name == rootName {
		l.root.arrange(protoreflect.FullName(unmark(descriptor.GetPackage())), descriptor.MessageType, written)
	}
	return file, err
}

// tolerate drops the parser's errors about what is put right before the linker runs.
func (l *loader) tolerate(err reporter.ErrorWithPos) error {
	if strings.Contains(err.Error(), "map_entry option should not be set explicitly") ||
		l.lenient && strings.Contains(err.Error(), "requires that first value of enum") {
		return nil
	}
	return err
}
