package link

import (
	"fmt"
	"strings"
	"testing"

	"gregor/broker/internal/core/peers"
	"gregor/internal/login/clientauth"
	"gregor/internal/meta"
	"gregor/internal/protocol/mirrorapi"
)

func FuzzParseTopic(f *testing.F) {
	f.Add("old/stopping/AAAAAAAAAAAAAAAAAAAAAQ/7/1")
	f.Add("old/promoted/AAAAAAAAAAAAAAAAAAAAAQ/7/1/later")
	f.Add("/")
	f.Fuzz(func(t *testing.T, value string) {
		state, isMirror := ParseTopic(value)
		again, _ := ParseTopic(state.String())
		if isMirror != (value != "") || state.State == mirrorapi.Promoted || isMirror && again != state {
			t.Errorf("%q is read as %+v, and then as %+v", value, state, again)
		}
	})
}

func TestASourceThatQuotesTheLoginDoesNotRevealIt(t *testing.T) {
	const password = `hunter"2`
	source, err := NewSource(Link{}, mirrorapi.Source{
		Servers: []string{"localhost:1"}, Protocol: "SASL_PLAINTEXT", Mechanism: clientauth.Plain, User: "copy", Password: password,
	}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	cause := fmt.Errorf("the broker says %q", "no; bad "+password)
	got := source.explain(meta.Endpoint{}, &peers.AuthenticationError{Cause: cause, Fix: "advice for brokers"}).Error()
	if strings.Contains(got, "hunter") || strings.Contains(got, "brokers") || !strings.Contains(got, "bad [hidden]") {
		t.Error(got)
	}
}

func TestTheStoredLinkIsPinned(t *testing.T) {
	l := Link{
		ClusterID: "c", Source: "s", Servers: []string{"h:1"}, Protocol: "SASL_SSL", Mechanism: "PLAIN",
		Topics: "t", Exclude: "x", Groups: "g", ACLs: true, Rate: 5, Paused: true, Stopped: true,
		Revision: CurrentRevision, Credentials: true, ExcludeSettings: "e", IncludeSettings: "i",
	}
	const want = `{"version":1,"value":{"cluster_id":"c","source":"s","servers":["h:1"],"protocol":"SASL_SSL",` +
		`"mechanism":"PLAIN","topics":"t","exclude":"x","groups":"g","acls":true,"rate":5,"paused":true,"stopped":true,` +
		`"revision":1,"credentials":true,"exclude_settings":"e","include_settings":"i"}}`
	if got := string(Encode(l)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
