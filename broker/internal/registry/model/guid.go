package model

import (
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
)

// GUID names a schema in all contexts.
type GUID [md5.Size]byte

func (g GUID) String() string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])
}

// MarshalText writes g as a UUID.
func (g GUID) MarshalText() ([]byte, error) { return []byte(g.String()), nil }

// UnmarshalText reads a UUID.
func (g *GUID) UnmarshalText(text []byte) error {
	b, err := hex.DecodeString(strings.ReplaceAll(string(text), "-", ""))
	if err != nil || len(b) != len(g) {
		return fmt.Errorf("%.50q is not a UUID", text)
	}
	*g = GUID(b)
	return nil
}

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
