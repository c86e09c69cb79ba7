package passwordencoder

import (
	"errors"
	"strings"
	"testing"
)

// The cipher text is from openssl enc. The length counts UTF-16 units, as Java does.
const sample = "encryptedPassword:0NX2gVQvIyEzfWbeZ/YxXA==,keyLength:128,cipherAlgorithm:AES/CBC/PKCS5Padding," +
	"initializationVector:ZmVkY2JhOTg3NjU0MzIxMA==,keyFactoryAlgorithm:PBKDF2WithHmacSHA512," +
	"salt:MDEyMzQ1Njc4OWFiY2RlZg==,iterations:4096,passwordLength:4"

func TestDecode(t *testing.T) {
	if got, err := Decode("sécret", sample); err != nil || got != "pä😀" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestRoundTrip(t *testing.T) {
	for _, cipher := range []string{cbc, gcm} {
		for _, password := range []string{"", "SECRET, sixteen.", "pä😀"} {
			text, err := Parameters{"PBKDF2WithHmacSHA256", cipher, 256, 1024}.Encode("a", password)
			if err != nil || !IsEncoded(text) || IsEncoded(password) || strings.Contains(text, "SECRET") {
				t.Fatalf("%s: encoded as %s, %v", cipher, text, err)
			}
			if got, err := Decode("a", text); err != nil || got != password {
				t.Errorf("%s: got %q, %v; want %q", cipher, got, err, password)
			}
			if _, err := Decode("b", text); !errors.Is(err, ErrWrongSecret) {
				t.Errorf("%s with another secret: %v", cipher, err)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(strings.Replace(sample, "4096", "1", 1))
	f.Fuzz(func(_ *testing.T, text string) {
		if len(fieldsOf(text)["iterations"]) < 4 { // more would only take time
			_, _ = Decode("a", text)
		}
	})
}
