package replica

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/isr"
	"gregor/internal/config"
	"gregor/log"
	"gregor/log/logdir"
)

// Partition is one partition, with its log when this broker has a replica.
type Partition struct {
	Topic *Topic
	Index int32
	// Log is nil when there is no replica here, or when it could not be opened; then Err says why.
	Log *log.Log
	Err error
	// leadership is replaced as a whole, under mu.
	leadership    atomic.Pointer[Leadership]
	Verifications Verifications

	manager *Manager
	mu      sync.Mutex
	// followers is set while this broker leads a replicated partition; guarded by mu.
	followers *isr.Leader
	check     checkRequest
	// delayed is set while a leadership waits for EndDelay; guarded by mu.
	delayed *delayedLead
	// excluded are the replicas that are known not to be eligible to lead; guarded by mu.
	excluded Exclusion
	// emptyFollowers are those that AdmitEmpty has seen; guarded by mu.
	emptyFollowers []int32
	// transferEnds is the time until which acks=1 is treated as acks=all; see BeginTransfer.
	transferEnds atomic.Pointer[time.Time]
	// acknowledged is the end of the last write that was acknowledged without waiting for its sync.
	acknowledged atomic.Int64
	// inherited is the log end offset at which this broker began to lead the partition as its only replica.
	inherited atomic.Int64
	// stalledBelow is the high watermark from which fetches wait for syncs again; see NoteStall.
	stalledBelow atomic.Int64
	// deliveredBelow is the result of FirstUndelivered in a topic that delivers.
	deliveredBelow atomic.Int64
	// mirrorEpoch is the leader epoch of the last ConfirmMirror.
	mirrorEpoch atomic.Pointer[int32]
	// compactionDelay is that of the last DelayCompaction.
	compactionDelay atomic.Pointer[compactionDelay]
}

// ID is the partition's name.
func (p *Partition) ID() logdir.TopicPartition {
	return logdir.TopicPartition{Topic: p.Topic.Name, Partition: p.Index}
}

// CheckOpen returns an error unless the partition is in open, the value of the topic's setting key. The error is
// NOT_LEADER_OR_FOLLOWER, which clients of every version retry, so they continue once the partition is opened.
func (p *Partition) CheckOpen(open *config.PartitionSet, key string) error {
	if open == nil || open.Has(p.Index) {
		return nil
	}
	return ClosedError(fmt.Sprintf("partition %s-%d is closed (%s=%s); gregor topic partitions open lets clients go on",
		p.Topic.Name, p.Index, key, open))
}

// ClosedError says why a partition is closed. Clients get NOT_LEADER_OR_FOLLOWER for it, so that they try again.
type ClosedError string

func (e ClosedError) Error() string { return string(e) + ": " + e.Unwrap().Error() }

// Unwrap returns Kafka's error.
func (ClosedError) Unwrap() error { return kerr.NotLeaderForPartition }

// CheckEpoch compares the epoch that a client believes in with ours; -1 asks for no check (KIP-320).
func (p *Partition) CheckEpoch(epoch int32) error {
	switch {
	case epoch == -1 || epoch == p.LeaderEpoch():
		return nil
	case epoch < p.LeaderEpoch():
		return kerr.FencedLeaderEpoch
	}
	return kerr.UnknownLeaderEpoch
}

// LeaderEpoch is the leader epoch that the partition is led under.
func (p *Partition) LeaderEpoch() int32 { return p.Leadership().Epoch }

// CheckLeader returns why clients cannot use the partition here, nil when they can.
func (p *Partition) CheckLeader() error {
	if l := p.Leadership(); !l.IsLeader {
		return fmt.Errorf("partition %s-%d is led by broker %d: %w",
			p.Topic.Name, p.Index, l.Leader, kerr.NotLeaderForPartition)
	}
	if p.Log == nil {
		return p.StorageError()
	}
	return nil
}

// StorageError says that the log could not be opened, as KAFKA_STORAGE_ERROR.
func (p *Partition) StorageError() error {
	return fmt.Errorf("partition %s-%d is offline: %w: %w", p.Topic.Name, p.Index, p.Err, kerr.KafkaStorageError)
}

// Leader returns a partition that this broker leads under the given epoch, or under any for -1.
func Leader(t *Topic, number, epoch int32) (*Partition, error) {
	if t == nil || t.Partition(number) == nil {
		return nil, kerr.UnknownTopicOrPartition
	}
	p := t.Partition(number)
	if err := p.CheckLeader(); err != nil {
		return nil, err
	}
	return p, p.CheckEpoch(epoch)
}

// IsLocal reports whether this broker has a replica, even one that is offline.
func (p *Partition) IsLocal() bool { return p.Log != nil || p.Err != nil }
