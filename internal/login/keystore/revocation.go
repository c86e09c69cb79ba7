package keystore

//lint:file-ignore SA1019 x509.ParseRevocationList refuses version 1, which openssl ca writes unless it has a CRL number.

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"
)

const (
	// maxRevocationSize is enough for 250,000 certificates in PEM.
	maxRevocationSize = 16 << 20

	oidCRLNumber         = "2.5.29.20"
	oidReasonCode        = "2.5.29.21"
	oidDeltaIndicator    = "2.5.29.27"
	oidDistributionPoint = "2.5.29.28"
	oidAuthorityKeyID    = "2.5.29.35"
	// removeFromCRL is the reason code, in DER, by which a delta list ends a hold.
	removeFromCRL = "\x0a\x01\x08"
)

// Revocations holds the certificate revocation lists of one file. It never changes.
//
// A list applies to every certificate whose issuer has its name, whichever of the issuer's keys has signed it. The file
// is trusted like a trust store, so signatures serve only to detect damage and mistakes.
type Revocations struct {
	Lists []RevocationList
	// revoked has the Unix time of each revocation, by issuer and serial number.
	revoked     map[string]map[string]int64
	authorities []*x509.Certificate
	der         []byte
}

// RevocationList describes one list.
type RevocationList struct {
	Issuer string
	// NextUpdate is zero if the list has none.
	NextUpdate time.Time
	// Verified is false if the key that has signed it is not among the known authorities.
	Verified bool

	name    string            // of the issuer, in canonical form
	keyID   []byte            // empty if the list does not name its key
	signer  *x509.Certificate // nil unless Verified
	scope   string            // the distribution point, by which an authority partitions its lists
	isDelta bool
	number  *big.Int // may be nil
	issued  time.Time
	serials []string
}

// ReadRevocations reads lists in PEM or DER. Unlike a store it fails if any entry is damaged, because to skip one would
// let somebody in.
func ReadRevocations(path string, authorities []*x509.Certificate) (*Revocations, error) {
	data, err := readAtMost(path, maxRevocationSize+1)
	if err != nil {
		return nil, err
	}
	return parseRevocations(data, authorities)
}

func parseRevocations(data []byte, authorities []*x509.Certificate) (*Revocations, error) {
	if len(data) > maxRevocationSize {
		return nil, fmt.Errorf("the file can have at most %d bytes; leave out expired certificates", maxRevocationSize)
	}
	der, err := revocationDER(data)
	if err != nil {
		return nil, err
	}
	r := &Revocations{revoked: map[string]map[string]int64{}, authorities: authorities, der: der}
	for len(bytes.TrimSpace(der)) > 0 {
		var list pkix.CertificateList
		if der, err = asn1.Unmarshal(der, &list); err != nil {
			return nil, fmt.Errorf("entry %d is damaged or not a revocation list; check the file with openssl crl", len(r.Lists)+1)
		}
		if err := r.add(&list); err != nil {
			return nil, fmt.Errorf("the list of %q %w", list.TBSCertList.Issuer, err)
		}
	}
	if len(r.Lists) == 0 {
		return nil, errors.New("no revocation list found; expected DER, or PEM with BEGIN X509 CRL, from openssl ca -gencrl")
	}
	return r, nil
}

// revocationDER returns the lists of a file one after the other.
func revocationDER(data []byte) (der []byte, err error) {
	if isBinary(data) {
		return data, nil
	}
	if bytes.ContainsAny(data, "\x02\x06") { // the tags of a number and an object identifier
		return nil, errors.New("the file has both text and binary data; convert each list to PEM with openssl crl")
	}
	text, err := pemText(data)
	if err != nil {
		return nil, err
	}
	blocks := pemBlocks(text)
	if strings.Count(text, pemEnd) > len(blocks) {
		return nil, errors.New("a PEM block has no BEGIN line; copy it again from BEGIN to END")
	}
	for _, block := range blocks {
		switch {
		case block.damage != nil:
			return nil, block.damage
		case strings.HasSuffix(block.label, "CERTIFICATE"), strings.HasSuffix(block.label, "PRIVATE KEY"):
		default:
			der = append(der, block.der...)
		}
	}
	return der, nil
}

