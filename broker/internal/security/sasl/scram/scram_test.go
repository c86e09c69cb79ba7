package scram

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/protocol/scramsalt"
)

// The example of RFC 7677.
const (
	example = "salt=W22ZaJ0SNY7soEsUEjb6gQ==,stored_key=WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=," +
		"server_key=wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=,iterations=4096"
	nonce    = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	messages = "n=user,r=rOprNGfwEbeRWgbNEkqO,r=" + nonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,c=biws,r=" + nonce
)

func TestExampleOfTheRFC(t *testing.T) {
	stored, err := Decode(example)
	if err != nil {
		t.Fatal(err)
	}
	if derived, err := SHA256.Derive("pencil", stored.Salt, 4096); err != nil || derived.Encode() != example {
		t.Errorf("derived %s, %v", derived.Encode(), err)
	}
	proof, _ := base64.StdEncoding.DecodeString("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
	signature, ok := SHA256.Verify(stored, messages, proof)
	if got := base64.StdEncoding.EncodeToString(signature); !ok || got != "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=" {
		t.Errorf("signature %s, %v", got, ok)
	}
	for _, wrong := range [][]byte{nil, proof[1:], make([]byte, len(proof))} {
		if _, ok := SHA256.Verify(stored, messages, wrong); ok {
			t.Errorf("the proof %x is accepted", wrong)
		}
	}
}

func TestUnusableCredentialReplacesTheEarlierOne(t *testing.T) {
	for _, text := range []string{"[password=SECRET]", strings.Replace(example, "4096", "4095", 1)} {
		var users Users
		_ = users.Set("u", map[string]string{"SCRAM-SHA-256": example})
		err := users.Set("u", map[string]string{"SCRAM-SHA-256": text})
		if _, ok := users.Get("u", SHA256); ok || err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: found %v, error %v", text, ok, err)
		}
	}
}

func TestDecoyLooksLikeMostCredentials(t *testing.T) {
	var users Users
	key := []byte("key")
	first := users.Decoy(key, "a", SHA256)
	if !regexp.MustCompile(`^[0-9a-z]{20,26}$`).Match(first.Salt) || first.Iterations != MinIterations {
		t.Errorf("without users: %q, %d", first.Salt, first.Iterations)
	}
	if !bytes.Equal(first.Salt, users.Decoy(key, "a", SHA256).Salt) {
		t.Error("the salt changes")
	}
	for _, other := range []Credential{
		users.Decoy(key, "b", SHA256), users.Decoy(key, "a", SHA512), users.Decoy([]byte("other"), "a", SHA256),
	} {
		if bytes.Equal(first.Salt, other.Salt) {
			t.Error("the salt repeats")
		}
	}
	for i, iterations := range []string{"8192", "4096", "8192"} {
		_ = users.Set(fmt.Sprint(i), map[string]string{"SCRAM-SHA-256": strings.Replace(example, "4096", iterations, 1)})
	}
	if c := users.Decoy(key, "a", SHA256); len(c.Salt) != 16 || c.Iterations != 8192 {
		t.Errorf("with users: %q, %d", c.Salt, c.Iterations)
	}
}

func TestDecoyIsTextBesideTheSaltsOfAnOlderApply(t *testing.T) {
	var users Users
	stored, _ := SHA256.Derive("secret", []byte("ABCDEFGHIJKLMNOPQRSTUVW234"), MinIterations)
	if err := users.Set("applied", map[string]string{"SCRAM-SHA-256": stored.Encode()}); err != nil {
		t.Fatal(err)
	}
	if salt := users.Decoy([]byte("key"), "unknown", SHA256).Salt; !regexp.MustCompile(`^[A-Z2-7]{26}$`).Match(salt) {
		t.Errorf("got %q", salt)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(example)
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := Decode(text); err == nil {
			if again, err := Decode(c.Encode()); err != nil || again.Encode() != c.Encode() {
				t.Errorf("%q does not survive encoding: %v", text, err)
			}
		}
	})
}

func TestUnseenDeletionEndsALogin(t *testing.T) {
	var users Users
	users.SetKey([]byte("key"))
	set := func(password string, salt []byte) {
		c, err := SHA256.Derive(password, salt, MinIterations)
		if err == nil {
			err = users.Set("app", map[string]string{SHA256.String(): c.Encode()})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	set("by Kafka's tool", NewSalt())
	for _, password := range []string{"created again", "and again"} {
		_, login := users.Login("app", SHA256)
		set(password, scramsalt.For(users.Origin("app", SHA256), false))
		if login.Err() == nil {
			t.Errorf("a login has outlived the password %q", password)
		}
	}
}
