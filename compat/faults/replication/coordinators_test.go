package replication

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	transactionalID = "transactor"
	// Each transaction commits its own number as an offset of this group.
	transactionGroup = "transaction-group"

	failedTransactions = "transactions that failed"
	failedCommits      = "offset commits that failed"
)

// countFailure counts apart what failed only because a stopped broker refused a connection. franz-go does not retry
// that for every kind of request, and leaves it to the application.
func (l *load) countFailure(what string, err error) {
	if errors.Is(err, syscall.ECONNREFUSED) {
		what += " at a stopped broker"
	}
	l.count(what, 1)
}

// startTransactions runs numbered transactions with one record for each partition, and aborts every fifth. New
// producers keep coming, because a producer chooses its protocol by what the brokers offer at the time.
func (l *load) startTransactions() {
	l.succeeded(transactionalID, time.Time{})
	l.writers.run(func(ctx context.Context) {
		// The client chooses no version for a request that is built by hand, so those go through one of their own.
		offsets := l.cluster.newClient(oldProtocol())
		defer offsets.Close()
		for producer := 0; ctx.Err() == nil; producer++ {
			opts := []kgo.Opt{kgo.TransactionalID(transactionalID), kgo.TransactionTimeout(patience), kgo.ProducerLinger(0)}
			if producer%2 == 1 {
				opts = append(opts, oldProtocol())
			}
			client := l.cluster.newClient(opts...)
			for i := 0; i < 7 && sleep(ctx, 50*time.Millisecond+2*pace()) && l.transact(client, offsets); i++ {
			}
			client.Close()
		}
		// A new epoch ends whatever the last producer left open.
		client := l.cluster.newClient(kgo.TransactionalID(transactionalID))
		defer client.Close()
		for sleep(l.aborting, 100*time.Millisecond) {
			if _, _, err := client.ProducerID(l.aborting); err == nil {
				return
			}
		}
	})
}

// oldProtocol keeps a client from using transaction.version 2 (KIP-890), even if that is offered.
func oldProtocol() kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.TxnOffsetCommit.Int16(), 3)
	return kgo.MaxVersions(versions)
}

// transact runs one transaction and reports whether its producer can be used again. It cannot after a timeout either:
// before KIP-890, a request that arrives late becomes part of the next transaction unless a new epoch fences it.
func (l *load) transact(client, offsets *kgo.Client) bool {
	ctx, cancel := context.WithTimeout(l.aborting, patience)
	defer cancel()
	var number int
	l.update(func() { number, l.transactions = len(l.transactions), append(l.transactions, aborted) })
	conclude := func(o outcome) { l.update(func() { l.transactions[number] = o }) }
	began, commit := time.Now(), number%5 != 4

	err := writeTransaction(ctx, client, offsets, number)
	if err == nil {
		if commit {
			conclude(inDoubt)
		}
		err = client.EndTransaction(ctx, kgo.TransactionEndTry(commit))
	}
	switch {
	case err != nil:
		l.countFailure(failedTransactions, err)
		l.failed(transactionalID, err)
		return false
	case commit:
		conclude(committed)
		l.count("transactions committed", 1)
		l.succeeded(transactionalID, began)
	default:
		l.count("transactions aborted", 1)
	}
	return time.Since(began) < requestTimeout
}

func writeTransaction(ctx context.Context, client, offsets *kgo.Client, number int) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	partitions := partitionsOf(transactionTopic)
	results := make(chan error, len(partitions))
	for _, p := range partitions {
		r := &kgo.Record{Topic: p.topic, Partition: p.number, Value: value(transactionalID, number)}
		client.Produce(ctx, r, func(_ *kgo.Record, err error) { results <- err })
	}
	for range partitions {
		select { // ProduceSync would outlast ctx, because the client does not give up on a record that it has sent
		case err := <-results:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	for {
		err := commitInTransaction(ctx, client, offsets, int64(number))
		if retry := kerr.IsRetriable(err) || errors.Is(err, kerr.ConcurrentTransactions); !retry {
			return err
		}
		sleep(ctx, 50*time.Millisecond)
	}
}

func commitInTransaction(ctx context.Context, client, offsets *kgo.Client, offset int64) error {
	id, epoch, err := client.ProducerID(ctx)
	if err != nil {
		return err
	}
	add := kmsg.NewPtrAddOffsetsToTxnRequest()
	add.TransactionalID, add.ProducerID, add.ProducerEpoch, add.Group = transactionalID, id, epoch, transactionGroup
	added, err := add.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(added.ErrorCode); err != nil {
		return err
	}
	p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	p.Offset = offset
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = transactionalID, id, epoch, transactionGroup
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: transactionTopic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{p}}}
	resp, err := req.RequestWith(ctx, offsets)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// member is the only member of a group. It commits one partition at a time and reads all offsets back before each
