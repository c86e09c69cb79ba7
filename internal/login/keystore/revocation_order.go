package keystore

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// CheckReplaces returns an error if r is a step back from the lists in effect: if one of its lists is older, or if it
// lets a certificate in again without a newer list of the authority.
func (r *Revocations) CheckReplaces(current *Revocations) error {
	for _, old := range current.Lists {
		next, found := r.successorOf(old)
		switch {
		case found && (compareAge(next, old) < 0 || compareAge(next, old) == 0 && r.releases(old)):
			return fmt.Errorf("the list of %q (%s) is older than the one in effect (%s); install the authority's "+
				"latest list", next.Issuer, next.version(), old.version())
		case !found && r.releases(old) && r.hasSignerOf(old):
			return fmt.Errorf("the list of %q (%s) is missing, so its revoked certificates would get in; add it to the "+
				"file, or remove that authority from the stores", old.Issuer, old.version())
		case !found && r.releases(old) && old.mayBeOfIntermediate() && time.Now().Before(old.NextUpdate):
			return fmt.Errorf("the list of %q (%s) is missing, so its revoked certificates could get in; keep it in "+
				"the file, at least until %s", old.Issuer, old.version(), old.NextUpdate.UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// Dropped returns the issuers whose revocations end because r has no list of theirs, as when an authority is retired.
func (r *Revocations) Dropped(previous *Revocations) (issuers []string) {
	for _, old := range previous.Lists {
		if _, found := r.successorOf(old); !found && r.releases(old) {
			issuers = append(issuers, old.Issuer)
		}
	}
	return issuers
}

// successorOf returns the newest list that covers the same certificates as old.
func (r *Revocations) successorOf(old RevocationList) (newest RevocationList, found bool) {
	for _, l := range r.Lists {
		if l.covers(old) && (!found || compareAge(l, newest) > 0) {
			newest, found = l, true
		}
	}
	return newest, found
}

// covers reports whether l can take the place of old. A complete list can take that of a delta list.
func (l RevocationList) covers(old RevocationList) bool {
	if l.name != old.name || l.scope != old.scope || l.isDelta && !old.isDelta {
		return false
	}
	if l.Verified && old.Verified {
		return haveSameKey(l.signer, old.signer)
	}
	return bytes.Equal(l.keyID, old.keyID)
}

// releases reports whether old has a certificate that r lacks.
func (r *Revocations) releases(old RevocationList) bool {
	revoked := r.revoked[old.name]
	return slices.ContainsFunc(old.serials, func(serial string) bool {
		_, found := revoked[serial]
		return !found
	})
}

func (r *Revocations) hasSignerOf(l RevocationList) bool {
	return l.Verified && slices.ContainsFunc(r.authorities, func(c *x509.Certificate) bool {
		return haveSameKey(c, l.signer)
	})
}

// mayBeOfIntermediate reports whether the signer may be trusted without being in a store, because clients send it.
func (l RevocationList) mayBeOfIntermediate() bool {
	return !l.Verified || !bytes.Equal(l.signer.RawSubject, l.signer.RawIssuer)
}

func haveSameKey(a, b *x509.Certificate) bool {
	return bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
}

// compareAge is negative if a is older. Numbers come first, because they do not depend on the authority's clock.
func compareAge(a, b RevocationList) int {
	if a.number != nil && b.number != nil && a.number.Cmp(b.number) != 0 {
		return a.number.Cmp(b.number)
	}
	return a.issued.Compare(b.issued)
}

func (l RevocationList) version() string {
	text := fmt.Sprintf("issued at %s, %d revoked", l.issued.UTC().Format(time.RFC3339), len(l.serials))
	if l.number != nil {
		return fmt.Sprintf("number %d, %s", l.number, text)
	}
	return text
}
