package layout

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"
)

// CustomMetadata is what the plugin may add to the record of a finished copy. Every field is optional.
type CustomMetadata struct {
	RemoteSize int64   // of the three objects together
	Prefix     *string // the key prefix at the time of the copy
	Key        string  // as Name.String returns it
}

// ParseCustomMetadata decodes the tagged fields. Empty data has none.
func ParseCustomMetadata(data []byte) (c CustomMetadata, err error) {
	if len(data) == 0 {
		return c, nil
	}
	r := kbin.Reader{Src: data}
	valid := true
	for count := r.Uvarint(); count > 0 && valid && r.Ok(); count-- {
		tag := r.Uvarint()
		field := kbin.Reader{Src: r.Span(int(r.Uvarint()))}
		switch tag {
		case 0:
			c.RemoteSize = field.Varlong()
		case 1:
			c.Prefix = new(field.CompactString())
		case 2:
			c.Key = field.CompactString()
		}
		valid = field.Ok()
	}
	if !valid || !r.Ok() {
		return CustomMetadata{}, errors.New("the custom metadata of the segment is damaged")
	}
	return c, nil
}
