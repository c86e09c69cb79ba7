package keystore

import (
	"bytes"
	"crypto/x509"
	"errors"
	"slices"
	"time"
)

// maxChain bounds the work for a store in which many certificates have one name. Java accepts a chain of ten.
const maxChain = 16

// candidatesFor returns the certificates from which a key's chain is built. The key's own come first, since Java sends
// those. The other entries may complete the chain, but they are often left over from before a renewal.
func (s *Store) candidatesFor(key keyEntry) []*x509.Certificate {
	if len(key.chain) == 0 {
		return s.certificates
	}
	return slices.Concat(key.chain, slices.DeleteFunc(slices.Clone(s.certificates), hasExpired))
}

// chainFrom returns a certificate and then its issuers. Java rejects a chain that is out of order or has unrelated
// certificates, and stores often contain some.
func chainFrom(leaf *x509.Certificate, candidates []*x509.Certificate) (chain []*x509.Certificate) {
	candidates = slices.Clone(candidates)
	for c := leaf; c != nil && len(chain) < maxChain; c = issuerOf(c, candidates) {
		chain = append(chain, c)
		candidates = slices.DeleteFunc(candidates, func(other *x509.Certificate) bool {
			return bytes.Equal(other.RawSubject, c.RawSubject) && haveSameKey(other, c)
		})
	}
	return chain
}

// issuerOf returns the first candidate that has issued c, or nil. One that has expired is the last resort.
func issuerOf(c *x509.Certificate, candidates []*x509.Certificate) (expired *x509.Certificate) {
	for _, issuer := range candidates {
		switch {
		case !hasIssued(issuer, c):
		case !hasExpired(issuer):
			return issuer
		case expired == nil:
			expired = issuer
		}
	}
	return expired
}

// hasIssued tells apart the keys of an authority that was renewed under the same name.
func hasIssued(issuer, c *x509.Certificate) bool {
	if len(c.AuthorityKeyId) > 0 && bytes.Equal(c.AuthorityKeyId, issuer.SubjectKeyId) {
		return canonicalRawName(c.RawIssuer) == canonicalRawName(issuer.RawSubject)
	}
	if !bytes.Equal(c.RawIssuer, issuer.RawSubject) {
		return false
	}
	err := issuer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature)
	// The peer may accept an algorithm that Go does not.
	return err == nil || errors.Is(err, x509.ErrUnsupportedAlgorithm) || errors.As(err, new(x509.InsecureAlgorithmError))
}

func hasExpired(c *x509.Certificate) bool { return time.Now().After(c.NotAfter) }
