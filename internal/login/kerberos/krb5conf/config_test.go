package krb5conf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const realms = "[realms]\r\n A = {\r\n\tkdc = one\r\n kdc = two\r\n }\r\n B =\r\n {\r\n kdc = three\r\n }*\r\n"

func TestLoad(t *testing.T) {
	dir, path := t.TempDir(), filepath.Join(t.TempDir(), "krb5.conf")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(filepath.Join(dir, "policy"), "[libdefaults]\ndefault_realm = A\npermitted_enctypes = DEFAULT, -aes128-cts rc4")
	write(filepath.Join(dir, "policy.bak"), "[libdefaults]\nclockskew = 1")
	for text, want := range map[string]string{
		"includedir " + dir + "\n[libdefaults]\ndefault_realm = B\nclockskew = 2m": "A 2m0s [18 20 19]",

		"\ufeff" + realms:                         "5m0s [18 17 20 19] [one two] [three]",
		"include " + path:                         "include itself",
		"[libdefaults]\nclockskew":                "line 2",
		"[libdefaults]\nclockskew = soon":         "number of seconds",
		"[libdefaults]\npermitted_enctypes = rc4": "no AES",
	} {
		write(path, text)
		c, err := Load("", func(name string) string {
			return map[string]string{"KAFKA_OPTS": "-Djava.security.krb5.conf=" + path, "KRB5_CONFIG": dir}[name]
		})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintln(c.DefaultRealm, c.ClockSkew, c.EncTypes, c.Values("realms", "A", "kdc"), c.Values("realms", "B", "kdc"))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(realms)
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "include") {
			t.Skip("it would read this machine's files")
		}
		p := profile{values: map[string][]string{}}
		if err := p.parse("file", text); err != nil && !strings.HasPrefix(err.Error(), "file, line ") {
			t.Errorf("%v does not name the place", err)
		}
	})
}
