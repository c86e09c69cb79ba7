package topics

import (
	"context"
	"time"

	"gregor/internal/meta"
	"gregor/log/logdir"
)

// Assigner moves leaders and replicas between the brokers of a cluster. Its methods return a result for each partition,
// in the order of their argument, or NOT_CONTROLLER for all.
type Assigner interface {
	// Elect holds preferred or unclean elections.
	Elect(ctx context.Context, unclean bool, partitions []logdir.TopicPartition) ([]error, error)
	// ElectUnclean is an unclean election of the given broker's replicas.
	ElectUnclean(ctx context.Context, leader int32, partitions []logdir.TopicPartition) ([]error, error)
	// RaiseEpochs gives partitions at least the given leader epoch, and keeps their leaders.
	RaiseEpochs(ctx context.Context, epoch int32, partitions []logdir.TopicPartition) ([]error, error)
	// Reassign starts reassignments, or cancels those whose Replicas are nil. With keepFactor, it rejects a change of
	// the replication factor.
	Reassign(ctx context.Context, wanted []meta.Reassignment, keepFactor bool) ([]error, error)
	// Reassignments returns those in progress, sorted by topic and partition.
	Reassignments() ([]Reassignment, error)
}

// Reassignment is a reassignment in progress. Replicas includes Adding and Removing.
type Reassignment struct {
	Topic                      string
	Partition                  int32
	Replicas, Adding, Removing []int32
}

// SetAssigner connects a to a cluster. It must be called before the first request.
func (a *Admin) SetAssigner(assigner Assigner) { a.assigner = assigner }

// defaultTimeout is the default of the requests' timeouts in Kafka's protocol.
const defaultTimeout = time.Minute

// withTimeout applies the timeout of a request. One that does not want to wait is still carried out.
func withTimeout(ctx context.Context, millis int32) (context.Context, context.CancelFunc) {
	if millis <= 0 {
		return context.WithTimeout(ctx, defaultTimeout)
	}
	return context.WithTimeout(ctx, time.Duration(millis)*time.Millisecond)
}
