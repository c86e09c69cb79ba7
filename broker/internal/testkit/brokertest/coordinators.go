package brokertest

import (
	"testing"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// StartGroups starts a broker with kafkatest.QuickGroups and creates __consumer_offsets.
func StartGroups(t testing.TB, dir string, settings ...string) (*Broker, *kafkatest.Client) {
	t.Helper()
	b := Start(t, dir, kafkatest.QuickGroups(settings...)...)
	c := b.Dial()
	c.FindCoordinator("g")
	return b, c
}

// StartTxns is like StartGroups, and also creates __transaction_state.
func StartTxns(t testing.TB, dir string, settings ...string) (*Broker, *kafkatest.Client) {
	t.Helper()
	settings = append([]string{"transaction.state.log.num.partitions", "4"}, settings...)
	b := Start(t, dir, kafkatest.QuickGroups(settings...)...)
	c := b.Dial()
	c.FindTxnCoordinator("t")
	return b, c
}

// LastStable returns the last stable offset of a partition.
func (b *Broker) LastStable(topic string, partition int32) int64 {
	return b.Topic(topic).Partition(partition).Log.LastStable()
}

// Groups returns the group coordinator.
func (b *Broker) Groups() *groupcoord.Coordinator { return Part[*groupcoord.Coordinator](b) }

// Transactions returns the transaction coordinator.
func (b *Broker) Transactions() *txncoord.Coordinator { return Part[*txncoord.Coordinator](b) }

// AwaitCoordinators waits until both coordinators have loaded and unloaded what their leadership requires.
func (b *Broker) AwaitCoordinators() {
	b.T.Helper()
	waittest.Until(b.T, func() error { return waittest.Equal(b.Groups().Loading()+b.Transactions().Loading(), 0) })
}
