package keystore

import (
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"slices"
)

// trustedLabel marks OpenSSL's form of a certificate, which is followed by the purposes that it is trusted or rejected
// for. Kafka trusts such a certificate for everything. gregor does not let in whom the file rejects.
const trustedLabel = "TRUSTED CERTIFICATE"

const (
	oidServerAuth = "1.3.6.1.5.5.7.3.1"
	oidClientAuth = "1.3.6.1.5.5.7.3.2"
	oidAnyPurpose = "2.5.29.37.0"
)

// Peer is whose certificates a trust store verifies.
type Peer string

// The kinds of peers.
const (
	Servers Peer = "servers"
	Clients Peer = "clients"
)

// rejection says that an authority may not vouch for a kind of peer. It names the authority by its subject and key, so
// that it also holds for a certificate that was issued again or signed by another root.
type rejection struct {
	subject, key string
	peer         Peer
}

func rejectionOf(c *x509.Certificate, peer Peer) rejection {
	return rejection{string(c.RawSubject), string(c.RawSubjectPublicKeyInfo), peer}
}

// addPEMCertificate fails only if it cannot tell what a block rejects.
func (s *Store) addPEMCertificate(label string, block []byte, where string) error {
	var first asn1.RawValue
	rest, err := asn1.Unmarshal(block, &first)
	if err != nil {
		first.FullBytes = block // for the message
	}
	trusted, rejected, unreadable := readPurposes(rest)
	if label == trustedLabel && (err != nil || unreadable != nil) {
		return fmt.Errorf("the trust settings in %s cannot be read; copy the block again, or remove it", where)
	}
	c := s.addCertificate(first.FullBytes, where)
	if c == nil || unreadable != nil {
		return nil
	}
	for peer, purpose := range map[Peer]string{Servers: oidServerAuth, Clients: oidClientAuth} {
		covers := func(id asn1.ObjectIdentifier) bool { return id.String() == purpose || id.String() == oidAnyPurpose }
		// As in OpenSSL, a list of trusted purposes rejects all others.
		if slices.ContainsFunc(rejected, covers) || trusted != nil && !slices.ContainsFunc(trusted, covers) {
			s.rejected[rejectionOf(c, peer)] = true
		}
	}
	return nil
}

// readPurposes decodes OpenSSL's X509_CERT_AUX. A list that is absent is nil.
func readPurposes(der []byte) (trusted, rejected []asn1.ObjectIdentifier, err error) {
	if len(der) == 0 {
		return nil, nil, nil
	}
	var settings struct {
		Trusted  []asn1.ObjectIdentifier `asn1:"optional"`
		Rejected []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	}
	err = unmarshal(der, &settings)
	return settings.Trusted, settings.Rejected, err
}
