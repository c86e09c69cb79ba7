package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"slices"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"gregor/internal/testkit/certtest"
)

// loosen writes DER values with indefinite lengths and with strings in pieces. It does so inside the given number of
// levels of OCTET STRINGs too.
func loosen(t testing.TB, der []byte, levels int) (ber []byte) {
	for len(der) > 0 {
		var v asn1.RawValue
		var err error
		der, err = asn1.Unmarshal(der, &v)
		check(t, err)
		switch tag := v.FullBytes[0]; {
		case v.IsCompound:
			ber = slices.Concat(ber, []byte{tag, 0x80}, loosen(t, v.Bytes, levels), []byte{0, 0})
		case tag == asn1.TagOctetString, tag == asn1.TagBMPString, tag == 0x80: // the last is encrypted content
			if _, rest, err := toDER(v.Bytes); levels > 0 && tag == asn1.TagOctetString && err == nil && len(rest) == 0 &&
				v.Bytes[0] == asn1Sequence[0] {
				v.Bytes = loosen(t, v.Bytes, levels-1)
			}
			ber = append(ber, tag|constructed, 0x80)
			for piece := range slices.Chunk(v.Bytes, 100) {
				ber = slices.Concat(ber, []byte{asn1.TagOctetString, 0x82, 0, byte(len(piece))}, piece)
			}
			ber = append(ber, 0, 0)
		default:
			ber = append(ber, v.FullBytes...)
		}
	}
	return ber
}

func TestPKCS12InBER(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	id := ca.Issue(t, "broker")
	for name, encoder := range encoders() {
		der, err := encoder.WithIterations(1).Encode(id.Key, id.Certificate, []*x509.Certificate{ca.Certificate}, storePassword)
		check(t, err)
		ber := loosen(t, der, 0)
		if got, err := open(string(ber), storePassword, ""); err != nil || !id.Key.Equal(got.PrivateKey) {
			t.Errorf("%s: the key is not read: %v", name, err)
		}
		if _, err := open(string(ber[:len(ber)-1]), storePassword, ""); err == nil {
			t.Errorf("%s: a truncated store is accepted", name)
		}

		// The MAC covers the inner values, so it has to go when they change.
		var pfx struct {
			Version  int
			AuthSafe asn1.RawValue
		}
		check(t, unmarshal(der, &pfx))
		der, err = asn1.Marshal(pfx)
		check(t, err)
		if got, err := open(string(loosen(t, der, 2)), storePassword, ""); err != nil || len(got.Certificate) != 2 {
			t.Errorf("%s in BER throughout: got %d certificates, %v", name, len(got.Certificate), err)
		}
	}
}

func TestNestingIsLimited(t *testing.T) {
	if _, err := Parse(bytes.Repeat([]byte{0x30, 0x80}, maxSize/2), ""); err == nil || !strings.Contains(err.Error(), "nested") {
		t.Errorf("got %v", err)
	}
}

func FuzzToDER(f *testing.F) {
	ca := certtest.NewAuthority(f, "ca")
	der, err := pkcs12.Passwordless.Encode(ca.Key, ca.Certificate, nil, "")
	check(f, err)
	f.Add(der)
	f.Add(loosen(f, der, 2))
	f.Fuzz(func(t *testing.T, ber []byte) {
		der, _, err := toDER(ber)
		if err != nil {
			return
		}
		if again, rest, err := toDER(der); err != nil || len(rest) > 0 || !bytes.Equal(again, der) {
			t.Errorf("%x becomes %x, and then %x: %v", ber, der, again, err)
		}
	})
}
