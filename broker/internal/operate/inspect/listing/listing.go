package listing

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
)

// The number of rows on a page.
const (
	DefaultLimit = 100
	MaxLimit     = 1000
)

// Query selects a page. The zero value selects the first rows by name.
type Query struct {
	Search string `json:"q,omitempty"`     // text that a row must contain, in any case
	Sort   string `json:"sort,omitempty"`  // "name" or a column; a leading "-" reverses the order
	Limit  int    `json:"limit,omitempty"` // 0 means DefaultLimit
	After  string `json:"after,omitempty"` // the Next of the previous page
}

// Page is a part of a list.
type Page[T any] struct {
	Items []T    `json:"items"`          // never nil
	Total int    `json:"total"`          // the rows that match, on all pages
	Next  string `json:"next,omitempty"` // empty on the last page
}

// Extent describes the page to callers that do not know the type of its rows.
func (p Page[T]) Extent() (shown, total int, next string) { return len(p.Items), p.Total, p.Next }

// Value is what a row is sorted by: first the number, then the text.
type Value struct {
	Number float64
	Text   string
}

// Number returns the Value of a numeric column.
func Number[N ~int | ~int16 | ~int32 | ~int64 | ~uint64 | ~float64](n N) Value {
	return Value{Number: float64(n)}
}

// Text returns the Value of a text column.
func Text(s string) Value { return Value{Text: s} }

// Table describes the rows of one kind of list.
type Table[T any] struct {
	// Name returns what identifies a row. It is the column "name", and orders rows that are otherwise equal.
	Name func(*T) string
	// Searched returns the text in which Query.Search is looked for. If it is nil, that is the name.
	Searched func(*T) string
	// Columns are the other orders, by the names that Query.Sort has for them.
	Columns map[string]func(*T) Value
}

// entry is a row with its position.
type entry[T any] struct {
	position
	row *T
}

// Page returns the page of rows that q selects, and leaves rows as they are. A bad query is INVALID_REQUEST.
func (t Table[T]) Page(rows []T, q Query) (Page[T], error) {
	o, err := t.order(q)
	if err != nil {
		return Page[T]{}, err
	}
	searched := t.Searched
	if searched == nil {
		searched = t.Name
	}
	search, total := appendLower(nil, q.Search), 0
	var text []byte
	for i := range rows {
		if len(search) > 0 {
			text = appendLower(text[:0], searched(&rows[i]))
		}
		if bytes.Contains(text, search) {
			total++
			o.offer(&rows[i])
		}
	}
	return o.page(total, false), nil
}

// appendLower is strings.ToLower without an allocation for each row.
func appendLower(b []byte, s string) []byte {
	for _, r := range s {
		b = utf8.AppendRune(b, unicode.ToLower(r))
	}
	return b
}

// Merge joins pages that q has selected from lists without common rows.
func (t Table[T]) Merge(pages []Page[T], q Query) (Page[T], error) {
	o, err := t.order(q)
	if err != nil {
		return Page[T]{}, err
	}
	total, more := 0, false
	for _, p := range pages {
		total, more = total+p.Total, more || p.Next != ""
		for i := range p.Items {
			o.offer(&p.Items[i])
		}
	}
	return o.page(total, more), nil
}

func (t Table[T]) order(q Query) (*selection[T], error) {
	s := &selection[T]{sort: cmp.Or(q.Sort, "name"), limit: cmp.Or(q.Limit, DefaultLimit), name: t.Name}
	if s.limit < 1 || s.limit > MaxLimit {
		return nil, kafkaerr.New(kerr.InvalidRequest, "limit=%d: must be from 1 to %d", q.Limit, MaxLimit)
	}
	var column string
	column, s.descending = strings.CutPrefix(s.sort, "-")
	if s.value = t.Columns[column]; s.value == nil && column != "name" {
		known := append([]string{"name"}, slices.Sorted(maps.Keys(t.Columns))...)
		return nil, kafkaerr.New(kerr.InvalidRequest,
			"sort=%.100q: must be one of %s, with a leading - to reverse the order",
			q.Sort, strings.Join(slices.Compact(known), ", "))
	}
	if q.After != "" {
		after, ok := parseCursor(q.After, s.sort)
		if !ok {
			return nil, kafkaerr.New(kerr.InvalidRequest,
				`after=%.100q: must be the "next" of a page with the same sort; leave it out to start again`, q.After)
		}
		s.after = &after
	}
	return s, nil
}

// selection keeps the first rows after a cursor, among those that it is offered.
type selection[T any] struct {
	sort       string
	name       func(*T) string
	value      func(*T) Value // nil when sorting by name
	descending bool
	limit      int
	after      *position

	kept    []entry[T]
	dropped bool // whether the page is full, so that rows after kept[limit-1] can be skipped
}

func (s *selection[T]) compare(a, b position) int {
	c := cmp.Compare(a.Number, b.Number)
	if c == 0 {
		c = strings.Compare(a.Text, b.Text)
	}
	if c == 0 && s.value != nil {
		return strings.Compare(a.name, b.name) // equal rows are in alphabetical order in both directions
	}
	if c == 0 {
		c = strings.Compare(a.name, b.name)
	}
	if s.descending {
		return -c
	}
	return c
}

func (s *selection[T]) offer(row *T) {
	p := position{name: s.name(row)}
	if s.value != nil {
		p.Value = s.value(row)
	}
	if s.after != nil && s.compare(p, *s.after) <= 0 || s.dropped && s.compare(p, s.kept[s.limit-1].position) > 0 {
		return
	}
	if s.kept = append(s.kept, entry[T]{p, row}); len(s.kept) == 2*s.limit {
		s.trim()
	}
}

func (s *selection[T]) trim() {
	slices.SortFunc(s.kept, func(a, b entry[T]) int { return s.compare(a.position, b.position) })
	if len(s.kept) > s.limit {
		s.kept, s.dropped = s.kept[:s.limit], true
	}
}

func (s *selection[T]) page(total int, more bool) Page[T] {
	s.trim()
	p := Page[T]{Items: make([]T, len(s.kept)), Total: total}
	for i, e := range s.kept {
		p.Items[i] = *e.row
	}
	if (more || s.dropped) && len(s.kept) > 0 {
		p.Next = s.kept[len(s.kept)-1].cursor(s.sort)
	}
	return p
}
