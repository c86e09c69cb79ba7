package kraft

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
)

// Security is what the metadata says about principals.
type Security struct {
	ACLs        []ACL
	Credentials []Credential
	Tokens      []Token
}

// ACL is an access control entry. Its codes are those of Kafka's protocol.
type ACL struct {
	ResourceType, PatternType, Operation, Permission int8
	ResourceName, Principal, Host                    string
}

// Credential is the SCRAM credential of a user for one mechanism.
type Credential struct {
	User                       string
	Mechanism                  int8
	Salt, StoredKey, ServerKey []byte
	Iterations                 int32
}

// Token is a delegation token. Its times are in milliseconds since 1970.
type Token struct {
	ID                        string
	Owner, Requester          string
	Renewers                  []string
	IssuedMs, ExpiryMs, MaxMs int64
}

type account struct {
	user      string
	mechanism int8
}

func (c *Credential) account() account { return account{c.User, c.Mechanism} }

// Security returns the ACLs, SCRAM credentials and delegation tokens, always in the same order.
func (m *Image) Security() (s Security) {
	for _, id := range m.aclIDs() {
		s.ACLs = append(s.ACLs, m.acls[id])
	}
	s.Credentials = slices.SortedFunc(maps.Values(m.scram), func(a, b Credential) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Mechanism, b.Mechanism))
	})
	s.Tokens = slices.SortedFunc(maps.Values(m.tokens), func(a, b Token) int { return cmp.Compare(a.ID, b.ID) })
	return s
}

func (m *Image) aclIDs() [][16]byte {
	return slices.SortedFunc(maps.Keys(m.acls), func(a, b [16]byte) int { return bytes.Compare(a[:], b[:]) })
}

// security applies a record about principals.
func (m *Image) security(k kind, r *kbin.Reader) {
	switch k {
	case accessControl:
		id := r.Uuid()
		storeIfWhole(m.acls, id, ACL{
			ResourceType: r.Int8(), ResourceName: r.CompactString(), PatternType: r.Int8(),
			Principal: r.CompactString(), Host: r.CompactString(), Operation: r.Int8(), Permission: r.Int8(),
		}, r)
	case removeAccessControl:
		deleteIfWhole(m.acls, r.Uuid(), r)
	case scramCredential:
		c := Credential{
			User: r.CompactString(), Mechanism: r.Int8(), Salt: slices.Clone(r.CompactBytes()),
			StoredKey: slices.Clone(r.CompactBytes()), ServerKey: slices.Clone(r.CompactBytes()), Iterations: r.Int32(),
		}
		storeIfWhole(m.scram, c.account(), c, r)
	case removeScramCredential:
		deleteIfWhole(m.scram, account{r.CompactString(), r.Int8()}, r)
	case delegationToken:
		t := Token{Owner: r.CompactString(), Requester: r.CompactString()}
		for n := count(r, 1); n > 0 && r.Ok(); n-- {
			t.Renewers = append(t.Renewers, r.CompactString())
		}
		t.IssuedMs, t.MaxMs, t.ExpiryMs, t.ID = r.Int64(), r.Int64(), r.Int64(), r.CompactString()
		storeIfWhole(m.tokens, t.ID, t, r)
	case removeDelegationToken:
		deleteIfWhole(m.tokens, r.CompactString(), r)
	}
}

// storeIfWhole reads the end of a record, and stores its value if the record was whole.
func storeIfWhole[K comparable, V any](values map[K]V, key K, value V, r *kbin.Reader) {
	if noTags(r); r.Ok() {
		values[key] = value
	}
}

func deleteIfWhole[K comparable, V any](values map[K]V, key K, r *kbin.Reader) {
	if noTags(r); r.Ok() {
		delete(values, key)
	}
}

// securityChange is the records that turn one Security into another.
type securityChange struct {
	additions, removals [][]byte
	leftOut             int // credentials and tokens that the metadata version has no record for
}

