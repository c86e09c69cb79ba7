package fetch

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log"
	"gregor/log/batch"
)

func TestCopyWithoutASegmentCountsItsWholeBatches(t *testing.T) {
	tenFrom := func(offset int64) []byte {
		b := (&kmsg.RecordBatch{FirstOffset: offset, Magic: 2, LastOffsetDelta: 9, NumRecords: 10}).AppendTo(nil)
		binary.BigEndian.PutUint32(b[8:], uint32(len(b)-batch.OverheadSize))
		return b
	}
	records := slices.Concat(tenFrom(100), tenFrom(110), tenFrom(120)[:30])
	p := partitionFetch{slice: log.Slice{Size: len(records)}, copied: records}
	p.FetchOffset = 103
	if got := p.estimateOffsets(); got != 17 {
		t.Errorf("got %d offsets, want 17", got)
	}
}
