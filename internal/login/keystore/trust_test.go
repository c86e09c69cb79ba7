package keystore

import (
	"crypto/x509"
	"encoding/asn1"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"gregor/internal/testkit/certtest"
)

var record = flag.Bool("record", false, "rewrite testdata with what Java and OpenSSL give")

const javaAnswers = "testdata/java-trust.txt"

// trustedBy returns the sorted subjects that a store trusts, with its warning or its error.
func trustedBy(data []byte, password string) (subjects, message string) {
	store, err := Parse(data, password)
	if err != nil {
		return "", err.Error()
	}
	roots, warning, err := store.Trust(Clients)
	if err != nil {
		return "", err.Error()
	}
	var names []string
	for _, c := range store.certificates {
		with := roots.Clone()
		if with.AddCert(c); with.Equal(roots) {
			names = append(names, c.Subject.String())
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), " "), warning
}

// Neither the issuer of the broker's certificate nor the rest of its bundle may sign the certificates of clients.
func TestKeyStoreAsTrustStore(t *testing.T) {
	ca, other := certtest.NewAuthority(t, "ca"), certtest.NewAuthority(t, "other").Certificate
	id := ca.Issue(t, "broker")
	export := func(more ...*x509.Certificate) []byte {
		data, err := pkcs12.Modern.Encode(id.Key, id.Certificate, more, storePassword)
		check(t, err)
		return data
	}
	javaStore := func(alias string) []byte {
		key, err := x509.MarshalPKCS8PrivateKey(id.Key)
		check(t, err)
		store, issuer := jks.New(jks.WithCaseExactAliases()), jks.Certificate{Type: "X.509", Content: ca.Certificate.Raw}
		check(t, store.SetPrivateKeyEntry("broker", jks.PrivateKeyEntry{
			PrivateKey: key, CertificateChain: []jks.Certificate{{Type: "X.509", Content: id.Certificate.Raw}, issuer},
		}, []byte(keyPassword)))
		if alias != "" {
			check(t, store.SetTrustedCertificateEntry(alias, jks.TrustedCertificateEntry{Certificate: issuer}))
		}
		var file strings.Builder
		check(t, store.Store(&file, jksPassword(storePassword)))
		return []byte(file.String())
	}
	for _, c := range []struct {
		name           string
		data           []byte
		trusted, named string
	}{
		{"PKCS12 with the issuer", export(ca.Certificate), "CN=broker", ""},
		{"PKCS12 with a bundle", export(ca.Certificate, other), "CN=broker", `certificates "CN=other", but`},
		{"PKCS12 with the issuer twice", export(ca.Certificate, ca.Certificate), "CN=broker", `certificates "CN=ca", but`},
		{"JKS with the issuer", javaStore(""), "CN=broker", ""},
		{"JKS with a trusted entry", javaStore("ca"), "CN=broker CN=ca", ""},
		{"JKS with an alias that Java cannot find", javaStore("CA"), "CN=broker", `certificates "CN=ca", but`},
		{"PEM", []byte(id.KeyStore() + ca.CertificatePEM), "CN=broker CN=ca", ""},
		{"PKCS12 without marks", assemble(t, "cert", other), "", `trusts nothing, in Java either: it has the certificates "CN=other"`},
		{"PKCS12 with PEM behind it", append(assemble(t, "cert,trusted", other), ca.CertificatePEM...), "CN=other", ""},
	} {
		trusted, message := trustedBy(c.data, storePassword)
		if trusted != c.trusted {
			t.Errorf("%s trusts %q, want %q", c.name, trusted, c.trusted)
		}
		if !strings.Contains(message, c.named) || strings.Contains(message, "keytool -importcert") != (c.named != "") {
			t.Errorf("%s: got the message %q, want one with %q", c.name, message, c.named)
		}
	}
}

// TestTrustIsJavas compares random arrangements of keys, certificates and attributes with Java's recorded answers.
func TestTrustIsJavas(t *testing.T) {
	var certificates []*x509.Certificate
	for i := range maxBags {
		certificates = append(certificates, certtest.NewAuthority(t, strconv.Itoa(i)).Certificate)
	}
	if *record {
		recordJava(t, certificates)
	}
	recorded, err := os.ReadFile(javaAnswers)
	check(t, err)
	for line := range strings.Lines(string(recorded)) {
		layout, want, _ := strings.Cut(line, "=>")
		if got, message := trustedBy(assemble(t, layout, certificates...), storePassword); got != strings.TrimSpace(want) {
			t.Errorf("%s trusts %q (%s), and in Java %s", layout, got, message, want)
		}
	}
}

