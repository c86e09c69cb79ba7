package security

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// knownCredential has a fixed salt, so that the test knows the keys that the broker stores.
func knownCredential(t *testing.T) kadm.UpsertSCRAM {
	t.Helper()
	salt := []byte("a salt that the test knows")
	salted, err := pbkdf2.Key(sha256.New, scramPassword, salt, 4096, sha256.Size)
	must(t, err)
	return kadm.UpsertSCRAM{User: owner(scram256), Mechanism: kadm.ScramSha256, Salt: salt, SaltedPassword: salted}
}

// secrets returns every secret that the broker has seen or derived, by name.
func (f *fixture) secrets(t *testing.T) map[string][]byte {
	salted := knownCredential(t).SaltedPassword
	derive := func(label string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(label))
		return mac.Sum(nil)
	}
	storedKey := sha256.Sum256(derive("Client Key"))
	secrets := map[string][]byte{
		"the salted password": salted, "SCRAM's stored key": storedKey[:], "SCRAM's server key": derive("Server Key"),
		"the delegation token's HMAC": f.token.HMAC,
	}
	for _, password := range []string{
		storePassword, keyPassword, trustPassword, adminPassword, wrongPassword, plainPassword, scramPassword,
		clientSecret, dynamicPassword, tokenKey, encoderSecret,
	} {
		secrets[password] = []byte(password)
	}
	for secret, token := range f.provider.tokens {
		secrets["the signature of the token for "+secret] = []byte(token[len(token)-40:])
	}
	// Both pieces lie within one line of the PEM text.
	for name, from := range map[string]int{"broker.key": 48, "encrypted.key": 144} {
		block, _ := pem.Decode([]byte(f.ca.read(name)))
		secrets["a part of "+name] = block.Bytes[from : from+18]
	}
	return secrets
}

// spellings returns how a secret may look in text: as it is, in hex, as Go prints bytes, and in base64 at each of the
// three alignments that it can have within a longer value.
func spellings(secret []byte) []string {
	forms := []string{string(secret), hex.EncodeToString(secret), strings.Trim(fmt.Sprint(secret), "[]")}
	for skip := range 3 {
		whole := secret[skip : skip+(len(secret)-skip)/3*3]
		forms = append(forms, base64.StdEncoding.EncodeToString(whole), base64.URLEncoding.EncodeToString(whole))
	}
	return forms
}

func reveals(text string, secret []byte) (excerpt string, found bool) {
	for _, form := range spellings(secret) {
		if i := strings.Index(text, form); i >= 0 {
			return text[max(0, i-200) : i+len(form)], true
		}
	}
	return "", false
}

func TestSearchFindsEncodedSecrets(t *testing.T) {
	for padding := range 3 {
		message := append(bytes.Repeat([]byte{0}, padding), plainPassword+"!"...)
		for _, text := range []string{base64.StdEncoding.EncodeToString(message), fmt.Sprintf("%x %[1]v", message)} {
			if _, found := reveals(text, []byte(plainPassword)); !found {
				t.Errorf("the password was not found in %s", text)
			}
		}
	}
}

// searchForSecrets stops the broker.
func (f *fixture) searchForSecrets(t *testing.T) {
	key, line, _ := strings.Cut(plainUsers("late", dynamicPassword), "=")
	setBrokerConfig(t, f.admin, 1, "listener.name.open."+key, line)
	allowPrefix(t, f.admin, "late")
	createTopics(t, f.admin, "late")
	f.logins[plaintext].as(plain, "late", dynamicPassword).expect(t, "late", nil)
	// Mistakes of a user must not be echoed either.
	broken := strings.TrimSuffix(line, `";`)
	refused, err := f.admin.AlterBrokerConfigs(bounded(t), []kadm.AlterConfig{{Name: "listener.name.open." + key, Value: &broken}}, 1)
	if err != nil || refused[0].Err == nil {
		t.Fatalf("a JAAS line without its end got %v, %v", refused, err)
	}

	configs, metrics := f.describeConfigs(t), f.scrape(t)
	f.broker.Stop(t)
	for _, place := range []struct{ name, text, proof string }{
		{"the error for a broken JAAS line", refused[0].ErrMessage, key},
		{"DescribeConfigs", configs, "listener.name.open." + key},
		{"the metrics", metrics, "gregor_authentication_failures_total"},
		{"the log", f.broker.Log(), "level=DEBUG"},
		{"gregor data meta", f.dumpMetadata(t, "/config/users", "/config/brokers", "/delegation_token", "/gregor"), f.token.TokenID},
	} {
		if !strings.Contains(place.text, place.proof) {
			t.Errorf("%s lacks %q, so the search proves nothing", place.name, place.proof)
		}
		for name, secret := range f.secrets(t) {
			if excerpt, found := reveals(place.text, secret); found {
				t.Errorf("%s reveals %s: %q", place.name, name, excerpt)
			}
		}
	}
}

// describeConfigs returns the bytes of the response about the broker, with synonyms.
func (f *fixture) describeConfigs(t *testing.T) string {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms, req.IncludeDocumentation = true, true
	for _, name := range []string{"1", ""} {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name})
	}
	resp, err := req.RequestWith(bounded(t), f.logins[plain].as(plain, "admin", adminPassword).client(t))
	must(t, err)
	return string(resp.AppendTo(nil))
}

// dumpMetadata returns what gregor data meta prints about these nodes and all below them.
func (f *fixture) dumpMetadata(t *testing.T, nodes ...string) string {
	meta := func(command, node string) string {
		return output(t, f.files.command(t.Context(), fmt.Sprintf("meta %s %s --config server.properties", command, node)))
	}
	var text strings.Builder
	for _, node := range nodes {
		fmt.Fprintln(&text, node, meta("get", node))
		for child := range strings.FieldsSeq(meta("ls", node)) {
			text.WriteString(f.dumpMetadata(t, path.Join(node, child)))
		}
	}
	return text.String()
}
