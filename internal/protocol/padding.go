package protocol

import "time"

// A link with a wrong MTU passes heartbeats and drops records. Nodes therefore pad a heartbeat now and then, and all
// further ones until it is answered, so that such a link looks like any other that is cut.
const (
	// PaddingSize is more than a jumbo frame holds.
	PaddingSize = 9216
	// PaddingInterval is the time from the response to one padded heartbeat to the next.
	PaddingInterval = 4 * time.Second
)
