package produce

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/spill"
)

// holdRecords copies the records of a request out of the connection's buffer, which is reused when the handler returns.
// If the copy is too large for the heap, it returns the buffer that the caller must free.
func holdRecords(body *kmsg.ProduceRequest, area *spill.Area) (spilled *spill.Buffer, err error) {
	size := 0
	for _, t := range body.Topics {
		for _, p := range t.Partitions {
			size += len(p.Records)
		}
	}
	var free []byte
	if area.Takes(size) {
		if spilled, err = area.Allocate(size); err != nil {
			return nil, err
		}
		free = spilled.Bytes
	} else {
		free = make([]byte, size)
	}
	for _, t := range body.Topics {
		for i, p := range t.Partitions {
			if p.Records != nil {
				n := copy(free, p.Records)
				t.Partitions[i].Records, free = free[:n:n], free[n:]
			}
			if spilled == nil {
				continue
			}
			if err := spilled.Filled(size - len(free)); err != nil {
				spilled.Free()
				return nil, err
			}
		}
	}
	return spilled, nil
}
