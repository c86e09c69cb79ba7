package fetcher

import (
	"cmp"

	"gregor/log/batch"
)

// upConvert turns each message or compressed set of format 0 or 1 into a batch with the same records, offsets and
// codec. Those formats have no leader epoch, without which replicas cannot tell where they differ after an election.
// It may return only the first part of the run.
func (m *Manager) upConvert(r run, from int64) (run, error) {
	m.converting.Lock() // so that one set at a time is in memory uncompressed
	defer m.converting.Unlock()
	var c converter
	defer c.reader.Release()
	var out []byte
	for rest := r.batches; len(rest) > 0 && len(out) < maxResponseBytes; {
		e, _ := batch.ReadEntry(rest) // readRun has checked it
		next, err := c.append(out, rest[:e.Size], e, from)
		if err != nil && len(out) == 0 {
			return run{}, damaged(e.LastOffset, err)
		} else if err != nil {
			break // the next fetch begins with it
		}
		out, rest = next, rest[e.Size:]
	}
	converted, err := readRun(out, from)
	converted.last = sourceBatch{} // its epoch may not be the source's
	return converted, err
}

type converter struct {
	reader  batch.Reader
	builder batch.Builder
}

// append adds the records of one entry, from an offset on, to dst.
func (c *converter) append(dst, entry []byte, e batch.Entry, from int64) ([]byte, error) {
	if e.Magic == 2 {
		return append(dst, entry...), nil
	}
	if err := cmp.Or(batch.Verify(entry), c.reader.Reset(entry, 0)); err != nil {
		return nil, err
	}
	var record batch.Record
	last := int64(-1)
	for c.reader.Next(&record) {
		if record.Offset < from {
			continue
		}
		if last < 0 {
			c.builder.Reset(batch.Options{BaseOffset: record.Offset, Codec: e.Codec,
				LogAppendTime: e.Magic == 1 && c.reader.Header().Attributes&batch.AttrLogAppendTime != 0})
		}
		c.builder.AppendRecord(&record)
		last = record.Offset
	}
	if err := c.reader.Err(); err != nil || last != e.LastOffset {
		return nil, cmp.Or(err, batch.ErrInvalid)
	}
	return c.builder.Finish(dst)
}
