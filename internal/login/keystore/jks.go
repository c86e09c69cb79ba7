package keystore

import (
	"bytes"
	"crypto/sha1"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"unicode"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"golang.org/x/text/encoding/charmap"
)

func parseJKS(data []byte, password string) (*Store, error) {
	entries := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	file := bytes.NewReader(data)
	if err := entries.Load(file, jksPassword(password)); err != nil {
		// If the file loads with another digest, nothing else is wrong with it.
		content := data[:max(len(data)-file.Len()-sha1.Size, 0)]
		switch {
		case entries.Load(bytes.NewReader(withDigest(content)), nil) != nil:
			return nil, fmt.Errorf("the JKS file is cut short or damaged (%w); copy it again", err)
		case strings.ContainsFunc(password, func(r rune) bool { return r > unicode.MaxLatin1 }):
			return nil, fmt.Errorf("%w, or the cause is that gregor takes only Latin-1 characters in the password of a JKS "+
				"file; change it with keytool -storepasswd and -keypasswd", ErrStorePassword)
		case password != "": // without a password, Java does not check the digest either
			return nil, ErrStorePassword
		}
	}
	store := &Store{}
	for _, alias := range entries.Aliases() {
		if err := store.addJKSEntry(entries, alias); err != nil {
			return nil, fmt.Errorf("entry %q: %w", alias, err)
		}
	}
	return store, nil
}

// withDigest returns the content of a JKS file, followed by its digest for the empty password.
func withDigest(content []byte) []byte {
	const salt = "Mighty Aphrodite" // part of the format
	digest := sha1.Sum(slices.Concat([]byte(salt), content))
	return slices.Concat(content, digest[:])
}

func (s *Store) addJKSEntry(entries jks.KeyStore, alias string) error {
	var chain []jks.Certificate
	var key keyEntry
	trusted, err := entries.GetTrustedCertificateEntry(alias)
	isKey := err != nil
	if !isKey {
		chain = append(chain, trusted.Certificate)
	} else {
		key.open = func(password string, _ *work) (any, error) {
			entry, err := entries.GetPrivateKeyEntry(alias, jksPassword(password))
			if err != nil {
				return nil, ErrKeyPassword
			}
			return x509.ParsePKCS8PrivateKey(entry.PrivateKey)
		}
		if chain, err = entries.GetPrivateKeyEntryCertificateChain(alias); err != nil {
			return err
		}
	}
	for i, certificate := range chain {
		c := s.addCertificate(certificate.Content, fmt.Sprintf("entry %.100q", alias))
		if c != nil {
			key.chain = append(key.chain, c)
		}
		// Java looks an alias up in lower case, so it never finds one that another tool has stored with capitals.
		if i == 0 && c != nil && alias == strings.ToLower(alias) {
			s.trusted = append(s.trusted, c)
			if isKey {
				s.keyCertificates = append(s.keyCertificates, c)
			}
		}
	}
	if isKey {
		s.keys = append(s.keys, key)
	}
	return nil
}

// jksPassword encodes a password for the library, which takes each byte for one Java character.
func jksPassword(password string) []byte {
	if latin1, err := charmap.ISO8859_1.NewEncoder().String(password); err == nil {
		password = latin1
	}
	return []byte(password)
}
