package keystore

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

// This file reads the container of PKCS #12 (RFC 7292). The libraries for that format do not report the attributes of a
// certificate, and those decide whether Java trusts it.

const (
	oidData          = "1.2.840.113549.1.7.1"
	oidEncryptedData = "1.2.840.113549.1.7.6"

	oidKeyBag         = "1.2.840.113549.1.12.10.1.1"
	oidShroudedKeyBag = "1.2.840.113549.1.12.10.1.2"
	oidCertBag        = "1.2.840.113549.1.12.10.1.3"
	oidSecretBag      = "1.2.840.113549.1.12.10.1.5"

	oidFriendlyName    = "1.2.840.113549.1.9.20"
	oidLocalKeyID      = "1.2.840.113549.1.9.21"
	oidTrustedKeyUsage = "2.16.840.1.113894.746875.1.1" // Oracle's mark of a trusted entry
)

const convertPKCS12 = "keytool -importkeystore -deststoretype PKCS12"

// typedValue is the layout of both ContentInfo and CertBag.
type typedValue struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue `asn1:"tag:0,explicit"`
}

type safeBag struct {
	Type       asn1.ObjectIdentifier
	Value      asn1.RawValue `asn1:"tag:0,explicit"`
	Attributes []struct {
		Type   asn1.ObjectIdentifier
		Values []asn1.RawValue `asn1:"set"`
	} `asn1:"set,optional"`
}

// bag is one item of a PKCS #12 file.
type bag struct {
	kind        string
	first       bool    // in its SafeContents
	name, keyID *string // nil if the attribute is absent
	trusted     bool
	certificate *x509.Certificate // only in a CertBag, and nil if it cannot be read
	value       []byte
}

func parsePKCS12(data []byte, password string) (*Store, error) {
	bags, err := readBags(data, password)
	if errors.Is(err, ErrStorePassword) {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("not a complete PKCS12 file that gregor can read (%w); copy it again, or convert it "+
			"with %s", err, convertPKCS12)
	}
	store := &Store{}
	var keys []storedKey
	for i, b := range bags {
		switch b.kind {
		case oidCertBag:
			bags[i].certificate = store.addCertificate(certBagContent(b.value), fmt.Sprintf("item %d", i+1))
		case oidKeyBag:
			keys = append(keys, func(string, *work) (any, error) { return x509.ParsePKCS8PrivateKey(b.value) })
		case oidShroudedKeyBag:
			keys = append(keys, func(keyPassword string, w *work) (any, error) {
				key, err := decryptKey(b.value, keyPassword, w, convertPKCS12)
				if errors.Is(err, ErrKeyPassword) && keyPassword != password {
					return decryptKey(b.value, password, w, convertPKCS12) // keytool ignores -keypass for this format
				}
				return key, err
			})
		}
	}
	store.trusted, store.keyCertificates = javaTrust(bags)
	var chains []*x509.Certificate // of all keys; a certificate that is marked as trusted is an entry of its own
	for _, b := range bags {
		if b.certificate != nil && !b.trusted {
			chains = append(chains, b.certificate)
		}
	}
	for _, key := range keys {
		store.keys = append(store.keys, keyEntry{key, chains})
	}
	return store, nil
}

