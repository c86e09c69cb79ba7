// Package recordhook lets the broker look at the start of each key and value while a batch.Checker walks the records,
// so that a compressed batch is inflated only once.
package recordhook

// HeadSize is how many bytes of a field an [Inspector] is sure to get, if the field has as many.
const HeadSize = 32

// NoKey is Kafka's message for a record without a key. A batch.BadRecord has no other field that says why it is bad.
const NoKey = "Compacted topic cannot accept message without key."

// Inspector judges records. It is for one goroutine at a time.
type Inspector struct {
	// Inspect returns why a record is rejected, or nil. A null key or value is nil. It must not keep the slices.
	Inspect func(key, value []byte) error
	// Headers are the headers that Inspect wants to see.
	Headers [2]Header
	// HasHeaders reports whether the current record has any. If not, the values in Headers mean nothing.
	HasHeaders bool
	// Scratch holds the heads of a record that is too large to be in memory as a whole.
	Scratch struct{ Key, Value, HeaderKey [HeadSize]byte }
}

// Header is the last header of the current record with a certain key.
type Header struct {
	Key     string // shorter than HeadSize
	Value   []byte // nil if there is no such header
	Scratch [HeadSize]byte
}
