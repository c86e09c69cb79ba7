package recordview

import (
	"testing"

	"gregor/internal/protocol"
)

// Each of three leaders has one match, which fits into its own page.
func TestASmallRecordDoesNotOvertakeOneThatWasDropped(t *testing.T) {
	s := newSelection(stepRequest{Backward: true, Records: 10, Bytes: 1000})
	for partition, size := range []int{600, 600, 1} {
		record := protocol.Record{Partition: int32(partition), Value: protocol.Field{Data: make([]byte, size)}}
		s.take([]ranked{{Record: record, Rank: int64(partition)}})
	}
	if len(s.records) != 1 || len(s.dropped) != 2 {
		t.Errorf("%d records are selected and %d are left to the next step, want 1 and 2", len(s.records), len(s.dropped))
	}
}
