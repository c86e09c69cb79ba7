package keystore

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// maxSize is twenty times the size of a system's bundle of certificate authorities.
const maxSize = 4 << 20

// The first bytes of the binary formats.
const (
	jksMagic     = "\xfe\xed\xfe\xed"
	jceksMagic   = "\xce\xce\xce\xce"
	asn1Sequence = "\x30"
)

// Errors for which the caller knows the setting to correct.
var (
	ErrStorePassword = errors.New("the password is wrong or the store is damaged")
	ErrKeyPassword   = errors.New("the private key cannot be decrypted")
)

// oidDSA appears in the error of crypto/x509 for a DSA key, which keytool used to generate by default.
const oidDSA = "1.2.840.10040.4.1"

const minRSABits = 1024

var (
	errDSA         = errors.New("DSA keys are not supported; generate an RSA or EC key (keytool -genkeypair -keyalg RSA)")
	errSeveralKeys = errors.New("the store has several private keys; keep only one, for example with " +
		"keytool -importkeystore -srcalias ALIAS -srckeystore OLD -destkeystore NEW")
)

// Store holds certificates and, if it is a key store, a private key.
type Store struct {
	certificates []*x509.Certificate
	// trusted are those of the certificates that Java trusts, and keyCertificates those of them that belong to a key.
	trusted, keyCertificates []*x509.Certificate
	// keys decrypt on demand, since a key store can serve as a trust store without the key's password.
	keys []func(password string) (any, error)
}

// ReadFile reads a store. PEM needs no password, and neither do certificates that are not encrypted, as in JKS.
func ReadFile(path, password string) (*Store, error) { return ReadFiles([]string{path}, password) }

// ReadFiles is like ReadFile, but also reads a PEM store that is split over several files.
func ReadFiles(paths []string, password string) (*Store, error) {
	parts := make([][]byte, len(paths))
	for i, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		parts[i], err = io.ReadAll(io.LimitReader(f, maxSize+1))
		f.Close()
		if err != nil {
			return nil, err
		}
	}
	return Parse(bytes.Join(parts, []byte("\n")), password)
}

// Parse is like ReadFile for a store in memory.
func Parse(data []byte, password string) (store *Store, err error) {
	switch {
	case len(data) > maxSize:
		err = fmt.Errorf("a store can have at most %d bytes", maxSize)
	case bytes.HasPrefix(data, []byte(jksMagic)):
		store, err = parseJKS(data, password)
	case bytes.HasPrefix(data, []byte(jceksMagic)):
		err = errors.New("JCEKS is not supported; convert it with keytool -importkeystore -deststoretype PKCS12")
	case isCertificate(data):
		err = errors.New("this is a single certificate in DER; convert it to PEM with openssl x509 -inform DER")
	case isPKCS12(data):
		store, err = parsePKCS12(data, password)
	default:
		store, err = parsePEM(data)
	}
	if err == nil && len(store.certificates) == 0 {
		return nil, errors.New("no certificate found; expected PEM, PKCS12 or JKS with at least one")
	}
	return store, err
}

func isCertificate(der []byte) bool {
	_, err := x509.ParseCertificate(der)
	return err == nil
}

// isPKCS12 tells PKCS #12 from text that begins with "0". Text never goes on with a long length, so a PKCS #12 file
// that has PEM in one of its fields is not taken for PEM.
func isPKCS12(data []byte) bool {
	rest, isSequence := bytes.CutPrefix(data, []byte(asn1Sequence))
	hasLongLength := len(rest) > 0 && rest[0] >= 0x80 && rest[0] <= 0x84
	return isSequence && (hasLongLength || !bytes.Contains(data, []byte(pemBegin)))
}

// Identity returns the store's private key with its certificate chain.
func (s *Store) Identity(keyPassword string) (tls.Certificate, error) {
	key, err := s.privateKey(keyPassword)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf := slices.IndexFunc(s.certificates, func(c *x509.Certificate) bool { return certifies(c, key) })
	if leaf < 0 {
		return tls.Certificate{}, errors.New("no certificate matches the private key; add the one issued for it")
	}
	identity := tls.Certificate{PrivateKey: key, Leaf: s.certificates[leaf]}
	for _, c := range s.chainFrom(identity.Leaf) {
		identity.Certificate = append(identity.Certificate, c.Raw)
	}
	return identity, nil
}

// chainFrom returns a certificate and then its issuers. Java rejects a chain that is out of order or has unrelated
// certificates, and stores often contain some.
func (s *Store) chainFrom(leaf *x509.Certificate) (chain []*x509.Certificate) {
	issuers := map[string]*x509.Certificate{}
	for _, c := range slices.Backward(s.certificates) {
		issuers[string(c.RawSubject)] = c
	}
	for c := leaf; c != nil; c = issuers[string(c.RawIssuer)] {
		chain = append(chain, c)
		delete(issuers, string(c.RawSubject))
	}
	return chain
}

func (s *Store) privateKey(password string) (any, error) {
	switch {
	case len(s.keys) == 0:
		return nil, errors.New("no private key found; a key store needs the key together with its certificate")
	case len(s.keys) > 1:
		return nil, errSeveralKeys
	}
	key, err := s.keys[0](password)
	if err != nil && strings.Contains(err.Error(), oidDSA) {
		return nil, errDSA
	}
	if key, ok := key.(*rsa.PrivateKey); ok && err == nil && key.N.BitLen() < minRSABits {
		return nil, fmt.Errorf("the RSA key has only %d bits; generate one with 2048 or more", key.N.BitLen())
	}
	return key, err
}

func certifies(certificate *x509.Certificate, key any) bool {
	signer, canSign := key.(crypto.Signer)
	public, canCompare := certificate.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return canSign && canCompare && public.Equal(signer.Public())
}

func (s *Store) addCertificate(der []byte) error {
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return fmt.Errorf("certificate %d: %w", len(s.certificates)+1, err)
	}
	s.certificates = append(s.certificates, certificate)
	return nil
}
