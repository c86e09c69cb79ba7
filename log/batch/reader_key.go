package batch

// SkipOtherKeys lets Next pass over records whose key differs, without decoding or checking the rest of them. It lasts
// until the next Reset. Next still returns all messages of magic 0 and 1, so the caller has to compare keys too.
func (r *Reader) SkipOtherKeys(key []byte) { r.key = key }

// skipPlain is the quick way over the usual records: not compressed, and shorter than 8 KiB.
func (r *Reader) skipPlain() {
	body, left := r.body, r.left
	for ; left > 0; left-- {
		size, i := shortVarint(body, 0)
		end := i + int(size)
		if i < 0 || size < 0 || end > len(body) || !hasOtherKey(body[i:end], r.key) {
			break
		}
		body = body[end:]
	}
	r.body, r.left = body, left
}

// hasOtherKey reports false for a malformed record, so that decoding it gives the error.
func hasOtherKey(record, key []byte) bool {
	i := skipVarint(record, skipVarint(record, 1)) // attributes, timestamp and offset
	n, at := shortVarint(record, i)
	if at < 0 {
		n, at = varint(record, i)
	}
	if at < 0 || n < -1 || n > int64(len(record)-at) {
		return false
	}
	if n != int64(len(key)) {
		return true
	}
	// Keys of one topic tend to differ at their end, and comparing one byte needs no call.
	own := record[at : at+len(key)]
	return len(key) > 0 && (own[len(key)-1] != key[len(key)-1] || string(own) != string(key))
}

func skipVarint(b []byte, i int) int {
	for i < len(b) && b[i] >= 0x80 {
		i++
	}
	return i + 1
}
