package keystore

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"strings"
	"testing"
	"time"

	"gregor/internal/testkit/certtest"
)

func chainOf(id *certtest.Identity) []*x509.Certificate { return []*x509.Certificate{id.Certificate} }

// unsignedList returns a list without a version, as in version 1, that has one entry.
func unsignedList(t *testing.T, issuer string, serial *big.Int, extensions ...pkix.Extension) string {
	type content struct {
		Algorithm pkix.AlgorithmIdentifier
		Issuer    pkix.RDNSequence
		Updated   time.Time
		Revoked   []pkix.RevokedCertificate
	}
	algorithm, now := pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2}}, time.Now().UTC()
	entries := []pkix.RevokedCertificate{{SerialNumber: serial, RevocationTime: now, Extensions: extensions}}
	der, err := asn1.Marshal([]any{
		content{algorithm, pkix.Name{CommonName: issuer}.ToRDNSequence(), now, entries}, algorithm, asn1.BitString{},
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(der)
}

func TestRevocationFiles(t *testing.T) {
	ca, other := certtest.NewAuthority(t, "our ca"), certtest.NewAuthority(t, "other")
	lost, kept := ca.Issue(t, "lost"), ca.Issue(t, "kept")
	list, empty, serial := ca.Revoke(t, lost), other.Revoke(t), lost.Certificate.SerialNumber
	der := func(text string) string { return string(pemBlocks(text)[0].der) }
	release := pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 21}, Value: []byte(removeFromCRL)}
	indirect := pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 29}, Critical: true}
	const revoked = "was revoked"
	for name, tc := range map[string]struct{ file, want string }{
		"PEM":                      {list, revoked},
		"from Windows":             {"\ufeff" + strings.ReplaceAll(list, "\n", "\r\n"), revoked},
		"second in a bundle":       {"Issuer: CN=other\n" + empty + ca.CertificatePEM + list, revoked},
		"two of one authority":     {list + ca.Revoke(t), revoked},
		"DER":                      {der(empty) + der(list) + "\n", revoked},
		"version 1, name differs":  {unsignedList(t, "Our  CA", serial), revoked},
		"serial of another issuer": {other.Revoke(t, lost), ""},
		"end of a hold":            {unsignedList(t, "our ca", serial, release), ""},
		"indirect":                 {unsignedList(t, "x", serial, indirect), "indirect"},
		"empty":                    {"", "no revocation list"},
		"a certificate":            {ca.CertificatePEM, "no revocation list"},
		"a certificate in DER":     {der(ca.CertificatePEM), "not a revocation list"},
		"cut short":                {empty + list[:100], "cut short"},
		"first line missing":       {empty + list[20:], "no BEGIN"},
		"DER after PEM":            {empty + der(list), "both text and binary"},
		"PEM after DER":            {der(empty) + list, "entry 2"},
		"too large":                {strings.Repeat(" ", maxRevocationSize+1), "at most"},
	} {
		lists, err := parseRevocations([]byte(tc.file), nil)
		if err == nil {
			if err := lists.Check(chainOf(kept)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			err = lists.Check(chainOf(lost))
		}
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
	}
}

func TestDamageToARevocationListIsNoticed(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	lost := ca.Issue(t, "lost")
	der := pemBlocks(ca.Revoke(t, lost))[0].der
	if lists, err := parseRevocations(der, chainOf(ca)); err != nil || !lists.Lists[0].Verified {
		t.Fatalf("the intact list gives %+v, %v", lists, err)
	}
	for i := range der {
		damaged := bytes.Clone(der)
		damaged[i] ^= 1
		lists, err := parseRevocations(damaged, chainOf(ca))
		if err == nil && lists.Lists[0].Verified && lists.Check(chainOf(lost)) == nil {
			t.Errorf("a flipped bit in byte %d lets the certificate in", i)
		}
	}
}

func FuzzRevocations(f *testing.F) {
	ca := certtest.NewAuthority(f, "ca")
	list := ca.Revoke(f, ca.Issue(f, "lost"))
	f.Add([]byte(list))
	f.Add(pemBlocks(list)[0].der)
	f.Fuzz(func(t *testing.T, data []byte) {
		if lists, err := parseRevocations(data, chainOf(ca)); err == nil && lists.Check(chainOf(ca)) != nil {
			t.Error("a list revokes a certificate that its authority never revoked")
		}
	})
}
