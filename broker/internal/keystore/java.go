package keystore

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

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
		return nil, explainPKCS12(err)
	}
	store := &Store{certificates: append([]*x509.Certificate{leaf}, others...)}
	store.keys = append(store.keys, func(string) (any, error) { return key, nil })
	// The library does not tell which certificates are trusted entries, but an issuer that is one comes twice.
	if chain := store.chainOf(key); len(chain) > 0 {
		store.untrusted = chain[1:]
	}
	return store, nil
}

// explainPKCS12 adds the fix to an error of the library, which can only be told apart by its text.
func explainPKCS12(err error) error {
	switch text := err.Error(); {
	case strings.Contains(text, "exactly one key bag"):
		return errSeveralKeys
	case strings.Contains(text, "private key missing"):
		return errors.New("the PKCS12 file has neither a key nor certificates that are marked as trusted; " +
			"make a trust store with keytool -importcert, or use the PEM file of the certificates")
	case strings.Contains(text, "no MAC in data"):
		return fmt.Errorf("%w: it was made without a password, so set none", ErrStorePassword)
	case strings.Contains(text, oidDSA):
		return errDSA
	}
	return fmt.Errorf("not a complete PKCS12 file that gregor can read (%w); copy it again, or convert it with "+
		"keytool -importkeystore -deststoretype PKCS12", err)
}

// jksDigestMismatch is the text of the error that the library returns after it has loaded every entry.
const jksDigestMismatch = "got invalid digest"

func parseJKS(data []byte, password string) (*Store, error) {
	entries := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	switch err := entries.Load(bytes.NewReader(data), jksPassword(password)); {
	case err == nil:
	case err.Error() != jksDigestMismatch:
		return nil, fmt.Errorf("the JKS file is cut short or damaged (%w); copy it again", err)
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
	for i, certificate := range chain {
		if err := s.addCertificate(certificate.Content); err != nil {
			return err
		}
		if i > 0 {
			s.untrusted = append(s.untrusted, s.certificates[len(s.certificates)-1])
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
