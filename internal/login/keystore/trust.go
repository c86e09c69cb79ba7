package keystore

import (
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// maxNamed limits how many certificates a message names, since a bundle may have hundreds.
const maxNamed = 5

const trustFix = "make a trust store with keytool -importcert, or use a PEM file of the authorities"

// Trust returns the roots that Java takes from the store: every certificate of PEM, and of JKS and PKCS12 the trusted
// entries and each key's own certificate. It is an error if there are none. A certificate that the store rejects for
// the peer is no root, and no chain through it is valid.
//
// The warning is empty, or names the entries that are skipped or rejected, and the certificates that are neither trusted
// nor the issuers of a key. Whoever put them there probably meant them to be trusted.
func (s *Store) Trust(peer Peer) (roots *x509.CertPool, warning string, err error) {
	if len(s.trusted) == 0 {
		return nil, "", s.withSkipped(fmt.Errorf("the store trusts nothing, in Java either: it has %s, but not marked as "+
			"trusted; %s", subjects(s.certificates), trustFix))
	}
	rejections := s.rejected // the pool must not keep the store with its keys
	isRejected := func(c *x509.Certificate) bool { return len(rejections) > 0 && rejections[rejectionOf(c, peer)] }
	checkChain := func(chain []*x509.Certificate) error {
		if i := slices.IndexFunc(chain, isRejected); i >= 0 {
			return fmt.Errorf("the trust store rejects %q for %s", chain[i].Subject, peer)
		}
		return nil
	}
	roots = x509.NewCertPool()
	var rejected []*x509.Certificate
	for _, c := range s.trusted {
		if isRejected(c) {
			rejected = append(rejected, c)
		} else {
			roots.AddCertWithConstraint(c, checkChain)
		}
	}
	var warnings []string
	if len(rejected) > 0 {
		warnings = append(warnings, fmt.Sprintf("has %s, but its trust settings reject them for %s, so gregor does too; "+
			"to trust them, convert them with openssl x509 -clrtrust -clrreject", subjects(rejected), peer))
	}
	if ignored := s.unmarked(); len(ignored) > 0 {
		warnings = append(warnings, fmt.Sprintf("has %s, but not marked as trusted, so gregor ignores them as Java does; "+
			"to trust them, %s", subjects(ignored), trustFix))
	}
	if len(s.skipped) > 0 {
		warnings = append(warnings, describeSkipped(s.skipped))
	}
	return roots, strings.Join(warnings, "; it also "), nil
}

// Roots returns the certificates that Trust makes roots, in DER. It fails if the store rejects a certificate for the
// peer, because a plain list cannot say that.
func (s *Store) Roots(peer Peer) ([][]byte, error) {
	for r := range s.rejected {
		if r.peer == peer {
			return nil, errors.New("the store has trust settings that reject a certificate, and these cannot be passed " +
				"on; use a store with only the authorities that are needed")
		}
	}
	var roots [][]byte
	for _, c := range s.trusted {
		roots = append(roots, c.Raw)
	}
	return roots, nil
}

// unmarked returns the certificates that are neither trusted nor the issuers of a key.
func (s *Store) unmarked() []*x509.Certificate {
	isTrusted := map[string]bool{}
	for _, c := range s.trusted {
		isTrusted[string(c.Raw)] = true
	}
	ignored := slices.DeleteFunc(slices.Clone(s.certificates), func(c *x509.Certificate) bool {
		return isTrusted[string(c.Raw)]
	})
	for _, own := range s.keyCertificates {
		for _, issuer := range chainFrom(own, s.certificates)[1:] {
			if i := slices.IndexFunc(ignored, issuer.Equal); i >= 0 {
				ignored = slices.Delete(ignored, i, i+1) // only one copy: a second was added on purpose
			}
		}
	}
	return ignored
}

func subjects(certificates []*x509.Certificate) string {
	var names []string
	for _, c := range certificates[:min(len(certificates), maxNamed)] {
		names = append(names, strconv.Quote(c.Subject.String()))
	}
	text := "the certificates " + strings.Join(names, ", ")
	if more := len(certificates) - maxNamed; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// javaTrust returns what Java trusts in a PKCS #12 file, and which of that belongs to private keys.
//
// Java makes an entry of each encrypted key, secret and certificate with the trust attribute. An entry without a name
// gets the next number, and an entry replaces an earlier one of the same name.
func javaTrust(bags []bag) (trusted, ofKeys []*x509.Certificate) {
	const impliedID = "01" // stands in for a missing localKeyId while there is only one key
	entries := map[string]bag{}
	var unmarked []bag
	var keys, unnamed int
	for _, b := range bags {
		if b.kind == oidShroudedKeyBag {
			keys++
		}
		if b.keyID == nil && keys == 1 && (b.kind == oidShroudedKeyBag || b.first) {
			b.keyID = new(impliedID)
		}
		switch {
		case b.kind == oidCertBag && !b.trusted:
			unmarked = append(unmarked, b)
		case b.kind == oidCertBag, b.kind == oidSecretBag, b.kind == oidShroudedKeyBag && b.keyID != nil:
			if b.name == nil {
				unnamed++
				b.name = new(strconv.Itoa(unnamed))
			}
			entries[*b.name] = b
		}
	}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		switch entry := entries[name]; entry.kind {
		case oidCertBag:
			if entry.certificate != nil {
				trusted = append(trusted, entry.certificate)
			}
		case oidShroudedKeyBag:
			if own := certificateOf(entry, unmarked); own != nil {
				trusted, ofKeys = append(trusted, own), append(ofKeys, own)
			}
		}
	}
	return trusted, ofKeys
}

// certificateOf finds a key's certificate as Java does, by attributes and not by the public key: the first with the
// key's id and name, or else the last with its id, or else the last with its name. It returns nil if that one cannot
// be read.
func certificateOf(key bag, certificates []bag) *x509.Certificate {
	var byID, byName *x509.Certificate
	var foundID bool
	for _, c := range certificates {
		sameID, sameName := c.keyID != nil && *c.keyID == *key.keyID, c.name != nil && *c.name == *key.name
		switch {
		case sameID && sameName:
			return c.certificate
		case sameID:
			byID, foundID = c.certificate, true
		case sameName:
			byName = c.certificate
		}
	}
	if foundID {
		return byID
	}
	return byName
}
