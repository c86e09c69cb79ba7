package protocol

import (
	"bytes"
	"cmp"
	"fmt"
	"time"
)

// These questions ask any broker for one step of a search. A broker that would ignore a filter does not know the
// second, and one that would ignore a range does not know the third.
const (
	Search         Question[SearchQuery, Found] = "records.search"
	SearchFiltered Question[SearchQuery, Found] = "records.search.filtered"
	SearchRange    Question[SearchQuery, Found] = "records.search.range"
)

// SearchEncodings is the same question for a client that relies on EveryEncoding, which a broker of 0.8 ignores.
const SearchEncodings Question[SearchQuery, Found] = "records.search.encodings"

// SearchQuery asks for the records that have a key and meet a filter. With a filter or a time, a nil Key stands for
// any key. Otherwise null keys are never found.
type SearchQuery struct {
	Source
	Key    []byte    `json:"key"`
	Filter Filter    `json:"filter,omitzero"`
	Since  time.Time `json:"since,omitzero"`
	Until  time.Time `json:"until,omitzero"` // only records before it
	// FromOffset leaves out the records below it, and needs a Partition.
	FromOffset *int64 `json:"from_offset,omitempty,string"`
	// Latest asks only for the last matching record; if several partitions have one, for the newest of those.
	// A step then returns a record only if it is newer than what earlier steps have returned.
	Latest bool   `json:"latest"`
	Limit  int    `json:"limit"`
	After  string `json:"after"` // Found.Next of the step before
	// KeyAsShown says that Key may have been copied from a command's output or from the console. If no record has these
	// bytes as its key, the search goes on with the keys that are shown like them.
	KeyAsShown bool `json:"key_as_shown,omitempty"`
	// EveryEncoding makes KeyAsShown find the keys that any schema decodes to Key, also beside a key with those very
	// bytes. That takes a scan.
	EveryEncoding bool `json:"every_encoding,omitempty"`
	// PackedLimit asks for up to this many records, which are packed; see EncodeAnswer. It may exceed the highest
	// Limit. A broker goes by Limit instead if Decode is set, or if it runs release 0.8.
	PackedLimit int `json:"packed_limit,omitempty"`
}

// HasTime reports whether the search has a start time or an end time.
func (q SearchQuery) HasTime() bool { return !q.Since.IsZero() || !q.Until.IsZero() }

// Question returns the name under which no broker ignores a part of q.
func (q SearchQuery) Question() Question[SearchQuery, Found] {
	switch {
	case !q.Until.IsZero(), q.FromOffset != nil, q.HasTime() && q.Key == nil && q.Filter.Empty():
		return SearchRange
	case !q.Filter.Empty():
		return SearchFiltered
	}
	return Search
}

// Scope returns the words that say where the search looks, each after a space. It is empty for a whole topic.
func (q SearchQuery) Scope(zone *time.Location) (scope string) {
	if q.Partition != nil {
		scope += fmt.Sprintf(" in partition %d", *q.Partition)
	}
	if q.FromOffset != nil {
		scope += fmt.Sprintf(" from offset %d", *q.FromOffset)
	}
	if !q.Since.IsZero() {
		scope += " since " + q.Since.In(zone).Format(time.RFC3339)
	}
	if !q.Until.IsZero() {
		scope += " before " + q.Until.In(zone).Format(time.RFC3339)
	}
	return scope
}

// KeyIsPadded reports whether a key that was typed or pasted has white space around it, which is hard to see.
func (q SearchQuery) KeyIsPadded() bool {
	return q.KeyAsShown && len(bytes.TrimSpace(q.Key)) < len(q.Key)
}

// Source is what is read, and how much of each record.
type Source struct {
	Topic       string `json:"topic"`
	Partition   *int32 `json:"partition"` // nil is all
	Uncommitted bool   `json:"uncommitted"`
	// Cut is the number of bytes that are kept of a key, of a value, and of all headers of a record together.
	Cut int `json:"cut"`
	// PageBytes limits what is kept of all records of a page or a step of a search; 0 is the broker's limit.
	PageBytes int `json:"page_bytes"`
	// Decode adds the JSON of keys and values that have a schema.
	Decode bool `json:"decode"`
}