// commit, so that a lost commit is seen before the next one covers it.
type member struct {
	*load
	group     string
	client    *kgo.Client
	newest    map[int32]*kgo.Record // the highest record consumed, by partition
	confirmed map[int32]int64
	late      map[[2]int64]bool // partition and offset of commits that timed out, and may overtake a later one
	oldSince  time.Time         // since when the coordinator has returned offsets below the confirmed ones
}

func (l *load) startGroup(group string) {
	l.succeeded(group, time.Time{})
	l.writers.run(func(ctx context.Context) {
		m := &member{load: l, group: group,
			newest: map[int32]*kgo.Record{}, confirmed: map[int32]int64{}, late: map[[2]int64]bool{}}
		m.client = l.cluster.newClient(kgo.ConsumerGroup(group), kgo.ConsumeTopics(plainTopic), kgo.DisableAutoCommit(),
			kgo.SessionTimeout(6*time.Second), kgo.RebalanceTimeout(6*time.Second), kgo.HeartbeatInterval(time.Second),
			kgo.WithContext(l.aborting))
		defer m.client.Close()
		for sleep(ctx, 200*time.Millisecond) {
			fetches := m.client.PollFetches(ctx)
			fetches.EachError(func(_ string, _ int32, err error) { l.failed(group, err) })
			for r := range fetches.RecordsAll() {
				if newest := m.newest[r.Partition]; newest == nil || r.Offset > newest.Offset {
					m.newest[r.Partition] = r
				}
			}
			if r := m.newest[l.random.Int32N(partitionsPerTopic)]; r != nil && m.readBack(ctx) {
				m.commit(r)
			}
		}
		for sleep(l.aborting, 100*time.Millisecond) && !m.readBack(l.aborting) {
		}
	})
}

func (m *member) commit(r *kgo.Record) {
	began := time.Now()
	err := m.client.CommitRecords(m.aborting, r)
	if err != nil || time.Since(began) >= requestTimeout {
		m.late[[2]int64{int64(r.Partition), r.Offset + 1}] = true
	}
	if err != nil {
		m.countFailure(failedCommits, err)
		m.failed(m.group, fmt.Errorf("committing: %w", err))
		return
	}
	m.confirmed[r.Partition] = r.Offset + 1
	m.count("offset commits", 1)
	m.succeeded(m.group, began)
}

// readBack checks the committed offsets, and reports whether it has reached a verdict. As in Kafka, a coordinator that
// has not heard yet that it was replaced returns old offsets. A commit that is lost stays lost, because the member
// commits nothing meanwhile.
func (m *member) readBack(ctx context.Context) bool {
	offsets, err := m.cluster.admin.FetchOffsets(ctx, m.group)
	if err = errors.Join(err, offsets.Error()); err != nil {
		m.failed(m.group, fmt.Errorf("fetching the offsets: %w", err))
		return false
	}
	for number, want := range m.confirmed {
		if got, _ := offsets.Lookup(plainTopic, number); got.At < want && !m.late[[2]int64{int64(number), got.At}] {
			if m.oldSince.IsZero() {
				m.oldSince = time.Now()
				m.count("reads of old offsets from a replaced coordinator", 1)
			}
			if time.Since(m.oldSince) < patience/2 {
				return false
			}
			m.violate(ruleCommit, "%s committed %d for partition %d and was then told %d", m.group, want, number, got.At)
		}
	}
	m.oldSince = time.Time{}
	return true
}
