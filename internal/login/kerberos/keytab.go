package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	maxKeytabBytes      = 1 << 20
	maxListedPrincipals = 5
)

// Key is a long-term key of a principal.
type Key struct {
	types.EncryptionKey
	Version uint32 // kvno
}

// Keytab has the keys of a keytab file that are of a supported type. It never changes.
type Keytab struct {
	principals []Principal
	keys       map[string][]Key // has every principal, even one with only weak keys
	library    *keytab.Keytab
}

// ReadKeytab reads a keytab file. Errors name the file.
func ReadKeytab(path string) (*Keytab, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return nil, fmt.Errorf("the keytab %s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the keytab: %w", err)
	}
	defer f.Close() //nolint:errcheck // only read
	raw, err := io.ReadAll(io.LimitReader(f, maxKeytabBytes+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read the keytab: %w", err)
	}
	k, err := ParseKeytab(raw)
	if err != nil {
		return nil, fmt.Errorf("the keytab %s %w", path, err)
	}
	return k, nil
}

// ParseKeytab reads the content of a keytab. Its errors continue a sentence that begins with the keytab's name.
func ParseKeytab(raw []byte) (*Keytab, error) {
	const export = "; export it again with ktadd or ktpass, and copy it as a binary file"
	k := &Keytab{keys: map[string][]Key{}, library: keytab.New()}
	switch {
	case len(raw) > maxKeytabBytes:
		return nil, errors.New("is larger than 1 MiB; export only the principals of this host")
	case strings.HasPrefix(string(raw), "BQI"):
		return nil, errors.New("is encoded in base64; decode it with base64 -d")
	case len(raw) > 2 && !Succeeds(func() error { return k.library.Unmarshal(raw) }):
		return nil, errors.New("is damaged or not a keytab" + export)
	case len(k.library.Entries) == 0:
		return nil, errors.New("is empty" + export)
	}
	strong := k.library.Entries[:0]
	for _, entry := range k.library.Entries {
		p := Principal{Components: entry.Principal.Components, Realm: entry.Principal.Realm}
		if len(p.Components) == 0 {
			return nil, errors.New("has a key without a principal" + export)
		}
		keys, seen := k.keys[p.String()]
		if !seen {
			k.principals = append(k.principals, p)
		}
		if IsStrong(entry.Key) {
			keys = append(keys, Key{entry.Key, entry.KVNO})
			strong = append(strong, entry)
		}
		k.keys[p.String()] = keys
	}
	k.library.Entries = strong
	for _, keys := range k.keys {
		slices.SortStableFunc(keys, func(a, b Key) int { return cmp.Compare(b.Version, a.Version) })
	}
	return k, nil
}

// Principals returns the principals in the order of the file. The result must not be modified.
func (k *Keytab) Principals() []Principal { return k.principals }

// Keys returns the keys of a principal, the highest version first. The result must not be modified.
func (k *Keytab) Keys(p Principal) []Key { return k.keys[k.spelling(p).String()] }

// spelling returns a principal as the keytab writes it. Like Java it ignores case, because the tools of Active
// Directory keep whatever was typed. An exact match comes first, since other KDCs tell such principals apart.
func (k *Keytab) spelling(p Principal) Principal {
	if _, exact := k.keys[p.String()]; exact {
		return p
	}
	if i := slices.IndexFunc(k.principals, p.EqualFold); i >= 0 {
		return k.principals[i]
	}
	return p
}

// Extract returns the content of a keytab that has only the keys of one principal.
func (k *Keytab) Extract(p Principal) ([]byte, error) {
	p = k.spelling(p)
	own := keytab.New()
	for _, entry := range k.library.Entries {
		if p.Equal(Principal{Components: entry.Principal.Components, Realm: entry.Principal.Realm}) {
			own.Entries = append(own.Entries, entry)
		}
	}
	return own.Marshal()
}

// Require explains why Keys has nothing for a principal, or returns nil.
func (k *Keytab) Require(p Principal) error {
	switch keys, listed := k.keys[k.spelling(p).String()]; {
	case !listed:
		return fmt.Errorf("the keytab has no key of %s, only of %s; correct the principal or the keytab", p, k)
	case len(keys) == 0:
		return fmt.Errorf("the keytab has no AES key of %s, and other types such as RC4 are not supported; "+
			"export it with aes256-cts-hmac-sha1-96", p)
	}
	return nil
}

// String lists the first principals.
func (k *Keytab) String() string {
	var names []string
	for _, p := range k.principals[:min(len(k.principals), maxListedPrincipals)] {
		names = append(names, fmt.Sprintf("%.200q", p))
	}
	if more := len(k.principals) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}