// Found is the result of one step of a search. The steps give the newest matches first, across all partitions. Those of
// one partition always come in the order of their offsets, whatever their timestamps.
type Found struct {
	Gaps
	Records []Record `json:"items"`
	// Complete reports whether every partition has been searched to its start, by this step and those before it.
	Complete bool   `json:"complete"`
	Next     string `json:"next"` // empty if Complete
	Summary  string `json:"summary"`
	// Total is the number of offsets to search in the available partitions, and Remaining how many of them are left.
	Total      int64 `json:"total_offsets,string"`
	Remaining  int64 `json:"remaining_offsets,string"`
	Held       int64 `json:"held_offsets,string"` // not searched, because transactions are open
	Bytes      int64 `json:"scanned_bytes"`       // by this step
	Partitions int   `json:"partitions"`          // of the topic
	// NotJSON reports that this step or one before it could not look for fields in a value.
	NotJSON bool `json:"not_json,omitempty"`
	// Unordered reports that this step or one before it may have given a match before a newer one.
	Unordered bool `json:"unordered,omitempty"`
	// Opaque is set by a step that has compared keys as they are shown.
	Opaque OpaqueKeys `json:"opaque_keys,omitzero"`
	// Packed has EncodeAnswer pack the records.
	Packed bool `json:"-"`
}

// Pack implements Packer.
func (f Found) Pack() (rest any, records []Record) {
	if f.Packed {
		records, f.Records = f.Records, []Record{}
	}
	return f, records
}

// Unpack implements Unpacker.
func (f *Found) Unpack(records []Record) error {
	f.Records = records
	return nil
}

// OpaqueKeys has examples of keys with a value that a search could not compare with a text.
type OpaqueKeys struct {
	// Undecoded says why a key that names a schema was not decoded. It may be the key that is searched for.
	Undecoded string `json:"undecoded,omitempty"`
	// Binary is the beginning, in hex, of a key that is not text and names no schema.
	Binary string `json:"binary,omitempty"`
}

// Add takes the examples that o lacks.
func (o *OpaqueKeys) Add(more OpaqueKeys) {
	o.Undecoded, o.Binary = cmp.Or(o.Undecoded, more.Undecoded), cmp.Or(o.Binary, more.Binary)
}

// UndecodedKey returns the example of a key that could not be decoded.
func UndecodedKey(key []byte, cause error) OpaqueKeys {
	return OpaqueKeys{Undecoded: fmt.Sprintf("the one that begins with %.32x names a schema, but %.300v", key, cause)}
}

// WhyUnordered explains Found.Unordered to a user.
const WhyUnordered = "the timestamps of a partition are out of order, or a quota or the broker's load has cut the " +
	"search short"

// Gaps names what could not be read. Its lists are never nil.
type Gaps struct {
	Unavailable []Unavailable `json:"unavailable_partitions"`
	Silent      []Unreachable `json:"silent_brokers"`
}

// Unavailable is a partition that could not be read, or not to the end of the step.
type Unavailable struct {
	Partition int32  `json:"partition"`
	Error     string `json:"error"` // Kafka's name for it
	Detail    string `json:"detail"`
}

// Filter is the conditions as a user writes them. A record must meet all of them. They are bytes, because a string
// that is not UTF-8 would be changed on its way between brokers.
type Filter struct {
	Texts      [][]byte `json:"texts,omitempty"`       // each is part of the value
	IgnoreCase bool     `json:"ignore_case,omitempty"` // of Texts
	Fields     [][]byte `json:"fields,omitempty"`      // PATH or PATH=VALUE
	Headers    [][]byte `json:"headers,omitempty"`     // a name, or a header as package headertext reads it
}

// Empty reports whether every record meets the filter.
func (f Filter) Empty() bool { return len(f.Texts)+len(f.Fields)+len(f.Headers) == 0 }
