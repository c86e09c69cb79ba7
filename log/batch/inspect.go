package batch

// HeadSize is how many bytes of a field an [Inspector] is sure to get, if the field has as many.
const HeadSize = 32

// Inspector judges the start of each key and value while a Checker walks the records, so that a compressed batch is
// inflated only once. It is for one goroutine at a time.
type Inspector struct {
	// Inspect returns why a record is rejected, or nil. A null key or value is nil. It must not keep the slices.
	Inspect func(key, value []byte) error
	// Headers are the headers that Inspect wants to see.
	Headers [2]InspectedHeader
	// HasHeaders reports whether the current record has any. If not, the values in Headers mean nothing.
	HasHeaders bool
	// Scratch holds the heads of a record that is too large to be in memory as a whole.
	Scratch struct{ Key, Value, HeaderKey [HeadSize]byte }
}

// InspectedHeader is the last header of the current record with a certain key.
type InspectedHeader struct {
	Key     string // shorter than HeadSize
	Value   []byte // nil if there is no such header
	Scratch [HeadSize]byte
}

// findHeaders gives the inspector the headers that it wants. b begins with their count, and has been checked.
func (p *pass) findHeaders(b []byte) {
	n, i := varint(b, 0)
	headers := Headers{n: int32(n), raw: b[i:]}
	for i := range p.inspector.Headers {
		h := &p.inspector.Headers[i]
		h.Value, _ = headers.Lookup(h.Key)
	}
}

// nullable returns the field of a checked length that starts at b[at].
func nullable(b []byte, at int, length int64) []byte {
	if length < 0 {
		return nil
	}
	return b[at : at+int(length)]
}

// reject notes the inspector's verdict on the record that note has just passed, unless that has one already.
func (p *pass) reject(why error) {
	index := int32(p.next - 1)
	if n := len(p.bad); n < MaxRecordErrors && (n == 0 || p.bad[n-1].Index != index) {
		p.bad = append(p.bad, BadRecord{Index: index, Message: why.Error()})
	}
}

// largeFields reads the key, the value and the headers of a record that is larger than the window. It returns the
// heads of the first two, which are empty without an inspector.
func (p *pass) largeFields(f *fields) (key, value []byte) {
	in := p.inspector
	if in == nil {
		key, value = f.head(-1, []byte{}), f.head(-1, []byte{})
	} else {
		key, value = f.head(-1, in.Scratch.Key[:]), f.head(-1, in.Scratch.Value[:])
		in.HasHeaders, in.Headers[0].Value, in.Headers[1].Value = true, nil, nil
	}
	headers := f.varint(5)
	if headers < 0 {
		f.fail(p.malformed("header count"))
	}
	for ; headers > 0 && f.err == nil; headers-- {
		f.header(in)
	}
	return key, value
}

// header passes over a header, and keeps the head of its value if in wants it.
func (f *fields) header(in *Inspector) {
	if in == nil {
		f.head(0, nil)
	} else {
		key := f.head(0, in.Scratch.HeaderKey[:])
		for i := range in.Headers {
			if h := &in.Headers[i]; h.Key == string(key) {
				h.Value = f.head(-1, h.Scratch[:])
				return
			}
		}
	}
	f.head(-1, nil)
}
