package keystore

import (
	"bytes"
	"crypto/x509"
)

// SavedRevocations is the stored form of Revocations. It has the signers, which the stores may lose in the meantime.
type SavedRevocations struct {
	Lists   []byte   `json:"lists"` // in DER, one after the other
	Signers [][]byte `json:"signers"`
}

// Save returns the stored form, which must not be modified.
func (r *Revocations) Save() SavedRevocations {
	saved := SavedRevocations{Lists: r.der}
	for _, l := range r.Lists {
		if l.Verified {
			saved.Signers = append(saved.Signers, l.signer.Raw)
		}
	}
	return saved
}

// Matches reports whether r has the same lists.
func (s SavedRevocations) Matches(r *Revocations) bool { return bytes.Equal(s.Lists, r.der) }

// Parse is the reverse of Save.
func (s SavedRevocations) Parse() (*Revocations, error) {
	var signers []*x509.Certificate
	for _, der := range s.Signers {
		signer, err := ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		signers = append(signers, signer)
	}
	return parseRevocations(s.Lists, signers)
}
