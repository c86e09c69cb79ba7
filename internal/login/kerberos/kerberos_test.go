package kerberos

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	secret       = "SECRETSECRETSECR"
	keytabHeader = "\x05\x02"
	hole         = "\xff\xff\xff\xfd\x00\x00\x00"
	aes128, rc4  = 17, 23
)

// keytabEntry returns a key of kafka/host@R.
func keytabEntry(encType byte, version uint32) string {
	entry := []byte("\x00\x02\x00\x01R\x00\x05kafka\x00\x04host\x00\x00\x00\x01\x00\x00\x00\x00")
	entry = append(append(entry, byte(version), 0, encType, 0, byte(len(secret))), secret...)
	entry = binary.BigEndian.AppendUint32(entry, version)
	return string(binary.BigEndian.AppendUint32(nil, uint32(len(entry)))) + string(entry)
}

func TestKeytabWithHolesAndVersions(t *testing.T) {
	k, err := ParseKeytab([]byte(keytabHeader + hole + keytabEntry(aes128, 255) + hole + keytabEntry(aes128, 256) +
		keytabEntry(rc4, 257) + hole + "\x00\x00\x00\x00"))
	if err != nil {
		t.Fatal(err)
	}
	p := k.Principals()[0]
	if keys := k.Keys(p); len(keys) != 2 || keys[0].Version != 256 || k.String() != `"kafka/host@R"` {
		t.Errorf("got %v of %s", keys, k)
	}
}

func TestUnusableKeytabs(t *testing.T) {
	whole := keytabHeader + keytabEntry(aes128, 1)
	for content, want := range map[string]string{
		"":                                  "empty",
		keytabHeader + hole:                 "empty",
		"BQIAAAA=":                          "base64",
		secret:                              "not a keytab",
		whole[:len(whole)-1]:                "damaged",
		keytabHeader + keytabEntry(rc4, 1):  "no AES key",
		strings.Replace(whole, "R", "S", 1): `only of "kafka/host@S"`,
	} {
		k, err := ParseKeytab([]byte(content))
		if err == nil {
			err = k.Require(Principal{[]string{"kafka", "host"}, "R"})
		}
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, secret) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func FuzzKeytab(f *testing.F) {
	f.Add([]byte(keytabHeader + hole + keytabEntry(aes128, 1)))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if k, err := ParseKeytab(raw); strings.Contains(fmt.Sprint(err), secret) || err == nil && len(k.Principals()) == 0 {
			t.Errorf("got %v and %v", k, err)
		}
	})
}

func FuzzPrincipal(f *testing.F) {
	for _, text := range []string{"a", "a/b@R", `a\@b\/c@R/S`, "a@", "a@b@c", `a\`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := ParsePrincipal(text, "HOME"); err == nil {
			if again, err := ParsePrincipal(p.String(), ""); !again.Equal(p) {
				t.Errorf("%#v becomes %#v (%v)", p, again, err)
			}
		}
	})
}

func FuzzUnwrap(f *testing.F) {
	key := types.EncryptionKey{KeyType: aes128, KeyValue: []byte(secret)}
	token, _ := Wrap(key, FromInitiator, 1, []byte("text"))
	rotated := slices.Concat(token[:7], []byte{12}, token[8:16], token[20:], token[16:20])
	for _, valid := range [][]byte{token, rotated} {
		if _, err := Unwrap(key, FromInitiator, valid); err != nil {
			f.Error(err)
		}
		f.Add(valid)
	}
	f.Fuzz(func(t *testing.T, token []byte) {
		if payload, err := Unwrap(key, FromInitiator, token); err == nil && string(payload) != "text" {
			t.Errorf("%q passes as signed", payload)
		}
	})
}

func TestLoginOptions(t *testing.T) {
	for _, options := range []map[string]string{
		{"useKeyTab": "TRUE", "keyTab": "FILE:/k", "isInitiator": "false", "debug": "true"},
		{"useKeytab": "file:///k", "credsType": "acceptor"},
	} {
		if got, err := ParseLogin(options); got != (Login{UseKeytab: true, Keytab: "/k", AcceptOnly: true}) {
			t.Errorf("%v: got %+v and %v", options, got, err)
		}
	}
}
