package broker

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
	"gregor/broker/meta"
)

// startListening starts a broker with the listeners whose names are given, separated by spaces.
func startListening(t *testing.T, id, names string, settings ...string) *testBroker {
	const address = "://127.0.0.1:0"
	return startShared(t, Config{}, t.TempDir(), append([]string{
		"broker.id", id,
		"listeners", strings.ReplaceAll(names, " ", address+",") + address,
		"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROL:PLAINTEXT",
	}, settings...)...)
}

func (b *testBroker) registerNeighbour(endpoints []meta.Endpoint, sslListener string) {
	for i := range endpoints {
		if endpoints[i].Protocol = "PLAINTEXT"; endpoints[i].Listener == sslListener {
			endpoints[i].Protocol = "SSL"
		}
	}
	b.change(meta.CreateOp(meta.BrokerPath(neighbour), meta.BrokerNode{Endpoints: endpoints}.Encode(), meta.Ephemeral))
}

func TestBrokersDialInterBrokerListener(t *testing.T) {
	here := startListening(t, "0", "PLAINTEXT INTERNAL", interBrokerListenerKey, "INTERNAL")
	there := startListening(t, "7", "PLAINTEXT INTERNAL", interBrokerListenerKey, "INTERNAL")
	endpoints := there.registered()
	endpoints[0].Port = 0 // cannot be dialed
	here.registerNeighbour(endpoints, "")
	s := here.steers(here.tree)
	if _, err := here.peers.Request(t.Context(), neighbour, kmsg.NewPtrMetadataRequest()); err != nil {
		t.Fatal(err)
	}
	here.change(madeByTool("a", `"0":[7]`))
	s.until(t, "the other broker leads", there.has("a", "7:0:0"))
}

func TestClusterListenersAreChecked(t *testing.T) {
	internal := []string{interBrokerListenerKey, "internal"}
	for name, tc := range map[string]struct {
		ours, theirs, ssl string
		theirSettings     []string
		want              string // in the error
	}{
		"the same":                  {ours: "EXTERNAL INTERNAL", theirs: "INTERNAL EXTERNAL", theirSettings: internal},
		"without a client listener": {ours: "INTERNAL", theirs: "EXTERNAL INTERNAL", ssl: "EXTERNAL", theirSettings: internal},
		"none in common":            {ours: "PLAINTEXT", theirs: "INTERNAL EXTERNAL", want: "set inter.broker.listener.name to"},
		"only the client listener": {ours: "PLAINTEXT", theirs: "PLAINTEXT INTERNAL", theirSettings: internal,
			want: "set inter.broker.listener.name=INTERNAL"},
		"theirs by protocol": {ours: "EXTERNAL", theirs: "EXTERNAL PLAINTEXT", want: "add PLAINTEXT://HOST:PORT"},
		"theirs by order":    {ours: "EXTERNAL", theirs: "INTERNAL EXTERNAL", want: "add INTERNAL://HOST:PORT"},
		"ours with TLS":      {ours: "INTERNAL", theirs: "INTERNAL", ssl: "INTERNAL", want: "uses SSL"},
		"theirs with TLS":    {ours: "EXTERNAL INTERNAL", theirs: "INTERNAL EXTERNAL", ssl: "INTERNAL", want: "uses SSL"},
		"control plane": {ours: "INTERNAL", theirs: "INTERNAL CONTROL",
			theirSettings: []string{controlPlaneListenerKey, "CONTROL"}, want: "add CONTROL://HOST:PORT"},
	} {
		t.Run(name, func(t *testing.T) {
			b := startListening(t, "0", tc.ours)
			b.registerNeighbour(startListening(t, "7", tc.theirs, tc.theirSettings...).registered(), tc.ssl)
			b.change(meta.DeleteOp(meta.BrokerPath(0), meta.AnyVersion))
			s := newSteward(b.Broker, localShared{b.tree})
			defer s.close()
			err := s.begin(t.Context())
			if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
				t.Errorf("error is %v, want %q", err, tc.want)
			}
			if got := b.exists(meta.BrokerPath(0)); got != (tc.want == "") {
				t.Errorf("registered: %v", got)
			}
		})
	}
}

func TestDeadBrokerDoesNotPreventJoining(t *testing.T) {
	b := startListening(t, "0", "INTERNAL")
	b.registerNeighbour([]meta.Endpoint{{Listener: "EXTERNAL", Host: "127.0.0.1"}, {Listener: "INTERNAL", Host: "127.0.0.1"}}, "")
	synctest.Test(t, func(t *testing.T) {
		if err := b.checkClusterListeners(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestInterBrokerListenerCannotBeRemoved(t *testing.T) {
	b := startListening(t, "0", "PLAINTEXT EXTERNAL")
	b.steers(b.tree)
	c := b.dial()
	for key, value := range map[string]string{"listeners": "EXTERNAL://127.0.0.1:0", "advertised.listeners": "EXTERNAL://a.example:1"} {
		if got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set(key, value)); !strings.Contains(got, "PLAINTEXT cannot be removed") {
			t.Errorf("%s: %s", key, got)
		}
	}
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("listeners", "PLAINTEXT://127.0.0.1:0")); got != kafkatest.Altered {
		t.Error(got)
	}
}
