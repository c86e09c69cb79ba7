package model

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"slices"
	"strconv"
)

// Record is a record of the registry's topic. A nil value is a tombstone.
type Record struct{ Key, Value []byte }

// The values of keytype.
const (
	schemaRecord  = "SCHEMA"
	configRecord  = "CONFIG"
	modeRecord    = "MODE"
	deleteRecord  = "DELETE_SUBJECT"
	clearRecord   = "CLEAR_SUBJECT"
	contextRecord = "CONTEXT"
	noopRecord    = "NOOP"
)

// retiredSubject marks the NOOP record with the highest id that was deleted in a context. Other registries skip it.
const retiredSubject = "__gregor_retired_id"

// key is what the key of a record means, however it is spelled.
type key struct {
	kind    string
	subject string // or the context, in a CONTEXT record
	version int32
}

func (k VersionKey) key() key { return key{schemaRecord, k.Subject, k.Number} }

// encode spells a key as Confluent does, because compaction compares the bytes.
func (k key) encode() []byte {
	b := append(append(append(make([]byte, 0, 80+len(k.subject)), `{"keytype":"`...), k.kind...), `",`...)
	if k.kind == contextRecord {
		b = append(b, `"tenant":"default","context":`...)
	} else {
		b = append(b, `"subject":`...)
	}
	if k.subject == "" {
		b = append(b, "null"...)
	} else {
		b, _ = jsontext.AppendQuote(b, k.subject) // subjects are UTF-8
	}
	if k.kind != schemaRecord {
		return append(b, `,"magic":0}`...)
	}
	return append(strconv.AppendInt(append(b, `,"version":`...), int64(k.version), 10), `,"magic":1}`...)
}

// schemaValue is the value of a SCHEMA record.
type schemaValue struct {
	VersionKey
	ID  *int32 `json:"id"`
	MD5 []byte `json:"md5,omitempty"`
	Content
	Deleted bool `json:"deleted"`
}

// tolerant accepts the JSON that Java's and Python's libraries do.
func tolerant() json.Options {
	return json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

func (k key) record(value any) Record {
	b, err := json.Marshal(value, tolerant(), json.Deterministic(true))
	if err != nil { // every value was read from JSON; without one the record would be a tombstone
		panic(err)
	}
	return Record{k.encode(), b}
}

func (v *Version) record(deleted bool) Record {
	value := schemaValue{VersionKey: v.VersionKey, ID: &v.Schema.ID, Content: v.Schema.Content, Deleted: deleted}
	if value.Type == DefaultType {
		value.Type = ""
	}
	if v.Schema.storesGUID {
		value.MD5 = v.Schema.GUID[:]
	}
	return v.key().record(value)
}

// tombstones returns one for each spelling of a key. s.mu is held.
func (s *State) tombstones(k key) []Record {
	var records []Record
	for _, spelling := range slices.Sorted(maps.Keys(s.spellings[k])) {
		records = append(records, Record{Key: []byte(spelling)})
	}
	return append(records, Record{Key: k.encode()})
}
