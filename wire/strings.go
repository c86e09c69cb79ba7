package wire

import (
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxString is the longest string that Kafka reads, although the length field of flexible versions allows more.
const maxString = math.MaxInt16

var errLongString = fmt.Errorf("a string is longer than %d bytes, the protocol's limit; use a shorter name or value",
	maxString)

// hasLongString reports whether a request of the given size has a string above maxString. kmsg reads such a string but
// does not write it, so no response could repeat it and no record could store it.
func hasLongString(body kmsg.Request, size int) bool {
	if size <= maxString || !body.IsFlexible() {
		return false
	}
	// Produce and Fetch are often large, and must not be encoded again.
	switch r := body.(type) {
	case *kmsg.ProduceRequest:
		return r.TransactionID != nil && len(*r.TransactionID) > maxString ||
			slices.ContainsFunc(r.Topics, func(t kmsg.ProduceRequestTopic) bool { return len(t.Topic) > maxString })
	case *kmsg.FetchRequest:
		return slices.ContainsFunc(r.Topics, func(t kmsg.FetchRequestTopic) bool { return len(t.Topic) > maxString })
	}
	return body.AppendTo(make([]byte, 0, size)) == nil
}
