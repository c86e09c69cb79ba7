package protobuf

import (
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/runtime/protoiface"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// resolver finds the types of a schema and its imports.
type resolver struct{ *dynamicpb.Types }

// known returns the type inside a google.protobuf.Any, or nil.
func (r resolver) known(url string) protoreflect.MessageType {
	found, err := r.Types.FindMessageByURL(url)
	if err != nil && strings.Contains(url, "/google.protobuf.") {
		found, _ = protoregistry.GlobalTypes.FindMessageByURL(url)
	}
	return found
}

// FindMessageByURL never fails, because a schema seldom imports what its Any fields hold. The JSON form of an unknown
// type is {"@type":URL,"value":BASE64}.
func (r resolver) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	if found := r.known(url); found != nil {
		return found, nil
	}
	return opaqueType{new(wrapperspb.BytesValue).ProtoReflect().Type()}, nil
}

type opaqueType struct{ protoreflect.MessageType }

func (opaqueType) New() protoreflect.Message {
	content := new(wrapperspb.BytesValue)
	return opaque{content.ProtoReflect(), content}
}

// opaque is a BytesValue whose binary form is the bytes themselves.
type opaque struct {
	protoreflect.Message
	content *wrapperspb.BytesValue
}

func (o opaque) Interface() protoreflect.ProtoMessage { return o }
func (o opaque) ProtoReflect() protoreflect.Message   { return o }

func (o opaque) ProtoMethods() *protoiface.Methods {
	return &protoiface.Methods{
		Flags: protoiface.SupportMarshalDeterministic,
		Marshal: func(in protoiface.MarshalInput) (protoiface.MarshalOutput, error) {
			return protoiface.MarshalOutput{Buf: append(in.Buf, o.content.Value...)}, nil
		},
		Unmarshal: func(in protoiface.UnmarshalInput) (protoiface.UnmarshalOutput, error) {
			o.content.Value = in.Buf
			return protoiface.UnmarshalOutput{}, nil
		},
	}
}
