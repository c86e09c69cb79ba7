package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"math/big"
)

// ParseCertificate is x509.ParseCertificate, but also accepts a negative serial number, as Java does. It does not depend
// on GODEBUG, which a program that embeds the broker may not have set.
func ParseCertificate(der []byte) (*x509.Certificate, error) {
	c, err := x509.ParseCertificate(der)
	if err == nil {
		return c, nil
	}
	var start struct {
		Signed struct {
			Raw     asn1.RawContent
			Version int `asn1:"optional,explicit,tag:0"`
			Serial  asn1.RawValue
		}
	}
	var serial *big.Int
	positive := bytes.Clone(der)
	if _, invalid := asn1.Unmarshal(positive, &start); invalid != nil {
		return nil, err
	}
	if _, invalid := asn1.Unmarshal(start.Signed.Serial.FullBytes, &serial); invalid != nil || serial.Sign() >= 0 {
		return nil, err
	}
	signed := bytes.Clone(start.Signed.Raw)
	start.Signed.Serial.Bytes[0] = 1 // this is a part of positive
	if c, err = x509.ParseCertificate(positive); err != nil {
		return nil, err
	}
	c.Raw, c.RawTBSCertificate, c.SerialNumber = der, signed, serial
	return c, nil
}

// addCertificate returns nil for a certificate that it cannot read. To skip one can only lessen what is trusted.
func (s *Store) addCertificate(der []byte, where string) *x509.Certificate {
	c, err := ParseCertificate(der)
	if err != nil {
		s.skipped = append(s.skipped, fmt.Sprintf("the certificate in %s (%.200q)", where, err.Error()))
		return nil
	}
	s.certificates = append(s.certificates, c)
	return c
}
