package integration_test

import (
	"encoding/json"
	"errors"
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

func TestOnlyTheNextVersionIsSaved(t *testing.T) {
	t.Parallel()
	n := newNode(t).start()
	n.create("plain", 1)
	store, key := brokertest.Part[delivery.Store](n.Broker), deliverystate.KeyOf(n.Partition("plain", 0))
	for _, c := range []struct {
		version int64
		state   string
		want    error
	}{
		{1, "1", nil}, {1, "1", nil},
		{1, "2", deliverystate.ErrConflict}, {3, "2", deliverystate.ErrConflict},
		{2, "2", nil},
	} {
		err := store.Save(t.Context(), key, deliverystate.Value{Version: c.version, State: json.RawMessage(c.state)})
		if !errors.Is(err, c.want) {
			t.Errorf("saving %s as version %d: %v, want %v", c.state, c.version, err, c.want)
		}
	}
	n.DeleteTopic("plain")
	err := store.Save(t.Context(), key, deliverystate.Value{Version: 3})
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("saving for a deleted topic: %v", err)
	}
}

func TestLoadRemovesTheProgressOfAnEarlierTopicOfTheSameName(t *testing.T) {
	t.Parallel()
	n := startTopics(t)
	n.send("a")
	n.want(0, "a")
	var b batch.Builder
	b.Reset(batch.Options{})
	b.Append(0, []byte(`{"topic":"later","topic_id":"earlier","partition":0}`), []byte(`{"version":1}`))
	built, err := b.Finish(nil)
	brokertest.Must(t, err)
	header, err := batch.ReadHeader(built)
	brokertest.Must(t, err)
	_, err = n.Partition(replica.DeliveryTopic, 0).Log.Append(built, header, log.AppendOptions{})
	brokertest.Must(t, err)
	n.Stop()
	n.start().send("b")
	n.want(0, "a", "b")
	waittest.For(t, func() bool { return len(storedProgress(t, n.Broker)) == 1 })
}

func TestWorkerStartsOverWhenAnotherHasSaved(t *testing.T) {
	t.Parallel()
	n := startTopics(t)
	n.send("a")
	n.want(0, "a")
	awaitSettled(t, n.Broker)
	store, key := brokertest.Part[delivery.Store](n.Broker), deliverystate.KeyOf(n.Partition(source, 0))
	other := deliverystate.Value{State: json.RawMessage(`{"format":1,"cursor":{"floor":2}}`)}
	n.send("b 100h")
	n.want(1, "a")
	stored, err := store.Load(t.Context(), key)
	other.Version = stored.Version + 1
	brokertest.Must(t, err, store.Save(t.Context(), key, other))
	n.send("c")
	n.want(0, "a", "c") // the other has delivered b
}

func TestQuestionsNeedClusterAction(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, "authorizer.class.name", "kafka.security.authorizer.AclAuthorizer",
			"super.users", "User:ANONYMOUS").OnZooKeeper().StartAll()
		user := brokertest.Part[*relay.Registry](c.Brokers[0]).NewCaller(
			api.Principal{Type: "User", Name: "alice"}, netip.MustParseAddrPort("127.0.0.1:1"))
		for _, q := range []relay.Question[struct{}, any]{"delivery.state", "delivery.written"} {
			if _, err := relay.Ask(t.Context(), user, 1, q, struct{}{}); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
				t.Errorf("%s: %v", q, err)
			}
		}
	})
}
