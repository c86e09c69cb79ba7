package keystore

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"strings"
	"testing"
	"time"

	"gregor/internal/testkit/certtest"
)

func TestListOfAnotherKeyOfTheAuthorityApplies(t *testing.T) {
	old, renewed := certtest.NewAuthority(t, "ca"), certtest.NewAuthority(t, "ca")
	a, b := old.Issue(t, "a"), renewed.Issue(t, "b")
	lists, err := parseRevocations([]byte(old.Revoke(t, a)+renewed.Revoke(t, b)), chainOf(old))
	if err != nil {
		t.Fatal(err)
	}
	if lists.Check(chainOf(a)) == nil || lists.Check(chainOf(b)) == nil || lists.Lists[1].Verified {
		t.Errorf("got %+v", lists.Lists)
	}
	renewed.Certificate.SubjectKeyId = old.Certificate.SubjectKeyId
	if _, err := parseRevocations([]byte(renewed.Revoke(t)), chainOf(old)); err == nil {
		t.Error("a list is accepted although the key that it names has not signed it")
	}
}

func TestReplacingRevocationLists(t *testing.T) {
	ca, unknown := certtest.NewAuthority(t, "ca"), certtest.NewAuthority(t, "ca")
	delta := pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 27}, Value: []byte{2, 1, 1}}
	partition := pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 28}, Value: []byte{0x30, 0}}
	list := func(by *certtest.Identity, number, second, serial int64, extensions ...pkix.Extension) string {
		at, issuer := time.Unix(1e9+second, 0), *by.Certificate
		issuer.KeyUsage = x509.KeyUsageCRLSign
		der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
			Number: big.NewInt(number), ThisUpdate: at, NextUpdate: at, ExtraExtensions: extensions,
			RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: big.NewInt(serial), RevocationTime: at}},
		}, &issuer, by.Key)
		if err != nil {
			t.Fatal(err)
		}
		return certtest.PEM("X509 CRL", der)
	}
	parse := func(text string) *Revocations {
		lists, err := parseRevocations([]byte(text), chainOf(ca))
		if err != nil {
			t.Fatal(err)
		}
		return lists
	}
	base := list(ca, 5, 5, 1)
	for name, tc := range map[string]struct {
		current, next, want string
		dropped             int
	}{
		"the same":                {base, base, "", 0},
		"higher number":           {base, list(ca, 6, 4, 2), "", 0},
		"later":                   {base, list(ca, 5, 6, 2), "", 0},
		"lower number":            {base, list(ca, 4, 6, 1), "older", 0},
		"earlier":                 {base, list(ca, 5, 4, 1), "older", 0},
		"from the same second":    {base, list(ca, 5, 5, 2), "older", 0},
		"older one beside it":     {base, list(ca, 4, 4, 2) + base, "", 0},
		"delta is merged":         {base + list(ca, 6, 6, 2, delta), list(ca, 7, 7, 2), "", 0},
		"delta is lost":           {base + list(ca, 6, 6, 2, delta), base, "older", 0},
		"only a delta":            {base, list(ca, 6, 6, 2, delta), "missing", 1},
		"only another partition":  {base, list(ca, 6, 6, 2, partition), "missing", 1},
		"only another key":        {base, list(unknown, 6, 6, 2), "missing", 1},
		"new key takes the entry": {base, list(unknown, 1, 6, 1), "", 0},
		"older and not verified":  {list(unknown, 2, 2, 1), list(unknown, 1, 1, 1), "older", 0},
		"retired authority":       {base + list(unknown, 9, 9, 2), base, "", 1},
	} {
		current, next := parse(tc.current), parse(tc.next)
		err := next.CheckReplaces(current)
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
		if dropped := next.Dropped(current); len(dropped) != tc.dropped {
			t.Errorf("%s: the lists of %q are dropped", name, dropped)
		}
	}
}

// A trust store often has only the root, and clients send the intermediate.
func TestCurrentListIsNeededUnlessItsRootIsRetired(t *testing.T) {
	root, retired := certtest.NewAuthority(t, "root"), certtest.NewAuthority(t, "retired")
	issuing := root.Issue(t, "issuing", func(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true })
	kept := root.Revoke(t)
	for ca, needed := range map[*certtest.Identity]bool{issuing: true, retired: false} {
		both := kept + ca.Revoke(t, ca.Issue(t, "lost"))
		current, err := parseRevocations([]byte(both), append(chainOf(root), retired.Certificate))
		if err != nil {
			t.Fatal(err)
		}
		next, err := parseRevocations([]byte(kept), chainOf(root))
		if err != nil {
			t.Fatal(err)
		}
		if err := next.CheckReplaces(current); (err != nil) != needed {
			t.Errorf("without the list of %s: got %v", ca.Certificate.Subject, err)
		}
	}
}
