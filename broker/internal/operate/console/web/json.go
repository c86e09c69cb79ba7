package web

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"gregor/internal/files/textfile"
)

// MaxBody is the size limit of JSON bodies and forms that carry no records.
const MaxBody = 1 << 20

// JSON responds with v. If v cannot be encoded, it writes nothing and returns the error.
func JSON(w http.ResponseWriter, status int, v any) error {
	return writeJSON(w, status, "application/json", v)
}

// WriteProblem responds with p as application/problem+json. It does not set p.Header.
func WriteProblem(w http.ResponseWriter, p *Problem) error {
	return writeJSON(w, p.Status, "application/problem+json", p)
}

func writeJSON(w http.ResponseWriter, status int, contentType string, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	body = append(body, '\n')
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails only if the client is gone
	return nil
}

// ReadForm parses a URL-encoded form of at most limit bytes, so that Param finds its fields. It refuses a body of
// another type and a repeated field, which would otherwise be dropped without a word.
func (r *Request) ReadForm(limit int64) error {
	body, err := r.readToDecode(limit)
	if err != nil {
		return err
	}
	const formType = "application/x-www-form-urlencoded"
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != formType && len(body) > 0 {
		return Errorf(http.StatusUnsupportedMediaType, "this page takes a form as %s, not %.100q; scripts use %s",
			formType, kind, API)
	}
	if _, err = url.ParseQuery(r.URL.RawQuery); err == nil {
		r.PostForm, err = url.ParseQuery(string(body))
	}
	if err != nil {
		return unreadable(err)
	}
	for name, values := range r.PostForm {
		if len(values) > 1 {
			return BadRequest("the field %.100q is given more than once; nothing was changed", name)
		}
	}
	return nil
}

// ReadJSON decodes a body of at most limit bytes into v, and refuses unknown and repeated fields. It ignores the
// Content-Type, which curl -d sets to that of a form, and a byte order mark.
func (r *Request) ReadJSON(v any, limit int64) error {
	body, err := r.readToDecode(limit)
	if err != nil {
		return err
	}
	body = textfile.TrimMark(body)
	if !utf8.Valid(body) { // the decoder would replace the bytes without a word
		return BadRequest("the body is not UTF-8; save it in that encoding")
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return badJSON(err)
	}
	if end := d.InputOffset(); len(bytes.TrimSpace(body[end:])) > 0 {
		return BadRequest("the body goes on after the JSON value that ends at byte %d; send one value", end)
	}
	return checkUnambiguous(body)
}

func badJSON(err error) *Problem {
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return BadRequest("the body is not JSON: %v at byte %d", syntax, syntax.Offset)
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if wrong.Field == "" {
			return BadRequest("the body must be %s, but is: %.100s", kindOf(wrong.Type), wrong.Value)
		}
		return BadRequest("field %.100q must be %s, but is: %.100s", wrong.Field, kindOf(wrong.Type), wrong.Value)
	}
	switch {
	case errors.Is(err, io.EOF):
		return BadRequest("the body is empty; send a JSON object")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return BadRequest("the body ends in the middle of a JSON value")
	}
	return BadRequest("the body is not valid: %.200s", strings.TrimPrefix(err.Error(), "json: "))
}

// kindOf names a Go type as a user of JSON knows it.
func kindOf(t reflect.Type) string {
	switch t.Kind() {
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	case reflect.Slice, reflect.Array:
		if t.Elem().Kind() == reflect.Uint8 {
			return "a string in base64"
		}
		return "an array"
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return "a whole number of at most " + strconv.Itoa(t.Bits()) + " bits"
	}
	return "a number"
}

// Int64 is written as a string, because JavaScript rounds numbers above 2^53. It is read from a string or a number.
type Int64 int64

// MarshalJSON implements json.Marshaler.
func (n Int64) MarshalJSON() ([]byte, error) {
	return append(strconv.AppendInt([]byte{'"'}, int64(n), 10), '"'), nil
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom. encoding/json leaves naming the field to this method.
func (n *Int64) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	text, err := d.ReadValue()
	if err != nil || string(text) == "null" {
		return err
	}
	value, err := strconv.ParseInt(strings.Trim(string(text), `"`), 10, 64)
	if err != nil {
		field := strings.Join(slices.Collect(d.StackPointer().Tokens()), ".")
		return &json.UnmarshalTypeError{Value: string(text), Type: reflect.TypeFor[int64](), Field: field}
	}
	*n = Int64(value)
	return nil
}
