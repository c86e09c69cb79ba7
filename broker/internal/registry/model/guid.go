package model

import (
	"crypto/md5"
	"encoding/binary"
	"slices"
	"strings"

	"gregor/internal/schema/schemaid"
)

// GUID names a schema in all contexts.
type GUID = schemaid.GUID

// digest returns the GUID that Confluent's registry gives a schema.
func (c *Content) digest() GUID { return c.digestWith("\x01") }

// digestWith puts a marker before the metadata, and before the rules.
func (c *Content) digestWith(marker string) GUID {
	b := []byte(c.Text)
	for _, r := range c.References {
		b = binary.BigEndian.AppendUint32(append(append(b, r.Name...), r.Subject...), uint32(r.Version))
	}
	contract, _ := c.contract() // a part that cannot be read is left out
	if c.Metadata != nil {
		b = append(append(b, marker...), strings.Join(contract.metadataWords(), "")...)
	}
	if c.RuleSet != nil {
		b = append(append(b, marker...), strings.Join(contract.ruleWords(), "")...)
	}
	return md5.Sum(b)
}

// aliases returns the other GUIDs by which stored records can name a schema with metadata or rules. Up to release 0.8,
// gregor gave out a digest without markers, and stored it also for a schema that was imported from Confluent.
func (s *Schema) aliases() []GUID {
	if s.Metadata == nil && s.RuleSet == nil {
		return nil
	}
	return slices.DeleteFunc([]GUID{s.digest(), s.digestWith("")}, func(g GUID) bool { return g == s.GUID })
}

// newGUID returns a GUID that names no other schema. The digest alone would not do: it leaves out the type, and MD5
// has known collisions. s.mu is held.
func (s *State) newGUID(c *Content) GUID {
	for g := c.digest(); ; g = md5.Sum(append(g[:], c.Type...)) {
		if others := s.byGUID[g]; len(others) == 0 || others[0].Equal(c) {
			return g
		}
	}
}
