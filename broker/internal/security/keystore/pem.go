package keystore

import (
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/youmark/pkcs8"
)

const pemBegin = "-----BEGIN "

// parsePEM accepts any white space in place of line breaks, as Kafka does and encoding/pem does not: PEM inside a
// properties file has lost its line breaks.
func parsePEM(data []byte) (*Store, error) {
	text := strings.ReplaceAll(string(data), "\x00", "") // PEM is ASCII, so this decodes UTF-16
	// An environment variable keeps the escapes that a properties file would have resolved.
	text = strings.NewReplacer(`\n`, " ", `\r`, " ").Replace(text)
	store := &Store{}
	for i, block := range strings.Split(text, pemBegin)[1:] {
		label, rest, _ := strings.Cut(block, "-----")
		body, _, complete := strings.Cut(rest, "-----END "+label+"-----")
		if strings.Contains(body, "Proc-Type:") {
			return nil, errors.New("the key has OpenSSL's legacy encryption; convert it with openssl pkcs8 -topk8")
		}
		der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(body), ""))
		if err != nil || !complete {
			return nil, fmt.Errorf("PEM block %d is cut short or damaged; copy it again from BEGIN to END", i+1)
		}
		switch {
		case label == "CERTIFICATE":
			if err := store.addCertificate(der); err != nil {
				return nil, err
			}
		case strings.HasSuffix(label, "PRIVATE KEY"):
			store.keys = append(store.keys, func(password string) (any, error) { return parseKey(label, der, password) })
		}
	}
	store.trusted = store.certificates
	return store, nil
}

func parseKey(label string, der []byte, password string) (any, error) {
	switch label {
	case "RSA PRIVATE KEY":
		return x509.ParsePKCS1PrivateKey(der)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(der)
	case "DSA PRIVATE KEY":
		return nil, errDSA
	case "ENCRYPTED PRIVATE KEY":
		return decryptKey(der, password)
	default:
		return x509.ParsePKCS8PrivateKey(der)
	}
}

func decryptKey(der []byte, password string) (key any, err error) {
	if password == "" {
		return nil, ErrKeyPassword
	}
	// The library passes the lengths of the IV and the ciphertext unchecked to crypto/cipher, which panics.
	defer func() {
		if recover() != nil {
			err = errors.New("the encrypted private key is damaged; export it again")
		}
	}()
	key, err = pkcs8.ParsePKCS8PrivateKey(der, []byte(password))
	switch {
	case err == nil:
		return key, nil
	case strings.Contains(err.Error(), "incorrect password"):
		return nil, ErrKeyPassword
	default:
		return nil, fmt.Errorf("%w; convert the key with openssl pkcs8 -topk8 -v2 aes256", err)
	}
}
