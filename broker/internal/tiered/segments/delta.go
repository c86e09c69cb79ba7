package segments

// A replica follows the Table of another broker by asking what differs from its own. The answer needs no history, so
// any coordinator can give it: the segments after the replica's last one, where the list begins, and a digest. After
// the rare change in the middle of the list the digests differ, and the replica starts again.

// Cursor says what a Table has.
type Cursor struct {
	Partition Partition `json:"partition"`
	Version   int64     `json:"version"`
	Last      position  `json:"last"`
}

// Delta takes a Table from a Cursor to a Set.
type Delta struct {
	Header
	First   position `json:"first"`
	Digest  uint64   `json:"digest"`
	Records [][]byte `json:"records,omitempty"`
	// More says that Records is only the next page.
	More bool `json:"more,omitempty"`
}

// incomplete is the version of a table that has got only some pages.
const incomplete = -1

// Cursor returns what to ask a Delta for.
func (t *Table) Cursor() Cursor {
	c := Cursor{Partition: t.set.Partition, Version: t.set.Version, Last: position{End: -1}}
	if n := len(t.set.Finished); n > 0 {
		c.Last = t.set.Finished[n-1].position()
	}
	return c
}

// Since returns the difference from c, with at most limit finished segments. It is nil if there is none.
func (s *Set) Since(c Cursor, limit int) *Delta {
	if c.Version == s.Version {
		return nil
	}
	i, known := search(s.Finished, c.Last)
	if known {
		i++
	}
	added := s.Finished[i:]
	d := &Delta{Header: s.Header, Digest: s.digest, More: len(added) >= limit}
	if len(s.Finished) > 0 {
		d.First = s.Finished[0].position()
	}
	for _, segment := range added[:min(limit, len(added))] {
		d.add(s.Partition, segment)
	}
	for i := 0; i < len(s.Unfinished) && !d.More; i++ {
		d.add(s.Partition, s.Unfinished[i])
	}
	return d
}

// add states a segment in one record where that is enough, which halves the size.
func (d *Delta) add(p Partition, s Segment) {
	r := p.Started(s)
	if s.Abandoned {
		d.Records = append(d.Records, r.Encode())
		r = p.Update(s, s.State)
	}
	r.Segment.State = s.State
	d.Records = append(d.Records, r.Encode())
}

// Merge applies the Delta for the table's Cursor. Unless it reports true, the table must ask again before it is used.
func (t *Table) Merge(d *Delta) (complete bool, err error) {
	if d == nil {
		return true, nil
	}
	t.set.Version, t.set.Unfinished = incomplete, nil
	for gone, _ := search(t.set.Finished, d.First); gone > 0; gone-- {
		t.takeFinished(0)
	}
	for _, value := range d.Records {
		r, err := Decode(value)
		if err != nil {
			return false, err
		}
		t.Apply(r, incomplete)
	}
	if d.More {
		return false, nil
	}
	if t.set.digest != d.Digest {
		*t = Table{set: Set{Partition: t.set.Partition, Header: Header{Version: incomplete}}}
		return false, nil
	}
	t.set.Header = d.Header
	return true, nil
}
