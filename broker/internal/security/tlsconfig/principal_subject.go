package tlsconfig

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// A user's name is the distinguished name of its certificate as Java's X500Principal writes it. These names are in
// super.users and in ACLs, so every character counts, and pkix.Name.String differs in order, keywords and escapes.

// attribute keeps its value encoded, because a value without a keyword is printed that way.
type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// attributeSET is one relative distinguished name. The suffix tells encoding/asn1 that it is a SET.
type attributeSET []attribute

// subjectName returns the subject of a certificate in the form of RFC 2253, such as CN=alice,O=Acme,C=FR.
func subjectName(certificate *x509.Certificate) (string, error) {
	var name []attributeSET
	if _, err := asn1.Unmarshal(certificate.RawSubject, &name); err != nil {
		return "", fmt.Errorf("the subject of the certificate is malformed: %w", err)
	}
	var parts []string
	for _, set := range slices.Backward(name) {
		values := make([]string, len(set))
		for i, a := range set {
			values[i] = a.String()
		}
		parts = append(parts, strings.Join(values, "+"))
	}
	return strings.Join(parts, ","), nil
}

func (a attribute) String() string {
	name, known := keyword(a.Type.String())
	if text, ok := decode(a.Value); ok && known {
		return name + "=" + escape(text)
	}
	return name + "=#" + hex.EncodeToString(a.Value.FullBytes)
}

// keyword returns the name that RFC 2253 gives an attribute type, or else the OID itself.
func keyword(oid string) (name string, known bool) {
	switch oid {
	case "2.5.4.3":
		return "CN", true
	case "2.5.4.6":
		return "C", true
	case "2.5.4.7":
		return "L", true
	case "2.5.4.8":
		return "ST", true
	case "2.5.4.9":
		return "STREET", true
	case "2.5.4.10":
		return "O", true
	case "2.5.4.11":
		return "OU", true
	case "0.9.2342.19200300.100.1.1":
		return "UID", true
	case "0.9.2342.19200300.100.1.25":
		return "DC", true
	}
	return oid, false
}

// decode returns the text of a value, if it is of a string type that Java prints as text.
func decode(value asn1.RawValue) (text string, ok bool) {
	if value.Class != asn1.ClassUniversal || value.IsCompound {
		return "", false
	}
	var err error
	switch text = string(value.Bytes); value.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagIA5String, asn1.TagGeneralString:
	case asn1.TagT61String:
		if !utf8.ValidString(text) {
			text, err = charmap.ISO8859_1.NewDecoder().String(text)
		}
	case asn1.TagBMPString:
		text, err = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder().String(text)
	default:
		return "", false
	}
	return text, err == nil && utf8.ValidString(text)
}

func escape(text string) string {
	const special, padding = `,=+<>#;"\`, " \r"
	start, end := len(text)-len(strings.TrimLeft(text, padding)), len(strings.TrimRight(text, padding))
	var escaped strings.Builder
	for i, c := range []byte(text) {
		switch {
		case c == 0:
			escaped.WriteString(`\00`)
			continue
		case i < start || i >= end || strings.IndexByte(special, c) >= 0:
			escaped.WriteByte('\\')
		}
		escaped.WriteByte(c)
	}
	return escaped.String()
}
