package model

import (
	"crypto/md5"
	"encoding/binary"
	"strings"

	"gregor/internal/schema/schemaid"
)

// GUID names a schema in all contexts.
type GUID = schemaid.GUID

// digest returns the GUID that Confluent's registry gives a schema.
func (c *Content) digest() GUID {
	b := []byte(c.Text)
	for _, r := range c.References {
		b = binary.BigEndian.AppendUint32(append(append(b, r.Name...), r.Subject...), uint32(r.Version))
	}
	if c.Metadata != nil || c.RuleSet != nil {
		contract, _ := c.contract() // a part that cannot be read is left out
		b = append(b, strings.Join(contract.words(), "")...)
	}
	return md5.Sum(b)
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
