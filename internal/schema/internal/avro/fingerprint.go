package avro

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"gregor/internal/schema/internal/jsondoc"
)

// Fingerprint covers all that the schema says, including the defaults, documentation and logical types that Avro's
// Parsing Canonical Form drops. With normalize, the order of aliases does not count.
func (s *Schema) Fingerprint(normalize bool) [32]byte {
	if normalize {
		return s.normalized
	}
	return s.plain
}

// fingerprints collects what a schema says, in the order in which it is linked.
type fingerprints struct {
	text     []byte
	unsorted []byte // the lists of aliases that are out of order, with their positions in text
	keys     []string
}

func (f *fingerprints) add(words ...string) {
	for _, word := range words {
		f.text = appendWord(f.text, word)
	}
}

func appendWord(b []byte, word string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(word))), word...)
}

// addAttributes adds the aliases, and all other attributes but those that the caller adds itself.
func (f *fingerprints) addAttributes(attributes map[string]any, aliases []string, covered ...string) {
	if !slices.IsSorted(aliases) {
		f.unsorted = fmt.Appendf(f.unsorted, "%d%q", len(f.text), aliases)
		aliases = slices.Sorted(slices.Values(aliases))
	}
	for _, alias := range aliases {
		f.add("aliases", alias)
	}
	f.keys = f.keys[:0]
	for key, value := range attributes {
		isDefault := (key == "doc" && value == "") || (key == "order" && value == "ascending")
		if !isDefault && key != "aliases" && !slices.Contains(covered, key) {
			f.keys = append(f.keys, key)
		}
	}
	slices.Sort(f.keys)
	for _, key := range f.keys {
		value := attributes[key]
		if h, ok := value.(hidden); ok {
			value = h.value
		}
		if text, ok := value.(string); ok {
			f.add("string", key, text)
		} else {
			f.add("value", key, jsondoc.Print(value))
		}
	}
}

func (f *fingerprints) sums() (plain, normalized [32]byte) {
	normalized = sha256.Sum256(f.text)
	if len(f.unsorted) == 0 {
		return normalized, normalized
	}
	return sha256.Sum256(append(normalized[:], f.unsorted...)), normalized
}
