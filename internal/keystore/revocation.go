package keystore

//lint:file-ignore SA1019 x509.ParseRevocationList refuses version 1, which openssl ca writes unless it has a CRL number.

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// maxRevocationSize is enough for 250,000 certificates in PEM.
	maxRevocationSize = 16 << 20

	oidReasonCode = "2.5.29.21"
	// removeFromCRL is the reason code, in DER, by which a delta list ends a hold.
	removeFromCRL = "\x0a\x01\x08"
)

// Revocations holds the certificate revocation lists of one file. It never changes.
//
// A list applies to every certificate whose issuer has its name. The file is trusted like a trust store, so signatures
// serve only to detect damage and mistakes.
type Revocations struct {
	Lists []RevocationList
	// revoked has the Unix time of each revocation, by issuer and serial number.
	revoked map[string]map[string]int64
}

// RevocationList describes one list.
type RevocationList struct {
	Issuer string
	// NextUpdate is zero if the list has none.
	NextUpdate time.Time
	// Verified is false if the issuer is not among the known authorities.
	Verified bool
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
	r := &Revocations{revoked: map[string]map[string]int64{}}
	for len(bytes.TrimSpace(der)) > 0 {
		var list pkix.CertificateList
		if der, err = asn1.Unmarshal(der, &list); err != nil {
			return nil, fmt.Errorf("entry %d is damaged or not a revocation list; check the file with openssl crl", len(r.Lists)+1)
		}
		if err := r.add(&list, authorities); err != nil {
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
	text := pemText(data)
	blocks := pemBlocks(text)
	if strings.Count(text, pemEnd) > len(blocks) {
		return nil, errors.New("a PEM block has no BEGIN line; copy it again from BEGIN to END")
	}
	if strings.ContainsAny(text, "\x02\x06") { // the tags of a number and an object identifier
		return nil, errors.New("the file has both text and binary data; convert each list to PEM with openssl crl")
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

func (r *Revocations) add(list *pkix.CertificateList, authorities []*x509.Certificate) error {
	content := &list.TBSCertList
	issuer := canonicalName(content.Issuer)
	signers := slices.DeleteFunc(slices.Clone(authorities), func(c *x509.Certificate) bool {
		return canonicalRawName(c.RawSubject) != issuer
	})
	verified := slices.ContainsFunc(signers, func(c *x509.Certificate) bool { return c.CheckCRLSignature(list) == nil })
	if len(signers) > 0 && !verified {
		return fmt.Errorf("is damaged, or not signed by the trusted authority of that name (%v); get a new list from it",
			signers[0].CheckCRLSignature(list))
	}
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
			r.revoked[issuer][entry.SerialNumber.Text(16)] = entry.RevocationTime.Unix()
		}
	}
	r.Lists = append(r.Lists, RevocationList{content.Issuer.String(), content.NextUpdate, verified})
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