// describeList returns a list without its entries and its signer.
func describeList(content *pkix.TBSCertificateList) (RevocationList, error) {
	l := RevocationList{
		Issuer: content.Issuer.String(), NextUpdate: content.NextUpdate,
		name: canonicalName(content.Issuer), issued: content.ThisUpdate,
	}
	for _, e := range content.Extensions {
		var err error
		switch e.Id.String() {
		case oidCRLNumber:
			_, err = asn1.Unmarshal(e.Value, &l.number)
		case oidDeltaIndicator:
			l.isDelta = true
		case oidDistributionPoint:
			l.scope = string(e.Value)
		case oidAuthorityKeyID:
			var key struct {
				ID []byte `asn1:"optional,tag:0"`
			}
			_, err = asn1.Unmarshal(e.Value, &key)
			l.keyID = bytes.Clone(key.ID)
		}
		if err != nil {
			return l, fmt.Errorf("has the damaged extension %s; get a new list from its authority", e.Id)
		}
	}
	return l, nil
}

// verify looks for the signer. A renewed authority has several keys under one name, and the stores need not have them
// all, so a signature is wrong only if it fails with a key that the list may mean (RFC 5280, 5.2.1).
func (l *RevocationList) verify(signed *pkix.CertificateList, authorities []*x509.Certificate) (wrong error) {
	for _, c := range authorities {
		if canonicalRawName(c.RawSubject) != l.name {
			continue
		}
		err := c.CheckCRLSignature(signed)
		if err == nil {
			l.signer, l.Verified = c, true
			return nil
		}
		if mayBeSameKey(l.keyID, c.SubjectKeyId) {
			wrong = fmt.Errorf("is damaged, or not signed by the trusted authority of that name (%v); get a new list "+
				"from it, with an authorityKeyIdentifier if it has several keys", err)
		}
	}
	return wrong
}

// mayBeSameKey compares key identifiers, which are optional.
func mayBeSameKey(a, b []byte) bool { return len(a) == 0 || len(b) == 0 || bytes.Equal(a, b) }

func (r *Revocations) add(signed *pkix.CertificateList) error {
	content := &signed.TBSCertList
	list, err := describeList(content)
	if err != nil {
		return err
	}
	if err := list.verify(signed, r.authorities); err != nil {
		return err
	}
	issuer := list.name
	if r.revoked[issuer] == nil {
		r.revoked[issuer] = make(map[string]int64, len(content.RevokedCertificates))
	}
	for _, entry := range content.RevokedCertificates {
		released := false
		for _, e := range entry.Extensions {
			if e.Id.String() == oidReasonCode {
				released = string(e.Value) == removeFromCRL
			} else if e.Critical {
				return fmt.Errorf("has an entry with the critical extension %s, as indirect lists do; use each "+
					"authority's own list", e.Id)
			}
		}
		if !released {
			serial := entry.SerialNumber.Text(16)
			r.revoked[issuer][serial] = entry.RevocationTime.Unix()
			list.serials = append(list.serials, serial)
		}
	}
	r.Lists = append(r.Lists, list)
	return nil
}

// Count returns the number of revoked certificates.
func (r *Revocations) Count() (n int) {
	for _, serials := range r.revoked {
		n += len(serials)
	}
	return n
}

// Check returns an error if a certificate in any of the chains is revoked. It does not depend on the clock.
func (r *Revocations) Check(chains ...[]*x509.Certificate) error {
	for _, c := range slices.Concat(chains...) {
		if at, found := r.revoked[canonicalRawName(c.RawIssuer)][c.SerialNumber.Text(16)]; found {
			return fmt.Errorf("the certificate %q with the serial number %X was revoked at %s; issue a new one",
				c.Subject, c.SerialNumber, time.Unix(at, 0).UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// canonicalName ignores string types, case and the order of attributes, which some authorities change in their lists.
func canonicalName(name pkix.RDNSequence) string {
	var attributes []string
	for _, a := range slices.Concat(name...) {
		attributes = append(attributes, fmt.Sprintf("%s=%q", a.Type, strings.Fields(strings.ToLower(fmt.Sprint(a.Value)))))
	}
	slices.Sort(attributes)
	return strings.Join(attributes, ",")
}

func canonicalRawName(der []byte) string {
	var name pkix.RDNSequence
	if _, err := asn1.Unmarshal(der, &name); err != nil {
		return string(der) // a list with this name fails to parse too
	}
	return canonicalName(name)
}
