package tlsconfig

import (
	"crypto/x509"
	"encoding/asn1"
	"strings"
	"testing"
)

func text(tag int, value string, oid ...int) attribute {
	return attribute{oid, asn1.RawValue{Tag: tag, Bytes: []byte(value)}}
}

func commonName(value string) attribute { return text(asn1.TagUTF8String, value, 2, 5, 4, 3) }

func subjects() map[string][]attributeSET {
	const printable, ia5 = asn1.TagPrintableString, asn1.TagIA5String
	return map[string][]attributeSET{
		"": {},
		"CN=a,OU=b,O=c,STREET=d,L=e,ST=f,C=FR": {
			{text(printable, "FR", 2, 5, 4, 6)}, {text(printable, "f", 2, 5, 4, 8)}, {text(printable, "e", 2, 5, 4, 7)},
			{text(printable, "d", 2, 5, 4, 9)}, {text(printable, "c", 2, 5, 4, 10)}, {text(printable, "b", 2, 5, 4, 11)},
			{commonName("a")},
		},
		"UID=u,DC=org": {
			{text(ia5, "org", 0, 9, 2342, 19200300, 100, 1, 25)}, {text(printable, "u", 0, 9, 2342, 19200300, 100, 1, 1)},
		},
		"1.2.840.113549.1.9.1=#1603614062,2.5.4.5=#130137": {
			{text(printable, "7", 2, 5, 4, 5)}, {text(ia5, "a@b", 1, 2, 840, 113549, 1, 9, 1)},
		},
		"CN=second,CN=first":          {{commonName("first")}, {commonName("second")}},
		"CN=a+OU=b":                   {{commonName("a"), text(printable, "b", 2, 5, 4, 11)}},
		`CN=a\,OU\=b\+\<\>\#\;\"\\/'`: {{commonName(`a,OU=b+<>#;"\/'`)}},
		`CN=\ \ a  b\ `:               {{commonName("  a  b ")}},
		`CN=admin\00x`:                {{commonName("admin\x00x")}},
		"CN=Müller 日本":                {{commonName("Müller 日本")}},
		"CN=#120131":                  {{text(asn1.TagNumericString, "1", 2, 5, 4, 3)}},
		"CN=é":                        {{text(asn1.TagT61String, "\xe9", 2, 5, 4, 3)}},
		"CN=ü":                        {{text(asn1.TagBMPString, "\x00\xfc", 2, 5, 4, 3)}},
	}
}

func encode(t testing.TB, name []attributeSET) []byte {
	der, err := asn1.Marshal(name)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func TestSubject(t *testing.T) {
	for want, name := range subjects() {
		if got, err := subjectName(&x509.Certificate{RawSubject: encode(t, name)}); got != want || err != nil {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

func TestRules(t *testing.T) {
	const subject = "CN=Ann/1,OU=Users,O=Acme"
	for rules, want := range map[string]string{
		"DEFAULT":                         subject,
		` , RULE:^CN=(.*?),.*$/$1/ , `:    "Ann/1",
		`RULE:CN=Ann/x/, DEFAULT`:         subject, // a pattern must match all of it
		`RULE:CN=(.*),OU=(.*),.*/$2@$1/L`: "users@ann/1",
		`RULE:CN=([^,]+)(,.*|$)/$1/U`:     "ANN/1",
		`RULE:CN=Ann\/(1).*/a\/$1x$12/`:   "a/1x12",
		`RULE:CN=(A).*/$2\$1/`:            "$2$1",
		`RULE:CN=(?<who>\w+).*/${who}/`:   "Ann",
		`RULE:.*/x/,RULE:.*/y/`:           "x",
	} {
		parsed, err := parsePrincipalRules(rules)
		if err != nil {
			t.Errorf("%s: %v", rules, err)
			continue
		}
		if got, _, err := parsed.Apply(subject); got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", rules, got, err, want)
		}
	}
}

func TestSubjectWithoutRuleIsRefused(t *testing.T) {
	rules, _ := parsePrincipalRules("RULE:CN=(.*),OU=Users/$1/")
	if name, _, err := rules.Apply("CN=a"); err == nil {
		t.Errorf("got %q", name)
	}
}

func TestInvalidRules(t *testing.T) {
	for rules, want := range map[string]string{
		"":                      "use DEFAULT",
		"default":               "rule 1: expected",
		"DEFAULT/L":             "rule 1: expected",
		"DEFAULT,RULE:a/b":      "rule 2: expected",
		"RULE:a/b/LU":           "expected",
		"RULE:a/b/L/":           "expected",
		`RULE:a/b\`:             "expected",
		"RULE:(?!x).*/b/":       "RE2",
		`RULE:(a)\1/b/`:         "RE2",
		"RULE:a*+/b/":           "RE2",
		"RULE:[a-z&&[^x]]+/b/":  "combines character classes",
		"RULE:a/$x/":            "names no group",
		"RULE:(?<a>.)/${else}/": "names no group",
	} {
		if _, err := parsePrincipalRules(rules); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", rules, err, want)
		}
	}
}

func FuzzRules(f *testing.F) {
	f.Add(`RULE:^CN=(?<a>[^,]*),\/$/$1${a}\$/L, DEFAULT`, "CN=a,/")
	f.Fuzz(func(t *testing.T, text, subject string) {
		rules, err := parsePrincipalRules(text)
		if err != nil {
			return
		}
		name, rule, err := rules.Apply(subject)
		if err != nil {
			return
		}
		alone, _ := parsePrincipalRules(rule)
		if again, _, err := alone.Apply(subject); again != name || err != nil {
			t.Errorf("rule %q gave %q in the list, and %q, %v alone", rule, name, again, err)
		}
	})
}

func FuzzSubject(f *testing.F) {
	for _, name := range subjects() {
		f.Add(encode(f, name))
	}
	f.Fuzz(func(t *testing.T, der []byte) {
		if name, _ := subjectName(&x509.Certificate{RawSubject: der}); strings.Contains(name, "\x00") {
			t.Errorf("%q has a NUL", name)
		}
	})
}
