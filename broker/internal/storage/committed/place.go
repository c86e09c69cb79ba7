package committed

import (
	"bytes"
	"hash/crc32"

	"gregor/log"
	"gregor/log/batch"
)

// Place is where the value of a record lies in its batch, so that it can be read again without the others.
type Place struct {
	Pos      uint32 // 0 if the batch has to be read as a whole
	Size     uint32
	Checksum uint32
}

// maxNeighbours is how many records may be decompressed to get one of them again.
const maxNeighbours = 16

func checksum(value []byte) uint32 { return crc32.Checksum(value, crc32.MakeTable(crc32.Castagnoli)) }

// Locate returns the place of the current record's value. It reports false if reading that again would cost many
// times its size, as in a long compressed batch.
func (r *Reader) Locate(value []byte) (Place, bool) {
	place := Place{Size: uint32(len(value)), Checksum: checksum(value)}
	if r.entry.Magic < 2 {
		return place, false
	}
	if header := r.records.Header(); header.Codec() != batch.None {
		return place, header.Count <= maxNeighbours
	}
	// An earlier copy of the same bytes would serve just as well.
	skipped := bytes.Index(r.entry.stored[r.located:], value)
	place.Pos = uint32(r.located + skipped)
	r.located += max(0, skipped) + len(value)
	return place, skipped >= 0
}

// AppendValue appends the value of the record at an offset, which Locate has described. It reports false if the log no
// longer has that value there. It may use the Reader as Forward does.
func (r *Reader) AppendValue(to []byte, l Log, offset int64, at Place) (_ []byte, found bool, _ error) {
	if at.Pos > 0 {
		if with, ok := appendPlace(to, l, offset, at); ok {
			return with, true, nil
		}
	}
	// A trim may have cut the batch. If it is damaged instead, this reports that.
	r.Forward(l, Span{offset, offset + 1}, ReadCommitted)
	var record batch.Record
	if r.NextBatch() && r.NextRecord(&record) && checksum(record.Value) == at.Checksum {
		return append(to, record.Value...), true, nil
	}
	return to, false, r.Err()
}

func appendPlace(to []byte, l Log, offset int64, at Place) ([]byte, bool) {
	slice, err := l.Fetch(log.FetchRequest{Offset: offset, Limit: log.ToHighWatermark, MinOne: true, Unverified: true})
	if err != nil {
		return to, false
	}
	defer slice.Release()
	if int64(at.Pos)+int64(at.Size) > int64(slice.Size) {
		return to, false
	}
	with := append(to, make([]byte, at.Size)...)
	value := with[len(to):]
	n, _ := slice.File.ReadAt(value, slice.Pos+int64(at.Pos))
	return with, n == len(value) && checksum(value) == at.Checksum
}
