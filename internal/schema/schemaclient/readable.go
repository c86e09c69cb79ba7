package schemaclient

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"strings"

	"gregor/internal/schema"
)

// maxIndentBytes limits what indentation may add to a text, since that grows with the square of its depth.
const maxIndentBytes = 4 << 20

// Readable returns the text of a schema for people, without a final line break. Serializers register JSON on one line,
// so JSON is indented. That also hides differences in layout between two versions.
func Readable(s Schema) string {
	text := strings.TrimSpace(strings.ReplaceAll(s.Text, "\r\n", "\n"))
	var out bytes.Buffer
	if s.Type == schema.Protobuf || indentBytes(text) > maxIndentBytes || json.Indent(&out, []byte(text), "", "  ") != nil {
		return text
	}
	return out.String()
}

// indentBytes estimates what indentation adds, as if each token had its own line.
func indentBytes(text string) (n int) {
	d := jsontext.NewDecoder(strings.NewReader(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for _, err := d.ReadToken(); err == nil; _, err = d.ReadToken() {
		n += 1 + 2*d.StackDepth()
	}
	return n
}
