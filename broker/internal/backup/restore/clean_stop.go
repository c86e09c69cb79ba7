package restore

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/log"
	"gregor/log/batch"
)

// This file has what only a restore after the clean stop of a single broker can keep. For clients, it is a restart.

// hasStopped reports whether a backup is the last thing that the owner of the bucket has done.
func hasStopped(last backup.Summary, o owner.Ownership) bool {
	return last.Stopped && o.ClusterID == last.ClusterID && !o.LastSeen.After(last.Stored) // each start gives a sign of life
}

// findCleanStop finds out whether nothing has happened after the moment.
func (p *plan) findCleanStop(ctx context.Context) (err error) {
	if m := p.backup.Moment; !p.backup.Stopped || m == nil || len(m.Behind) > 0 || p.fellBack || !p.At.IsZero() {
		return nil
	}
	o := p.ownership // from before the takeover, if there was one
	if o.ClusterID == "" {
		o, err = owner.Inspect(ctx, p.store, p.Settings.RemoteStore)
	}
	// A restore that has taken the bucket over stores a backup before its cluster can start. So if the newest backup is
	// still the old cluster's, that restore was interrupted.
	p.cleanStop = hasStopped(p.backup.Summary, o) ||
		o.Restored && o.ClusterID != p.backup.ClusterID && !o.LastRun.IsZero() && !o.LastRun.After(p.backup.Stored)
	return err
}

// lostNothing reports whether all that the backup covers comes back.
func (p *plan) lostNothing() bool { return p.cleanStop && len(p.incomplete) == 0 }

// hasTransactions reports whether the backup has all partitions of __transaction_state, of which there may be none.
func (p *plan) hasTransactions(node meta.TopicNode) bool {
	stored := 0
	for id := range p.backup.Logs {
		if id.Topic == systemtopic.Transactions {
			stored++
		}
	}
	return p.cleanStop && stored == len(node.Replicas)
}

// resumeTransactions keeps the transactional ids, and finds the transactions that stay open. After a loss, a producer
// could commit a transaction that lacks records, so the ids are forgotten.
func (p *plan) resumeTransactions() error {
	p.keepsTransactions = p.keepsTransactions && p.lostNothing()
	p.ongoing = map[int64]int16{}
	for id, records := range p.backup.Logs {
		if id.Topic != systemtopic.Transactions {
			continue
		}
		if !p.keepsTransactions {
			delete(p.backup.Logs, id)
			continue
		}
		for _, r := range records {
			if err := p.resumeTransaction(r); err != nil {
				return fmt.Errorf("%s of the backup: %w", id, err)
			}
		}
	}
	return nil
}

func (p *plan) resumeTransaction(r backup.Record) error {
	id, known, err := txn.ParseKey(r.Key)
	if err != nil || !known {
		return err
	}
	t := txn.New(id, new(txn.Config))
	if err := t.Replay(r.Value); err != nil {
		return err
	}
	switch producer := t.Producer(); t.State() {
	case txn.Ongoing:
		p.ongoing[producer.ID] = producer.Epoch
	case txn.PrepareCommit, txn.CompleteCommit: // its markers may have followed the cut
		p.backup.Moment.Committing = append(p.backup.Moment.Committing, producer.ID)
	}
	return nil
}

// appendPending appends the offsets that the ongoing transactions have not committed yet.
func (p *plan) appendPending(part *partition, l *log.Log) error {
	var w batch.Builder
	for _, id := range slices.Sorted(maps.Keys(part.pending)) {
		w.Reset(batch.Options{
			BaseOffset: l.EndOffset(), LeaderEpoch: part.epoch, Transactional: true,
			Producer: &batch.Producer{ID: id, Epoch: p.ongoing[id]},
		})
		for _, r := range part.pending[id] {
			w.Append(r.Timestamp, r.Key, r.Value)
		}
		stored, err := w.Finish(nil)
		if err != nil {
			return err
		}
		if _, err := l.Follow(math.MaxInt32).Append(stored, log.CopyOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// noteFormerID lets the links of other clusters go on, unless those may have copied what is lost here.
func (p *plan) noteFormerID() error {
	if p.lostNothing() && !p.ReadOnly {
		p.backup.Tree.AddFormerID(p.backup.ClusterID)
	} else {
		p.backup.Tree.ForgetFormerIDs()
	}
	return nil
}
