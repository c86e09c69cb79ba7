// Package recordio reads and writes Kafka records as lines of text or JSON. It also reads the JSON of kcat -J, and
// prints with the format strings of kcat -f.
//
// The JSON form is lossless: what [JSON.Set] makes of a record, [JSONParser] turns into the same key, value, headers
// and timestamp. Bytes that are not UTF-8 go into a field whose name ends in _base64, and null differs from empty.
package recordio
