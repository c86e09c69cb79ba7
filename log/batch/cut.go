package batch

// CutBelow returns the whole entry b without its records below an offset, as compaction would leave it. It returns b
// itself if there are none. Of an entry that has no others, magic 2 leaves an empty batch, and older formats nothing.
//
// The result depends only on the records that stay, so replicas that cut at the same offset have equal bytes.
func CutBelow(b []byte, offset int64) (_ []byte, cut bool, err error) {
	var w Rebuilder
	defer w.release()
	if err := w.reader.Reset(b, 0); err != nil {
		return nil, false, err
	}
	var keep []bool
	for record := new(Record); w.reader.Next(record); {
		if len(keep) == 0 && record.Offset >= offset {
			break
		}
		keep = append(keep, record.Offset >= offset)
	}
	h := w.reader.Header()
	switch err := w.reader.Err(); {
	case err != nil:
		return nil, false, err
	case len(keep) == 0:
		return b, false, nil
	case keep[len(keep)-1]:
		b, err = w.Rebuild(nil, b, keep, Restamp{}, 0)
		return b, err == nil, err
	case h.Magic == 2:
		return AppendEmpty(nil, &h), true, nil
	}
	return nil, true, nil
}
