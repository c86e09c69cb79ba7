package integration_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
)

// settings returns those of a broker with one partition of share state, and more.
func settings(more ...string) []string {
	return append([]string{"share.coordinator.state.topic.num.partitions", "1"}, more...)
}

// node is a broker with the client that its share groups use.
type node struct {
	*brokertest.Broker
	client *sharecoord.Client
}

func nodeOf(b *brokertest.Broker) node { return node{b, brokertest.Part[*sharecoord.Client](b)} }

func start(t testing.TB, dir string, more ...string) node {
	t.Helper()
	return nodeOf(brokertest.Start(t, dir, settings(more...)...))
}

func (n node) coordinator() *sharecoord.Coordinator {
	return brokertest.Part[*sharecoord.Coordinator](n.Broker)
}

func (n node) stateLog() *log.Log { return n.Partition(replica.ShareStateTopic, 0).Log }

// newKeys creates a topic, and initializes its partitions for the group g at state epoch 1 and offset 0.
func (n node) newKeys(topic string, partitions int32) (keys []sharestate.Key) {
	n.T.Helper()
	id := n.Dial().CreateTopic(topic, partitions).TopicID
	waittest.For(n.T, func() bool { return n.Partition(topic, partitions-1) != nil })
	for p := range partitions {
		keys = append(keys, sharestate.Key{Group: "g", TopicID: id, Partition: p})
	}
	n.initialize(1, keys...)
	return keys
}

func (n node) initialize(stateEpoch int32, keys ...sharestate.Key) {
	n.T.Helper()
	var list []sharecoord.Initialization
	for _, key := range keys {
		list = append(list, sharecoord.Initialization{Key: key, StateEpoch: stateEpoch})
	}
	for _, err := range n.client.Initialize(n.T.Context(), list) {
		wantError(n.T, "initialization", err, nil)
	}
}

// accept starts a write that acknowledges one offset.
func (n node) accept(key sharestate.Key, offset int64) <-chan *kerr.Error {
	done := make(chan *kerr.Error, 1)
	n.client.Write(key, accepted(offset), func(err *kerr.Error) { done <- err })
	return done
}

func accepted(offset int64) sharestate.State {
	b := sharestate.Batch{First: offset, Last: offset, State: sharestate.Acknowledged, DeliveryCount: 1}
	return sharestate.State{StateEpoch: 1, Batches: []sharestate.Batch{b}}
}

func (n node) read(key sharestate.Key, leaderEpoch int32) (state sharestate.State, err *kerr.Error) {
	n.T.Helper()
	done := make(chan *kerr.Error, 1)
	n.client.Read(key, leaderEpoch, func(s sharestate.State, err *kerr.Error) {
		state = s
		done <- err
	})
	err = await(n.T, done)
	return state, err
}

// wantAccepted checks that the offsets from 0 to last are acknowledged, and no others.
func (n node) wantAccepted(key sharestate.Key, last int64) {
	n.T.Helper()
	want := []sharestate.Batch{{Last: last, State: sharestate.Acknowledged, DeliveryCount: 1}}
	if state, err := n.read(key, 0); err != nil || !slices.Equal(state.Batches, want) {
		n.T.Fatalf("partition %d has %+v, %v; want %+v", key.Partition, state, err, want)
	}
}

func await(t testing.TB, done <-chan *kerr.Error) *kerr.Error {
	t.Helper()
	select {
	case err := <-done:
		return err
	case <-time.After(kafkatest.Timeout):
		t.Fatal("a call has no answer")
		return nil
	}
}

func wantError(t testing.TB, what string, got, want *kerr.Error) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: error %v, want %v", what, got, want)
	}
}
