package integration_test

import (
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

const (
	neighbour               = 7
	interBrokerListenerKey  = "inter.broker.listener.name"
	controlPlaneListenerKey = "control.plane.listener.name"
)

// listening adds listeners to settings. Their names are separated by spaces.
func listening(names string, settings ...string) []string {
	const address = "://127.0.0.1:0"
	return append([]string{
		"listeners", strings.ReplaceAll(names, " ", address+",") + address,
		"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROL:PLAINTEXT",
	}, settings...)
}

func newMember(t testing.TB, session *brokertest.Session, names string, settings ...string) *brokertest.Broker {
	return brokertest.NewMember(t, session, broker.Config{}, t.TempDir(), listening(names, settings...)...)
}

// startNeighbour starts a broker that the test registers by itself.
func startNeighbour(t testing.TB, names string, settings ...string) *brokertest.Broker {
	settings = append(listening(names, settings...), "broker.id", strconv.Itoa(neighbour))
	return brokertest.StartControlled(t, broker.Config{}, t.TempDir(), settings...)
}

// zooKeeperOf returns a ZooKeeper with the cluster id of the neighbour.
func zooKeeperOf(there *brokertest.Broker) *brokertest.ZooKeeper {
	zk := brokertest.NewZooKeeper(there.T)
	op := meta.CreateOp(meta.ClusterIDPath, meta.EncodeClusterID(there.ClusterID()), meta.Persistent)
	brokertest.Must(there.T, meta.EnsureRoot(there.T.Context(), zk, op))
	return zk
}

func listenersOf(b *brokertest.Broker) *listeners.Set { return brokertest.Part[*listeners.Set](b) }

// register registers the neighbour, with PLAINTEXT on all listeners but one.
func register(t testing.TB, tree meta.Tree, endpoints []meta.Endpoint, sslListener string) {
	t.Helper()
	for i := range endpoints {
		if endpoints[i].Protocol = "PLAINTEXT"; endpoints[i].Listener == sslListener {
			endpoints[i].Protocol = "SSL"
		}
	}
	op := meta.CreateOp(meta.BrokerPath(neighbour), meta.BrokerNode{Endpoints: endpoints}.Encode(), meta.Ephemeral)
	if err := meta.EnsureRoot(t.Context(), tree, op); err != nil {
		t.Fatal(err)
	}
}

func TestBrokersDialInterBrokerListener(t *testing.T) {
	there := startNeighbour(t, "PLAINTEXT INTERNAL", interBrokerListenerKey, "INTERNAL")
	endpoints := listenersOf(there).Registered()
	endpoints[0].Port = 0 // cannot be dialed
	zk := zooKeeperOf(there)
	register(t, zk, endpoints, "")
	epoch, err := zk.Born(t.Context(), meta.BrokerPath(neighbour))
	brokertest.Must(t, err)
	brokertest.Part[*controlapi.Fence](there).SetBrokerEpoch(epoch)
	here := newMember(t, zk.Session(), "PLAINTEXT INTERNAL", interBrokerListenerKey, "INTERNAL").MustStart()
	peers := brokertest.Part[cluster.Client](here)
	if _, err := peers.Request(t.Context(), neighbour, kmsg.NewPtrMetadataRequest()); err != nil {
		t.Fatal(err)
	}
	here.Change(meta.CreateOp(meta.TopicPath("a"), []byte(`{"version":1,"partitions":{"0":[7]}}`), meta.Persistent))
	c := there.Dial()
	waittest.For(t, func() bool { return c.TopicMetadata("a") == "7:0:0" })
}

func TestClusterListenersAreChecked(t *testing.T) {
	internal := []string{interBrokerListenerKey, "internal"}
	for name, tc := range map[string]struct {
		ours, theirs, ssl string
		theirSettings     []string
		want              string // in the error
	}{
		"the same": {ours: "EXTERNAL INTERNAL", theirs: "INTERNAL EXTERNAL", theirSettings: internal},
		"without a client listener": {ours: "INTERNAL", theirs: "EXTERNAL INTERNAL", ssl: "EXTERNAL",
			theirSettings: internal},
		"none in common": {ours: "PLAINTEXT", theirs: "INTERNAL EXTERNAL",
			want: "set inter.broker.listener.name to"},
		"only the client listener": {ours: "PLAINTEXT", theirs: "PLAINTEXT INTERNAL", theirSettings: internal,
			want: "set inter.broker.listener.name=INTERNAL"},
		"theirs by protocol": {ours: "EXTERNAL", theirs: "EXTERNAL PLAINTEXT", want: "add PLAINTEXT://HOST:PORT"},
		"theirs by order":    {ours: "EXTERNAL", theirs: "INTERNAL EXTERNAL", want: "add INTERNAL://HOST:PORT"},
		"ours with TLS":      {ours: "INTERNAL", theirs: "INTERNAL", ssl: "INTERNAL", want: "uses SSL"},
		"theirs with TLS": {ours: "EXTERNAL INTERNAL", theirs: "INTERNAL EXTERNAL", ssl: "INTERNAL",
			want: "uses SSL"},
		"control plane": {ours: "INTERNAL", theirs: "INTERNAL CONTROL",
			theirSettings: []string{controlPlaneListenerKey, "CONTROL"}, want: "add CONTROL://HOST:PORT"},
	} {
		t.Run(name, func(t *testing.T) {
			there := startNeighbour(t, tc.theirs, tc.theirSettings...)
			zk := zooKeeperOf(there)
			register(t, zk, listenersOf(there).Registered(), tc.ssl)
			session, registered := zk.Session(), new(atomic.Bool)
			session.Intercept(func(c brokertest.Call) error {
				registered.CompareAndSwap(false, c.Writes(meta.BrokerPath(0)))
				return nil
			})
			err := newMember(t, session, tc.ours).Start(t.Context())
			if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
				t.Errorf("error is %v, want %q", err, tc.want)
			}
			if got := registered.Load(); got != (tc.want == "") {
				t.Errorf("registered: %v", got)
			}
		})
	}
}

func TestDeadBrokerDoesNotPreventJoining(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), listening("INTERNAL")...)
	register(t, b.Tree(),
		[]meta.Endpoint{{Listener: "EXTERNAL", Host: "127.0.0.1"}, {Listener: "INTERNAL", Host: "127.0.0.1"}}, "")
	synctest.Test(t, func(t *testing.T) {
		if err := listenersOf(b).CheckPeers(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestInterBrokerListenerCannotBeRemoved(t *testing.T) {
	b := newMember(t, brokertest.NewZooKeeper(t).Session(), "PLAINTEXT EXTERNAL").MustStart()
	c := b.Dial()
	for key, value := range map[string]string{"listeners": "EXTERNAL://127.0.0.1:0",
		"advertised.listeners": "EXTERNAL://a.example:1"} {
		got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set(key, value))
		if !strings.Contains(got, "PLAINTEXT cannot be removed") {
			t.Errorf("%s: %s", key, got)
		}
	}
	c.MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set("listeners", "PLAINTEXT://127.0.0.1:0"))
}
