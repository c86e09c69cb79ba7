package log

import (
	"slices"

	"gregor/log/batch"
)

// markerSize is the size of a transaction marker. In so few bytes, CRC-32C locates one wrong bit and tells it from up
// to four.
const markerSize = 78

// correctedMarker returns the transaction marker that differs from b in one bit, or nil.
func correctedMarker(b []byte) []byte {
	b = slices.Clone(b)
	for bit := 8 * batch.CRCPos; bit < 8*markerSize; bit++ {
		b[bit/8] ^= 1 << (bit % 8)
		if isControl(b) && batch.Verify(b) == nil {
			return b
		}
		b[bit/8] ^= 1 << (bit % 8)
	}
	return nil
}

func isControl(b []byte) bool {
	h, err := batch.ReadHeader(b)
	return err == nil && h.Control()
}

// headerOrMarker returns the header of the current entry, or all of it if it may be a transaction marker. A marker
// decides about other batches, so it is verified even if the scanner reads only headers.
func (l *Log) headerOrMarker(scan *scanner) ([]byte, error) {
	if scan.entry.Size != markerSize {
		return scan.header()
	}
	b, err := scan.bytes(scan.at, markerSize)
	if err != nil {
		return nil, err
	}
	damage := batch.Verify(b)
	if damage == nil {
		return b, nil
	}
	list := *l.list.Load()
	damage = list[max(list.find(scan.entry.BaseOffset), 0)].corrupt(scan.at, damage)
	if corrected := correctedMarker(b); corrected != nil {
		return corrected, nil
	}
	if isControl(b) {
		return nil, damage
	}
	return b, nil
}
