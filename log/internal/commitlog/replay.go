package commitlog

import (
	"fmt"
	"slices"

	"gregor/log/vfs"
)

// Replay is the entries of one partition, with the means to read them.
type Replay struct {
	Entries []Entry
	// End is the log end offset after the last append that the commit log was given.
	End int64
	// Incomplete says that the file has other entries too, such as those of an earlier topic with the same name.
	Incomplete bool
	// Missing is set if frames are missing that may have had entries of the partition.
	Missing *MissingFrames

	file vfs.File
	buf  []byte
}

// Bytes returns the appended bytes of e, which are valid until the next call.
func (r *Replay) Bytes(e *Entry) ([]byte, error) {
	r.buf = slices.Grow(r.buf[:0], e.Size)[:e.Size]
	if n, err := r.file.ReadAt(r.buf, e.at); n < e.Size {
		return nil, fmt.Errorf("reading the commit log: %w", err)
	}
	if checksum(r.buf) != e.crc {
		return nil, fmt.Errorf("%w: byte %d reads differently each time; check the disk", ErrDamaged, e.at)
	}
	return r.buf, nil
}

// BytesAbove returns the bytes of all appends that end above offset, in order.
func (r *Replay) BytesAbove(offset int64) (all []byte, err error) {
	for i, e := range r.Entries {
		if e.End > offset {
			b, err := r.Bytes(&r.Entries[i])
			if err != nil {
				return nil, err
			}
			all = append(all, b...)
		}
	}
	return all, nil
}

// Close ends the reading.
func (r *Replay) Close() {
	if r.file != nil {
		_ = r.file.Close() // only read
	}
}
