package protection

import (
	"encoding/json"
	"log/slog"
	"maps"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

const (
	// storedBy07 is what release 0.7 has stored of threeListeners.
	storedBy07 = `{"authorizer":true,"deny":true,"listeners":{"PLAINTEXT":{},` +
		`"SASL_SSL":{"tls":true,"sasl":true},"SSL":{"tls":true,"certificates":true,"exception":true}}}`
	threeListeners = "listeners=PLAINTEXT://:1,SSL://:2,SASL_SSL://:3\nssl.client.auth=none\n"
	exception      = "listener.name.ssl.ssl.client.auth=required\n"
)

func TestStoredForm(t *testing.T) {
	// It begins as that of release 0.7, which ignores the other fields.
	want := strings.TrimSuffix(storedBy07, "}") + `,"values":{"PLAINTEXT/listeners":"every interface",` +
		`"SASL_SSL/listeners":"every interface","SASL_SSL/ssl.client.auth":"none",` +
		`"SSL/gregor.ssl.crl.location":"ca978112ca1b","SSL/listeners":"every interface",` +
		`"SSL/ssl.client.auth":"required","authorizer.class.name":"on"},` +
		`"lines":["4362cd10edf1","49ac3085fbe2","5f3ed58a8742","692130e5d63a","a631139faf7d"]}`
	s := Of(settings(t, acls+threeListeners+exception+crl+"a"))
	if got := string(s.Encode()); got != want || Path != "/gregor/protection" {
		t.Errorf("got %s in %s", got, Path)
	}
	if decoded, err := Decode([]byte(want)); err != nil || !decoded.equal(s) {
		t.Errorf("got %+v, %v", decoded, err)
	}
}

func TestStateOfRelease07(t *testing.T) {
	s, err := Decode([]byte(storedBy07))
	must(t, err)
	must(t, s.Check(settings(t, acls+threeListeners+exception)))
	for _, slip := range []string{threeListeners + exception, acls + threeListeners, acls} {
		refusal := s.Check(settings(t, slip))
		if refusal == nil {
			t.Fatalf("%q is not refused", slip)
		}
		must(t, s.Check(settings(t, follow(t, refusal, slip))))
	}
}

func TestValuesDoNotOutlastARunOfRelease07(t *testing.T) {
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	must(t, err)
	defer tree.Close()
	guard := NewGuard(vfs.OS(), slog.New(slog.DiscardHandler))
	before, after := settings(t, mutual+crl+"a"), settings(t, mutual)
	_, err = Change(t.Context(), tree, func(State) State { return Of(before) }) // as release 0.8 has stored it
	must(t, err)
	for range 2 {
		must(t, guard.Update(t.Context(), tree, before, 0, map[int32]Broker{0: {State: Of(before), Running: true}}))
	}
	admit := func(conf *config.Server, told State) error {
		return guard.Admit(t.Context(), tree, conf, 0, Earlier{Told: told})
	}
	must(t, admit(before, State{}))
	if admit(after, State{}) == nil || admit(after, Of(before)) == nil {
		t.Error("the lost line is not refused")
	}

	// A node of a cluster has told only its summary.
	must(t, admit(after, summaryOf(after)))
	if admit(settings(t, "listeners=SSL://:1"), summaryOf(after)) == nil {
		t.Error("the summary is not enforced")
	}

	// A single broker of 0.7 replaces the node unless it has the listeners that it would store itself.
	data, version, err := tree.Get(t.Context(), Path)
	must(t, err)
	var seen struct{ Listeners map[string]Listener }
	must(t, json.Unmarshal(data, &seen))
	if maps.Equal(seen.Listeners, summaryOf(after).Listeners) || version != 1 {
		t.Errorf("version %d of the node is %s", version, data)
	}
}

func TestStateTellsNothingOfSecretsInUse(t *testing.T) {
	const text = "listeners=SASL_SSL://:1\nsasl.enabled.mechanisms=PLAIN,OAUTHBEARER\n" + newUsers + "variable|" + users +
		keysURL + "https://user:hunter2@a/keys?token=hunter2\n" +
		"ssl.keystore.password=hunter2\ndelegation.token.secret.key=hunter2\n"
	first, second := stored(t, text), stored(t, strings.ReplaceAll(text, "hunter2", "other"))
	if !first.equal(second) {
		t.Errorf("the state depends on a secret:\n%s\n%s", first.Encode(), second.Encode())
	}
}

func TestStateCannotConfirmAnOverriddenSecret(t *testing.T) {
	const guesses = 1 << 17
	digests := map[string]bool{}
	for i := range guesses {
		digests[overriddenDigest(config.Line{Key: "sasl.jaas.config", Value: strconv.Itoa(i)})] = true
	}
	if len(digests) > guesses/2 {
		t.Errorf("%d secrets have %d digests", guesses, len(digests))
	}
}

func TestSecretThatOneNodeHasOverriddenServesTheOthers(t *testing.T) {
	ahead, behind := Of(settings(t, plain+users+newUsers)), Of(settings(t, plain+users))
	remembered := behind.next(map[int32]Broker{1: {ahead, true}, 2: {behind, true}})
	must(t, remembered.For(2).Check(settings(t, plain+users)))
	if remembered.For(1).Check(settings(t, plain+users)) == nil {
		t.Error("the node that has lost its new line starts")
	}
}
