package monitoring

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// errorFinder finds the error codes in responses. It uses reflection, so that no handler has to count its own errors
// and none can forget to.
type errorFinder struct {
	fields sync.Map // from the reflect.Type of a response to its []errorField
}

// errorField is a struct field that is an error code, or that leads to some.
type errorField struct {
	index  int
	nested []errorField // of the struct or slice element; nil for an error code
}

// find returns the distinct error codes of a kmsg.Response, or of a response that lists them itself.
func (f *errorFinder) find(response any) (codes []int16) {
	switch r := response.(type) {
	case interface{ ErrorCodes() []int16 }:
		codes = r.ErrorCodes()
	case kmsg.Response:
		v := reflect.ValueOf(r)
		fields, ok := f.fields.Load(v.Type())
		if !ok {
			fields, _ = f.fields.LoadOrStore(v.Type(), errorFields(v.Type()))
		}
		codes = appendCodes(nil, v, fields.([]errorField))
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

func errorFields(t reflect.Type) (fields []errorField) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	for i := range t.NumField() {
		field := t.Field(i)
		if field.Type.Kind() == reflect.Int16 && strings.HasSuffix(field.Name, "ErrorCode") {
			fields = append(fields, errorField{index: i})
		} else if nested := errorFields(field.Type); nested != nil {
			fields = append(fields, errorField{i, nested})
		}
	}
	return fields
}

func appendCodes(codes []int16, v reflect.Value, fields []errorField) []int16 {
	switch v.Kind() {
	case reflect.Int16:
		if code := int16(v.Int()); code != 0 {
			codes = append(codes, code)
		}
	case reflect.Pointer:
		codes = appendCodes(codes, v.Elem(), fields)
	case reflect.Slice:
		for i := range v.Len() {
			codes = appendCodes(codes, v.Index(i), fields)
		}
	case reflect.Struct:
		for _, f := range fields {
			codes = appendCodes(codes, v.Field(f.index), f.nested)
		}
	}
	return codes
}
