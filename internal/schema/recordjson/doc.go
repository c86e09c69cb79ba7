// Package recordjson reads records from JSON, for gregor produce and for the HTTP API.
//
// What it returns is what the text says, or else it fails. It uses jsontext because encoding/json is several times
// slower and silently changes data: it replaces half a surrogate pair, and keeps only the last of two fields with the
// same name. A key or a value that is not a string is kept as it is written, whatever is in it.
//
// The two forms of a record differ in the fields around the key and the value:
//
//	                       a line (Parser.Line)       a request (Parser.Request)
//	binary data            key_base64, value_base64   key_encoding, value_encoding
//	topic and offset       ignored                    refused
//	timestamp              milliseconds               as Limits.Time reads it
//	header without value   refused                    null
//	case of field names    lower                      any
package recordjson
