package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/files/textfile"
)

const (
	pemBegin = "-----BEGIN"
	pemEnd   = "-----END"
)

type pemBlock struct {
	label, body string
	der         []byte
	where       string // names the block in messages
	complete    bool
	damage      error
}

func pemText(data []byte) (string, error) {
	// Programs in C may write the NUL that ends their string, and Kafka reads such a file.
	if trimmed := bytes.TrimRight(data, "\x00"); bytes.IndexByte(trimmed, 0) < 0 {
		data = trimmed
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return "", fmt.Errorf("cannot read it as PEM: %w", err)
	}
	// An environment variable keeps the escapes that a properties file would have resolved.
	return strings.NewReplacer(`\n`, "\n", `\r`, "\n").Replace(text), nil
}

// pemBlocks accepts any white space in place of line breaks, as Kafka does and encoding/pem does not: PEM inside a
// properties file has lost its line breaks.
func pemBlocks(text string) (blocks []pemBlock) {
	for i, part := range strings.Split(text, pemBegin)[1:] {
		label, rest, _ := strings.Cut(part, "-----")
		body, end, _ := strings.Cut(rest, pemEnd) // Kafka does not compare the two labels either
		der, err := decodeBody(body)
		b := pemBlock{
			label: strings.Join(strings.Fields(label), " "), body: body, der: der,
			where: fmt.Sprintf("PEM block %d", i+1), complete: strings.Contains(end, "-----"),
		}
		if err != nil || !b.complete {
			b.damage = errors.New(b.where + " is cut short or damaged; copy it again from BEGIN to END")
		}
		blocks = append(blocks, b)
	}
	return blocks
}

func parsePEM(data []byte) (*Store, error) {
	text, err := pemText(data)
	if err != nil {
		return nil, err
	}
	store := &Store{isPEM: true, rejected: map[rejection]bool{}}
	blocks := pemBlocks(text)
	for i, b := range blocks {
		switch {
		case !b.complete && i == len(blocks)-1: // the file may be half written, and a renewal must wait for the rest
			return nil, b.damage
		case strings.HasSuffix(b.label, "PRIVATE KEY"):
			store.keys = append(store.keys, keyEntry{open: pemKey(b.label, b.body, b.der, b.damage)})
		case b.label == "X509 CRL":
			store.skipped = append(store.skipped, "the revocation list in "+b.where+" (lists belong in gregor.ssl.crl.location)")
		case !strings.HasSuffix(b.label, "CERTIFICATE"):
		case b.damage != nil && b.label == trustedLabel: // it may reject a certificate that another block lets in
			return nil, b.damage
		case b.damage != nil:
			store.skipped = append(store.skipped, "the certificate in "+b.where+" (it is cut short or damaged)")
		default:
			if err := store.addPEMCertificate(b.label, b.der, b.where); err != nil {
				return nil, err
			}
		}
	}
	store.trusted = store.certificates
	return store, nil
}

// decodeBody passes over header lines such as "Comment: text".
func decodeBody(body string) ([]byte, error) {
	lines := slices.DeleteFunc(strings.Split(body, "\n"), func(line string) bool { return strings.Contains(line, ":") })
	encoded := strings.Join(strings.Fields(strings.Join(lines, " ")), "")
	return base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
}

// pemKey goes by the content of a block and not by its label, as Kafka does.
func pemKey(label, body string, der []byte, damage error) storedKey {
	isLegacy := strings.Contains(body, "Proc-Type:")
	return func(password string, w *work) (any, error) {
		switch {
		case isLegacy:
			return nil, errors.New("the key has OpenSSL's legacy encryption; convert it with openssl pkcs8 -topk8")
		case damage != nil:
			return nil, damage
		case unmarshal(der, new(encryptedKey)) == nil:
			return decryptKey(der, password, w, "openssl pkcs8 -topk8 -v2 aes256")
		}
		if key, err := x509.ParsePKCS1PrivateKey(der); err == nil || label == "RSA PRIVATE KEY" && !isPKCS8(der) {
			return key, err
		}
		if key, err := x509.ParseECPrivateKey(der); err == nil || label == "EC PRIVATE KEY" && !isPKCS8(der) {
			return key, err
		}
		if label == "DSA PRIVATE KEY" {
			return nil, errDSA
		}
		if !isPKCS8(der) {
			return nil, errors.New("the private key is damaged or not in PKCS #8; export it again with openssl pkcs8 -topk8")
		}
		return x509.ParsePKCS8PrivateKey(der)
	}
}

func isPKCS8(der []byte) bool {
	var key struct {
		Version   int
		Algorithm struct{}
		Data      []byte
	}
	return unmarshal(der, &key) == nil
}
