package replica

import "sync/atomic"

// Traffic counts what clients have written to and read from a topic on this broker. It stays zero unless the broker
// serves metrics or the console.
type Traffic struct {
	ProducedRecords atomic.Int64
	ProducedBytes   atomic.Int64
	FetchedBytes    atomic.Int64
}