// readBags returns the items of a file in their order. Without a password it does as Java does: it returns what is not
// encrypted, and does not insist on the MAC.
func readBags(data []byte, password string) ([]bag, error) {
	var pfx struct {
		Version  int
		AuthSafe typedValue
		MAC      asn1.RawValue `asn1:"optional"`
	}
	if err := unmarshal(data, &pfx); err != nil {
		return nil, err
	}
	if pfx.Version != 3 || pfx.AuthSafe.Type.String() != oidData {
		return nil, errors.New("it is not of version 3 and protected by a password")
	}
	var authSafe []byte
	if err := unmarshal(pfx.AuthSafe.Value.Bytes, &authSafe); err != nil {
		return nil, err
	}
	var locked error
	w := new(work)
	if len(pfx.MAC.FullBytes) > 0 {
		if locked = verifyMAC(pfx.MAC.FullBytes, authSafe, password, w); locked != nil && password != "" {
			return nil, locked
		}
	}
	var contents []typedValue
	if err := unmarshal(authSafe, &contents); err != nil {
		return nil, err
	}
	var bags []bag
	for _, content := range contents {
		plain, err := openContent(content, password, w)
		if errors.Is(err, ErrStorePassword) && password == "" {
			locked = err
			continue
		} else if err != nil {
			return nil, err
		}
		if bags, err = appendBags(bags, plain); err != nil {
			return nil, err
		}
	}
	for _, b := range bags {
		if b.kind == oidCertBag {
			return bags, nil
		}
	}
	return bags, locked
}

// openContent returns the encoded SafeContents.
func openContent(content typedValue, password string, w *work) (plain []byte, err error) {
	switch content.Type.String() {
	case oidData:
		err = unmarshal(content.Value.Bytes, &plain)
		return plain, err
	case oidEncryptedData:
		var encrypted struct {
			Version int
			Content struct {
				Type      asn1.ObjectIdentifier
				Algorithm pkix.AlgorithmIdentifier
				Data      asn1.RawValue `asn1:"tag:0"`
			}
		}
		if err := unmarshal(content.Value.Bytes, &encrypted); err != nil {
			return nil, err
		}
		data := encrypted.Content.Data.Bytes
		if encrypted.Content.Data.IsCompound { // in pieces, which toDER cannot tell by this tag
			if err := unmarshal(appendValue(nil, []byte{constructed | asn1.TagOctetString}, data), &data); err != nil {
				return nil, err
			}
		}
		return decrypt(encrypted.Content.Algorithm, data, password, w)
	}
	return nil, fmt.Errorf("content of type %v is not supported", content.Type)
}

func appendBags(bags []bag, safeContents []byte) ([]bag, error) {
	var encoded []safeBag
	if err := unmarshal(safeContents, &encoded); err != nil {
		return nil, err
	}
	for i, e := range encoded {
		b := bag{kind: e.Type.String(), first: i == 0, value: e.Value.Bytes}
		for _, attribute := range e.Attributes {
			if err := b.setAttribute(attribute.Type.String(), attribute.Values); err != nil {
				return nil, fmt.Errorf("item %d: %w", len(bags)+1, err)
			}
		}
		bags = append(bags, b)
	}
	return bags, nil
}

// certBagContent returns nil if the bag is damaged, or holds a certificate that is not X.509.
func certBagContent(value []byte) (der []byte) {
	var certBag typedValue
	if unmarshal(value, &certBag) != nil || unmarshal(certBag.Value.Bytes, &der) != nil {
		return nil
	}
	return der
}

func (b *bag) setAttribute(kind string, values []asn1.RawValue) error {
	firstIs := func(tag int) bool { return len(values) > 0 && values[0].Tag == tag }
	switch kind {
	case oidFriendlyName:
		if !firstIs(asn1.TagBMPString) {
			return errors.New("its friendlyName is not a BMPString")
		}
		name, err := unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder().String(string(values[0].Bytes))
		b.name = new(strings.ToLower(name)) // Java ignores the case of aliases
		return err
	case oidLocalKeyID:
		if !firstIs(asn1.TagOctetString) {
			return errors.New("its localKeyId is not an OCTET STRING")
		}
		b.keyID = new(string(values[0].Bytes))
	case oidTrustedKeyUsage:
		// The values name the purposes for which the certificate is trusted. Java's TLS does not look at them.
		b.trusted = true
		for _, purpose := range values {
			if err := unmarshal(purpose.FullBytes, new(asn1.ObjectIdentifier)); err != nil {
				return err
			}
		}
	}
	return nil
}