// Levels of metadata.version.
const (
	levelSCRAM  = 11 // 3.5-IV2, KIP-900
	levelTokens = 14 // 3.6-IV2
)

func securityDelta(have *Image, want *Security, level int16) (c securityChange) {
	c.acls(have, want.ACLs)
	if level >= levelSCRAM {
		c.credentials(have, want.Credentials)
	} else {
		c.leftOut += len(want.Credentials)
	}
	if level >= levelTokens {
		c.tokens(have, want.Tokens)
	} else {
		c.leftOut += len(want.Tokens)
	}
	return c
}

func (c *securityChange) acls(have *Image, want []ACL) {
	missing := make(map[ACL]bool, len(want))
	for _, a := range want {
		missing[a] = true
	}
	for _, id := range have.aclIDs() {
		if _, wanted := missing[have.acls[id]]; wanted {
			missing[have.acls[id]] = false
		} else {
			c.removals = append(c.removals, endRecord(kbin.AppendUuid(appendFrame(removeAccessControl, 0), id)))
		}
	}
	for _, a := range want {
		if missing[a] {
			missing[a], c.additions = false, append(c.additions, aclRecord(a))
		}
	}
}

func aclRecord(a ACL) []byte {
	var id [16]byte
	rand.Read(id[:])
	b := kbin.AppendInt8(kbin.AppendUuid(appendFrame(accessControl, 0), id), a.ResourceType)
	b = kbin.AppendInt8(kbin.AppendCompactString(b, a.ResourceName), a.PatternType)
	b = kbin.AppendCompactString(kbin.AppendCompactString(b, a.Principal), a.Host)
	return endRecord(kbin.AppendInt8(kbin.AppendInt8(b, a.Operation), a.Permission))
}

func (c *securityChange) credentials(have *Image, want []Credential) {
	wanted := map[account]bool{}
	for _, credential := range want {
		wanted[credential.account()] = true
		if b := credentialRecord(credential); !bytes.Equal(b, credentialRecord(have.scram[credential.account()])) {
			c.additions = append(c.additions, b)
		}
	}
	for a := range have.scram {
		if !wanted[a] {
			b := kbin.AppendCompactString(appendFrame(removeScramCredential, 0), a.user)
			c.removals = append(c.removals, endRecord(kbin.AppendInt8(b, a.mechanism)))
		}
	}
}

func credentialRecord(c Credential) []byte {
	b := kbin.AppendInt8(kbin.AppendCompactString(appendFrame(scramCredential, 0), c.User), c.Mechanism)
	for _, field := range [][]byte{c.Salt, c.StoredKey, c.ServerKey} {
		b = kbin.AppendCompactBytes(b, field)
	}
	return endRecord(kbin.AppendInt32(b, c.Iterations))
}

func (c *securityChange) tokens(have *Image, want []Token) {
	wanted := map[string]bool{}
	for _, t := range want {
		wanted[t.ID] = true
		if b := tokenRecord(t); !bytes.Equal(b, tokenRecord(have.tokens[t.ID])) {
			c.additions = append(c.additions, b)
		}
	}
	for id := range have.tokens {
		if !wanted[id] {
			c.removals = append(c.removals, endRecord(kbin.AppendCompactString(appendFrame(removeDelegationToken, 0), id)))
		}
	}
}

func tokenRecord(t Token) []byte {
	b := kbin.AppendCompactString(kbin.AppendCompactString(appendFrame(delegationToken, 0), t.Owner), t.Requester)
	b = kbin.AppendCompactArrayLen(b, len(t.Renewers))
	for _, renewer := range t.Renewers {
		b = kbin.AppendCompactString(b, renewer)
	}
	b = kbin.AppendInt64(kbin.AppendInt64(kbin.AppendInt64(b, t.IssuedMs), t.MaxMs), t.ExpiryMs)
	return endRecord(kbin.AppendCompactString(b, t.ID))
}

// endRecord appends an empty list of tagged fields.
func endRecord(b []byte) []byte { return kbin.AppendUvarint(b, 0) }
