package find

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"maps"
	"math"
	"slices"
	"time"

	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// place is one encoding of a key in one partition. Compaction takes each place for a key of its own.
type place struct {
	value     *protocol.Record // the last record with a value, if any
	tombstone *protocol.Record // the last tombstone that is sure to take effect, if any
	values    int64
	// named says that the key has exactly the bytes or the decoded value that the user gave. Otherwise it is only
	// shown alike.
	named   bool
	decoded *protocol.Decoded // nil unless a schema decodes the key
}

// last returns the record that decides the state of the key.
func (p *place) last() *protocol.Record {
	if p.value == nil || (p.tombstone != nil && p.tombstone.Offset > p.value.Offset) {
		return p.tombstone
	}
	return p.value
}

func (p *place) hasValue() bool { return p.last() == p.value }

func (p *place) add(r protocol.Record) {
	last := &p.tombstone
	if !r.Value.Null() {
		last = &p.value
		p.values++
	}
	if *last == nil || r.Offset > (*last).Offset {
		*last = &r
	}
}

// places returns where the key of a query is, by partition. It fails unless every partition was searched to its start.
func (s *search) places(ctx context.Context, q protocol.SearchQuery) ([]*place, error) {
	q.Latest, q.After, q.Limit, q.EveryEncoding, q.Decode = false, "", stepRecords, true, true
	type id struct {
		partition int32
		key       string
	}
	found := map[id]*place{}
	name := newKeyName(q.Key)
	if s.foreign != nil { // all records are read, because the brokers cannot tell which keys match
		q.Key, q.KeyAsShown, q.EveryEncoding, q.Decode, q.Since = nil, false, false, false, time.UnixMilli(0)
		q.PackedLimit = math.MaxInt32
	}
	err := s.walk(ctx, &q, func(records []protocol.Record) error {
		for _, r := range records {
			if s.foreign != nil {
				if s.decodeKey(ctx, q.Topic, &r); !name.names(&r) {
					continue
				}
			}
			if r.Value.Null() && (r.Transaction == "aborted" || r.Transaction == "pending") {
				continue
			}
			at := id{r.Partition, string(r.Key.Data)}
			if found[at] == nil {
				found[at] = new(place)
			}
			found[at].add(r)
			found[at].named = found[at].named || name.names(&r)
			found[at].decoded = cmp.Or(found[at].decoded, decodedKey(&r))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return slices.SortedFunc(maps.Values(found), func(a, b *place) int {
		return cmp.Or(cmp.Compare(a.last().Partition, b.last().Partition), bytes.Compare(a.last().Key.Data, b.last().Key.Data))
	}), nil
}

// byName divides places into those of the key that the user has named, and those of keys that are only shown like it.
func byName(places []*place) (named, alike []*place) {
	for _, p := range places {
		if p.named {
			named = append(named, p)
		} else {
			alike = append(alike, p)
		}
	}
	return named, alike
}

// survivors returns the values that the tombstones of a key have missed, in other partitions or encodings, the newest
// first. It warns of each.
func (s *search) survivors(ctx context.Context, q protocol.SearchQuery) (values []protocol.Record, _ error) {
	places, err := s.places(ctx, q)
	if named, _ := byName(places); len(named) > 0 { // a key that is only shown alike is another key
		places = named
	}
	for _, p := range places {
		if p.hasValue() {
			values = append(values, *p.value)
			s.session.Warnf("a tombstone has missed the key's value at offset %d of partition %d; to erase that, use %s",
				p.value.Offset, p.value.Partition, p.eraseLine(q))
		}
	}
	slices.SortStableFunc(values, func(a, b protocol.Record) int { return cmp.Compare(b.Timestamp, a.Timestamp) })
	return values, err
}

// conclusion returns what a search prints last: its latest record, or the values that its tombstones would hide.
func (s *search) conclusion(
	ctx context.Context, q protocol.SearchQuery, shown *listing, latest []protocol.Record,
) ([]protocol.Record, error) {
	shown.add(q, latest)
	if !shown.endsInTombstone() || q.After != "" {
		return latest, nil
	}
	values, err := s.survivors(ctx, q)
	switch {
	case err != nil || len(values) == 0:
		return latest, err
	case q.Latest:
		return values[:1], nil
	}
	return shown.lacking(values), nil
}

// eraseLine returns a command that erases the key of this place.
func (p *place) eraseLine(q protocol.SearchQuery) advice.Line {
	if !p.named {
		q.Key, q.KeyAsShown = p.last().Key.Data, false
	}
	return eraseLine(q)
}

// eraseLine returns the command that erases the key of a query.
func eraseLine(q protocol.SearchQuery) advice.Line {
	if q.KeyAsShown {
		return advice.Command("topic erase", advice.Operand(q.Topic), "--key", string(q.Key))
	}
	return advice.Command("topic erase", advice.Operand(q.Topic), "--key-hex", hex.EncodeToString(q.Key))
}

// listing remembers of the printed records what tells whether they show the state of their key.
type listing struct {
	newest *protocol.Record
	keys   map[string]bool
}

func (l *listing) add(q protocol.SearchQuery, records []protocol.Record) {
	if q.Key == nil || !q.Filter.Empty() {
		return
	}
	if l.keys == nil {
		l.keys = map[string]bool{}
	}
	for _, r := range records {
		l.keys[string(r.Key.Data)] = true
		if n := l.newest; n == nil || (r.Partition != n.Partition && r.Timestamp > n.Timestamp) {
			l.newest = &r
		}
	}
}

// endsInTombstone reports whether a reader would take the key for deleted.
func (l *listing) endsInTombstone() bool { return l.newest != nil && l.newest.Value.Null() }

// lacking returns those of the values whose encoding of the key has not been printed.
func (l *listing) lacking(values []protocol.Record) []protocol.Record {
	return slices.DeleteFunc(values, func(r protocol.Record) bool { return l.keys[string(r.Key.Data)] })
}
