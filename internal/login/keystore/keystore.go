package keystore

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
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

// Store holds certificates and, if it is a key store, a private key.
type Store struct {
	certificates []*x509.Certificate
	// trusted are those of the certificates that Java trusts, and keyCertificates those of them that belong to a key.
	trusted, keyCertificates []*x509.Certificate
	// rejected are the exceptions that a PEM store makes to trusted.
	rejected map[rejection]bool
	keys     []keyEntry
	isPEM    bool
	// skipped describes the entries that cannot be used.
	skipped []string
}

// ReadFile reads a store. PEM needs no password, and neither do certificates that are not encrypted, as in JKS.
func ReadFile(path, password string) (*Store, error) { return ReadFiles([]string{path}, password) }

// ReadFiles is like ReadFile, but also reads a PEM store that is split over several files.
func ReadFiles(paths []string, password string) (*Store, error) {
	parts := make([][]byte, len(paths))
	for i, path := range paths {
		var err error
		if parts[i], err = readAtMost(path, maxSize+1); err != nil {
			return nil, err
		}
	}
	return Parse(bytes.Join(parts, []byte("\n")), password)
}

func readAtMost(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, limit))
}

// Certificates returns all certificates, trusted or not. They must not be modified.
func (s *Store) Certificates() []*x509.Certificate { return s.certificates }

// Trusted returns those of the Certificates that are marked as trusted.
func (s *Store) Trusted() []*x509.Certificate { return s.trusted }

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
	case isBinary(data):
		store, err = parsePKCS12(data, password)
	default:
		store, err = parsePEM(data)
	}
	if err == nil && len(store.certificates) == 0 {
		return nil, store.withSkipped(errors.New("no certificate found; expected PEM, PKCS12 or JKS with at least one"))
	}
	return store, err
}

func isCertificate(der []byte) bool {
	_, err := ParseCertificate(der)
	return err == nil
}

// isBinary tells ASN.1 from text that begins with "0". Text never goes on with a long length, so a PKCS #12 file
// that has PEM in one of its fields is not taken for PEM.
func isBinary(data []byte) bool {
	rest, isSequence := bytes.CutPrefix(data, []byte(asn1Sequence))
	hasLongLength := len(rest) > 0 && rest[0] >= 0x80 && rest[0] <= 0x84
	return isSequence && (hasLongLength || !bytes.Contains(data, []byte(pemBegin)))
}

// withSkipped adds the skipped entries to an error, since they may be its cause.
func (s *Store) withSkipped(err error) error {
	if len(s.skipped) == 0 {
		return err
	}
	return fmt.Errorf("%w; the store %s", err, describeSkipped(s.skipped))
}

// describeSkipped returns a sentence without its subject, or "" for an empty list.
func describeSkipped(entries []string) string {
	if len(entries) == 0 {
		return ""
	}
	text := "has entries that gregor skips: " + strings.Join(entries[:min(len(entries), maxNamed)], ", ")
	if more := len(entries) - maxNamed; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text + "; replace or remove them"
}
