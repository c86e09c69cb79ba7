package model

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync/atomic"

	"gregor/internal/schema"
)

// DefaultType is the type of a schema that names none.
const DefaultType = "AVRO"

// Latest stands for the highest version of a subject.
const Latest = -1

// Reference names a version that a schema imports.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"` // in the context of the importing schema, unless it names its own
	Version int32  `json:"version"`
}

// Target returns the version that a schema of the given context means by r.
func (r Reference) Target(context string) VersionKey {
	return VersionKey{Qualify(context, r.Subject), r.Version}
}

// Content is all that makes up the identity of a schema.
type Content struct {
	Type       string          `json:"schemaType,omitempty"`
	References []Reference     `json:"references,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	RuleSet    json.RawMessage `json:"ruleSet,omitempty"`
	Text       string          `json:"schema"`
}

// FillDefaults gives one form to what JSON can leave out in several ways.
func (c *Content) FillDefaults() {
	c.Type = cmp.Or(c.Type, DefaultType)
	if string(c.Metadata) == "null" {
		c.Metadata = nil
	}
	if string(c.RuleSet) == "null" {
		c.RuleSet = nil
	}
}

// EqualButForText reports whether two schemas are the same if their texts mean the same.
func (c *Content) EqualButForText(other *Content) bool {
	return c.Type == other.Type && sameReferences(c.References, other.References) &&
		sameJSON(c.Metadata, other.Metadata) && sameJSON(c.RuleSet, other.RuleSet)
}

// Equal reports whether two schemas are the same and have the same text.
func (c *Content) Equal(other *Content) bool { return c.Text == other.Text && c.EqualButForText(other) }

// sameReferences ignores the order, which some clients take from a hash table.
func sameReferences(a, b []Reference) bool {
	if len(a) != len(b) || slices.Equal(a, b) {
		return len(a) == len(b)
	}
	sorted := func(list []Reference) []Reference {
		return slices.SortedFunc(slices.Values(list), func(x, y Reference) int { return cmp.Compare(x.Name, y.Name) })
	}
	return slices.Equal(sorted(a), sorted(b))
}

// Size returns the bytes of all parts together.
func (c *Content) Size() int {
	size := len(c.Text) + len(c.Metadata) + len(c.RuleSet)
	for _, r := range c.References {
		size += len(r.Name) + len(r.Subject)
	}
	return size
}

// Schema is what an id names. Only its fingerprints ever change.
type Schema struct {
	Content
	Context string
	ID      int32
	GUID    GUID
	// Aliases are further GUIDs that name the schema, unless another schema has one as its own.
	Aliases []GUID
	// Fingerprints is kept for whoever parses the schema, so that it is parsed only once to be compared.
	Fingerprints atomic.Pointer[Fingerprints]
	// SentWithMapsFirst says that a client has shown a Protobuf file in which other clients count other indexes.
	SentWithMapsFirst atomic.Bool
	// WellSpelled says that the text of an Avro schema was checked, and can be served as it is.
	WellSpelled atomic.Bool
	// Parses says that the parser has accepted the text, so that it need not check it again.
	Parses atomic.Bool

	storesGUID bool       // its records have the field md5
	words      uint64     // see hashWords
	versions   []*Version // in no order; guarded by State.mu
}

// Fingerprints identify the meaning of a schema's text.
type Fingerprints struct {
	Plain, Normalized [32]byte
	Indexes           schema.Indexes
	Reprint           *schema.Reprint
}

// VersionKey names a version.
type VersionKey struct {
	Subject string `json:"subject"`
	Number  int32  `json:"version"`
}

// Version is a schema under a subject. Its exported fields never change: a deletion makes a new Version.
type Version struct {
	VersionKey
	Schema    *Schema
	Timestamp int64 // of its record, in milliseconds; 0 if that has none
	Deleted   bool

	index int // in Schema.versions; guarded by State.mu
}

// hashWords returns a hash of the words of a text, whatever their order and whatever is between them. It finds the
// schemas that may differ only in layout, without parsing any.
func hashWords(text string) (sum uint64) {
	const prime = 0x9e3779b97f4a7c15
	var word uint64
	for i := range len(text) {
		if c := text[i]; c >= 0x80 || c-'0' < 10 || (c|0x20)-'a' < 26 || c == '_' {
			word = (word ^ word>>29 ^ uint64(c)) * prime
		} else {
			sum, word = sum+(word^word>>32)*prime, 0
		}
	}
	return sum + (word^word>>32)*prime
}
