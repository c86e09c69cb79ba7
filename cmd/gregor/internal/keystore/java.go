package keystore

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"golang.org/x/text/encoding/charmap"
	"software.sslmate.com/src/go-pkcs12"
)

func parsePKCS12(data []byte, password string) (*Store, error) {
	trusted, trustErr := pkcs12.DecodeTrustStore(data, password)
	if trustErr == nil {
		return &Store{certificates: trusted}, nil
	}
	if errors.Is(trustErr, pkcs12.ErrIncorrectPassword) {
		return nil, ErrStorePassword
	}
	key, leaf, others, err := pkcs12.DecodeChain(data, password)
	if err != nil {
		return nil, fmt.Errorf("neither a PKCS12 trust store as keytool -importcert writes it nor one with a single key: %w", err)
	}
	store := &Store{certificates: append([]*x509.Certificate{leaf}, others...)}
	store.keys = append(store.keys, func(string) (any, error) { return key, nil })
	return store, nil
}

// jksDigestMismatch is the text of the error that the library returns after it has loaded every entry.
const jksDigestMismatch = "got invalid digest"

func parseJKS(data []byte, password string) (*Store, error) {
	entries := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	switch err := entries.Load(bytes.NewReader(data), jksPassword(password)); {
	case err == nil:
	case err.Error() != jksDigestMismatch:
		return nil, fmt.Errorf("the JKS file is damaged: %w", err)
	case password != "": // without a password, Java does not check the digest either
		return nil, ErrStorePassword
	}
	store := &Store{}
	for _, alias := range entries.Aliases() {
		if err := store.addJKSEntry(entries, alias); err != nil {
			return nil, fmt.Errorf("entry %q: %w", alias, err)
		}
	}
	return store, nil
}

func (s *Store) addJKSEntry(entries jks.KeyStore, alias string) error {
	if trusted, err := entries.GetTrustedCertificateEntry(alias); err == nil {
		return s.addCertificate(trusted.Certificate.Content)
	}
	s.keys = append(s.keys, func(password string) (any, error) {
		entry, err := entries.GetPrivateKeyEntry(alias, jksPassword(password))
		if err != nil {
			return nil, ErrKeyPassword
		}
		return x509.ParsePKCS8PrivateKey(entry.PrivateKey)
	})
	chain, err := entries.GetPrivateKeyEntryCertificateChain(alias)
	for _, certificate := range chain {
		if err := s.addCertificate(certificate.Content); err != nil {
			return err
		}
	}
	return err
}

// jksPassword encodes a password for the library, which takes each byte for one Java character.
func jksPassword(password string) []byte {
	if latin1, err := charmap.ISO8859_1.NewEncoder().String(password); err == nil {
		password = latin1
	}
	return []byte(password)
}
