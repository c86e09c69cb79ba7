package batch

// Lookup returns the value of the last header with the given key, and how many headers have that key. The value
// aliases the record. Unlike All, it does not allocate.
func (h Headers) Lookup(key string) (value []byte, count int) {
	for i := 0; i < len(h.raw); {
		var k, v []byte
		k, i = blob(h.raw, i)
		v, i = blob(h.raw, i)
		if string(k) == key {
			value, count = v, count+1
		}
	}
	return value, count
}

// Size is the size of the encoded headers in bytes.
func (h Headers) Size() int { return len(h.raw) }
