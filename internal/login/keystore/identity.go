package keystore

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// oidDSA appears in the error of crypto/x509 for a DSA key, which keytool used to generate by default.
const oidDSA = "1.2.840.10040.4.1"

const (
	minRSABits = 1024
	maxKeys    = 100
)

var (
	errDSA         = errors.New("DSA keys are not supported; generate an RSA or EC key (keytool -genkeypair -keyalg RSA)")
	errSeveralKeys = errors.New("the store has several private keys; keep only one, for example with " +
		"keytool -importkeystore -srcalias ALIAS -srckeystore OLD -destkeystore NEW")
)

// storedKey decrypts on demand, since a key store can serve as a trust store without the key's password.
type storedKey func(password string, w *work) (any, error)

// keyEntry is a private key with the certificates that are stored as its own. PEM does not say which those are.
type keyEntry struct {
	open  storedKey
	chain []*x509.Certificate
}

// Identity returns the store's private key with its certificate chain. The warning is empty, or says what is not used.
func (s *Store) Identity(keyPassword string) (identity tls.Certificate, warning string, err error) {
	switch {
	case len(s.keys) == 0:
		return identity, "", errors.New("no private key found; a key store needs the key together with its certificate")
	case len(s.keys) > maxKeys, len(s.keys) > 1 && s.isPEM: // Kafka too takes only one from PEM
		return identity, "", errSeveralKeys
	}
	var usable []tls.Certificate
	var unusable error
	skipped, w := slices.Clone(s.skipped), new(work)
	for i, key := range s.keys {
		switch id, err := s.IdentityOf(key, keyPassword, w); {
		case errors.Is(err, ErrKeyPassword), errors.Is(err, errTooMuchWork): // this may be the key that is meant
			return identity, "", err
		case err != nil:
			unusable, skipped = err, append(skipped, fmt.Sprintf("private key %d (%v)", i+1, err))
		default:
			usable = append(usable, id)
		}
	}
	if len(usable) == 0 {
		return identity, "", s.withSkipped(unusable)
	}
	if identity, err = choose(usable, time.Now()); err != nil {
		return identity, "", err
	}
	if len(usable) > 1 {
		skipped = append(skipped, fmt.Sprintf("all private keys but that of %q, which is valid until %s",
			identity.Leaf.Subject, identity.Leaf.NotAfter.Format(time.DateOnly)))
	}
	return identity, describeSkipped(skipped), nil
}

// ParsePrivateKey returns the only private key in PEM text, which needs no certificate.
func ParsePrivateKey(text []byte, password string) (crypto.PrivateKey, error) {
	s, err := parsePEM(text)
	if err != nil {
		return nil, err
	}
	if len(s.keys) != 1 {
		return nil, fmt.Errorf("found %d private keys; give PEM with one", len(s.keys))
	}
	return s.keys[0].open(password, new(work))
}

// choose picks one of several keys, where Java takes any. It passes over what stores collect over the years: expired
// certificates, and keys that no authority has signed. It does not guess among subjects, which are user names.
func choose(ids []tls.Certificate, now time.Time) (tls.Certificate, error) {
	for _, isWorse := range []func(tls.Certificate) bool{
		func(id tls.Certificate) bool { return now.Before(id.Leaf.NotBefore) || now.After(id.Leaf.NotAfter) },
		func(id tls.Certificate) bool { return bytes.Equal(id.Leaf.RawSubject, id.Leaf.RawIssuer) },
	} {
		if better := slices.DeleteFunc(slices.Clone(ids), isWorse); len(better) > 0 {
			ids = better
		}
	}
	best := slices.MaxFunc(ids, func(a, b tls.Certificate) int { return a.Leaf.NotAfter.Compare(b.Leaf.NotAfter) })
	for _, id := range ids {
		if id.Leaf.Subject.String() != best.Leaf.Subject.String() {
			return tls.Certificate{}, errSeveralKeys
		}
	}
	return best, nil
}

func (s *Store) IdentityOf(entry keyEntry, password string, w *work) (tls.Certificate, error) {
	key, err := entry.open(password, w)
	switch {
	case err != nil && strings.Contains(err.Error(), oidDSA):
		return tls.Certificate{}, errDSA
	case err != nil && strings.HasPrefix(err.Error(), "x509: "):
		return tls.Certificate{}, fmt.Errorf("%w; use a plain RSA key, an EC key on P-256, P-384 or P-521, or Ed25519", err)
	case err != nil:
		return tls.Certificate{}, err
	}
	if key, ok := key.(*rsa.PrivateKey); ok && key.N.BitLen() < minRSABits {
		return tls.Certificate{}, fmt.Errorf("the RSA key has only %d bits; generate one with 2048 or more", key.N.BitLen())
	}
	candidates := s.candidatesFor(entry)
	leaf := slices.IndexFunc(candidates, func(c *x509.Certificate) bool { return certifies(c, key) })
	if leaf < 0 {
		return tls.Certificate{}, errors.New("no certificate matches the private key; add the one issued for it")
	}
	identity := tls.Certificate{PrivateKey: key, Leaf: candidates[leaf]}
	for _, c := range chainFrom(identity.Leaf, candidates) {
		identity.Certificate = append(identity.Certificate, c.Raw)
	}
	return identity, nil
}

func certifies(certificate *x509.Certificate, key any) bool {
	signer, canSign := key.(crypto.Signer)
	public, canCompare := certificate.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return canSign && canCompare && public.Equal(signer.Public())
}

// encryptedKey is an EncryptedPrivateKeyInfo of PKCS #8.
type encryptedKey struct {
	Algorithm pkix.AlgorithmIdentifier
	Data      []byte
}

// decryptKey decrypts an encoded encryptedKey. The fix is for an algorithm that is not supported.
func decryptKey(encoded []byte, password string, w *work, fix string) (any, error) {
	var key encryptedKey
	var der []byte
	err := unmarshal(encoded, &key)
	if err == nil {
		der, err = decrypt(key.Algorithm, key.Data, password, w)
	}
	switch {
	case errors.Is(err, ErrStorePassword):
		return nil, ErrKeyPassword
	case err != nil:
		return nil, fmt.Errorf("the private key cannot be read (%w); convert it with %s", err, fix)
	}
	return x509.ParsePKCS8PrivateKey(der)
}
