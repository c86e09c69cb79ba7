package protobuf

import (
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/emptypb"
)

// fileRegistry keeps the top-level enums of files apart, because the library refuses two files of a package that have
// an enum value of one name.
type fileRegistry struct {
	protoregistry.Files
	enums map[protoreflect.FullName]protoreflect.Descriptor
}

// RegisterFile adds a file.
func (r *fileRegistry) RegisterFile(file protoreflect.FileDescriptor) error {
	for i := range file.Enums().Len() {
		e := file.Enums().Get(i)
		r.enums[e.FullName()] = e
	}
	return r.Files.RegisterFile(withoutEnums{file})
}

// FindDescriptorByName finds a declaration in any file.
func (r *fileRegistry) FindDescriptorByName(name protoreflect.FullName) (protoreflect.Descriptor, error) {
	if e := r.enums[name]; e != nil {
		return e, nil
	}
	return r.Files.FindDescriptorByName(name)
}

type withoutEnums struct{ protoreflect.FileDescriptor }

func (withoutEnums) Enums() protoreflect.EnumDescriptors {
	return emptypb.File_google_protobuf_empty_proto.Enums()
}