const maxBags = 6

func recordJava(t *testing.T, certificates []*x509.Certificate) {
	random, dir := rand.New(rand.NewPCG(1, 1)), t.TempDir()
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	var layouts []string
	var list strings.Builder
	for i := range 400 {
		var layout string
		for range 2 + random.IntN(maxBags-1) {
			layout += pick("cert", "cert", "cert", "cert", "cert,trusted", "key", "key", "key", pick("secret", "plainkey")) +
				pick("", "", "", ",name=a", ",name=A", ",name=b", ",name=1") + pick("", "", ",id=x", ",id=x", ",id=y") +
				pick(" ", " ", " | ")
		}
		path := filepath.Join(dir, strconv.Itoa(i))
		check(t, os.WriteFile(path, assemble(t, layout, certificates...), 0o600))
		fmt.Fprintf(&list, "%s\tsecret\n", path)
		layouts = append(layouts, strings.TrimRight(layout, " |"))
	}
	check(t, os.WriteFile(filepath.Join(dir, "list"), []byte(list.String()), 0o600))
	answers, err := exec.Command("java", "../../../compat/java/Trusted.java", filepath.Join(dir, "list")).Output()
	check(t, err)
	var text strings.Builder
	for i, answer := range slices.Collect(strings.Lines(string(answers))) {
		fmt.Fprintln(&text, strings.TrimSpace(layouts[i]+" => "+answer))
	}
	check(t, os.WriteFile(javaAnswers, []byte(text.String()), 0o644))
}

// assemble writes a PKCS #12 file without encryption or MAC. A layout such as "cert,trusted key,name=a | cert,id=x"
// lists the bags with their attributes, and "|" starts another SafeContents. The nth bag has the nth certificate.
func assemble(t testing.TB, layout string, certificates ...*x509.Certificate) []byte {
	encode := func(value any) []byte {
		der, err := asn1.Marshal(value)
		check(t, err)
		return der
	}
	constructed := func(class, tag int, parts ...[]byte) []byte {
		return encode(asn1.RawValue{Class: class, Tag: tag, IsCompound: true, Bytes: slices.Concat(parts...)})
	}
	sequence := func(parts ...[]byte) []byte { return constructed(0, asn1.TagSequence, parts...) }
	set := func(parts ...[]byte) []byte { return constructed(0, asn1.TagSet, parts...) }
	oid := func(text string) []byte {
		parsed, err := x509.ParseOID(text)
		check(t, err)
		der, _ := parsed.MarshalBinary()
		return encode(asn1.RawValue{Tag: asn1.TagOID, Bytes: der})
	}
	typed := func(kind string, value []byte, more ...[]byte) []byte {
		return sequence(oid(kind), constructed(asn1.ClassContextSpecific, 0, value), slices.Concat(more...))
	}
	// Keys are not decrypted for trust, so their content does not matter.
	key := sequence(sequence(oid(oidSHA1AndTripleDES), encode(stretching{[]byte("the salt"), 1})), encode(make([]byte, 64)))
	var contents [][]byte
	var n int
	for content := range strings.SplitSeq(layout, "|") {
		var bags [][]byte
		for _, item := range strings.Fields(content) {
			words := strings.Split(item, ",")
			var attributes []byte
			for _, word := range words[1:] {
				name, value, _ := strings.Cut(word, "=")
				attributes = append(attributes, map[string][]byte{
					"trusted": sequence(oid(oidTrustedKeyUsage), set(oid("2.5.29.37.0"))),
					"id":      sequence(oid(oidLocalKeyID), set(encode([]byte(value)))),
					"name": sequence(oid(oidFriendlyName),
						set(encode(asn1.RawValue{Tag: asn1.TagBMPString, Bytes: []byte("\x00" + value)}))),
				}[name]...)
			}
			if attributes != nil {
				attributes = set(attributes)
			}
			bags = append(bags, map[string][]byte{
				"cert":     typed(oidCertBag, typed("1.2.840.113549.1.9.22.1", encode(certificates[n].Raw)), attributes),
				"key":      typed(oidShroudedKeyBag, key, attributes),
				"plainkey": typed(oidKeyBag, key, attributes),
				"secret":   typed(oidSecretBag, typed(oidShroudedKeyBag, encode(key)), attributes),
			}[words[0]])
			n++
		}
		contents = append(contents, typed(oidData, encode(sequence(bags...))))
	}
	return sequence(encode(3), typed(oidData, encode(sequence(contents...))))
}
