package krb5conf

import (
	"fmt"
	"testing"
)

func TestKDCsAndRealms(t *testing.T) {
	c := &Config{profile: profile{values: map[string][]string{}}, DefaultRealm: "J", javaKDCs: splitJavaKDCs("a:89:b")}
	if err := c.parse("test", "[realms]\nA = {\nkdc = a, tcp/b:89 # old\nkdc = [::1]\nkdc = https://proxy.test/\n}\n"+
		"[domain_realm]\n.a.test = A\nh.a.test = H\nb.test = B\n"); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(c.KDCs("A"), c.KDCs("J"), c.KDCs("B"), c.KDCsInDNS()); got != "[a:88 b:89 [::1]:88] [a:89 b:88] [] false" {
		t.Errorf("got %s", got)
	}
	for host, want := range map[string]string{"x.y.a.test": "A", "h.a.test": "H", "a.test": "", "x.b.test": "B", "ab.test": ""} {
		if got := c.RealmOf(host); got != want {
			t.Errorf("%s is in %q, want %q", host, got, want)
		}
	}
}

func TestPathsAsJavaReadsThem(t *testing.T) {
	c := &Config{profile: profile{values: map[string][]string{}}}
	if err := c.parse("test", "[capaths]\nA =\n{ B = .\nC = 'B'\nE = C D\nX = Y\nY = X\n}\n"); err != nil {
		t.Fatal(err)
	}
	for to, want := range map[string]string{"A": "[A]", "B": "[B]", "E": "[B C D E]", "X": "[Y X]"} {
		if got := fmt.Sprint(c.Path("A", to)); got != want {
			t.Errorf("the path to %s is %s, want %s", to, got, want)
		}
	}
}
