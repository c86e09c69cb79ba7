package recordjson

import "encoding/json/jsontext"

// Canonical returns the one spelling of a JSON value, in the memory of buffer, or nil if text is not JSON. Integers
// keep all their digits, because a float64 would confuse neighbouring ids.
func Canonical(buffer, text []byte) []byte {
	value := jsontext.Value(append(buffer[:0], text...))
	if value.Canonicalize(jsontext.CanonicalizeRawInts(false)) != nil {
		return nil
	}
	return value
}
