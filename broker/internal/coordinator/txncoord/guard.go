package txncoord

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/replication/replica"
)

// Write describes what one request writes in a transaction.
type Write struct {
	TransactionalID string
	Producer        txn.Producer
	Partitions      []txn.Partition
	// AddPartitions is set for clients of transaction version 2, whose writes add their partitions to the transaction.
	AddPartitions bool
}

// Guard admits the writes of one request only to partitions of the open transaction, and keeps the transaction's
// markers from overtaking them (KIP-890). If this broker is the coordinator, it locks the transactional id. If not, it
// asks the coordinator and uses replica.Verifications.
//
// Either coordinator may have been replaced without knowing it, and still take the transaction for open. Its
// successor's marker has a higher coordinator epoch, so a verdict counts only if the producer's last marker in the
// partition does not.
//
// The caller drives each step, from one goroutine:
//
//  1. If NeedsPrepare, call Prepare and wait until Prepared.
//  2. Call Begin.
//  3. Put Enter and Leave around each append.
//  4. Call End, also when giving up after step 1.
type Guard struct {
	c          *Coordinator
	write      Write
	unverified bool
	err        *kerr.Error // rejects all writes

	shard  *shard // nil if another broker is the coordinator
	locked *slot  // of the id, from Begin to End

	preparation *preparation
}

// preparation is the wait for the coordinator.
type preparation struct {
	wake          func()
	verifications map[*replica.Partition]verification
	stopTimeout   func() // may be nil

	reply    atomic.Pointer[txn.Reply]     // from this broker's coordinator; empty for another broker's
	rejected map[txn.Partition]*kerr.Error // by another broker's; may be read once reply is set

	coordinatorEpoch int32 // of that broker, or an earlier one; may be read once reply is set
}

// verification lasts no longer than the leader epoch in which it began. Under another leader, the partition may have
// got the marker by replication, which replica.Verifications does not see.
type verification struct {
	*replica.Verification
	leaderEpoch int32
}

// receive keeps the first reply, which may be the timeout.
func (p *preparation) receive(r txn.Reply) {
	if p.reply.CompareAndSwap(nil, &r) {
		p.wake()
	}
}

// Verifies reports whether w must be checked against its transaction. transaction.partition.verification.enable
// can turn that off, except for clients of transaction version 2.
func (c *Coordinator) Verifies(w Write) bool {
	return w.AddPartitions || c.config.Settings().TransactionVerification
}

// Guard returns a guard for w. It fails if this broker is the coordinator but has not loaded the transactional id.
func (c *Coordinator) Guard(w Write) (*Guard, *kerr.Error) {
	p, err := c.Find(w.TransactionalID)
	if p != nil && err != nil {
		return nil, err
	}
	return &Guard{c: c, write: w, unverified: !c.Verifies(w), shard: p}, nil
}

// NeedsPrepare reports whether partitions must first be added to the transaction, or verified at another broker.
func (g *Guard) NeedsPrepare() bool {
	w := &g.write
	switch {
	case g.unverified || len(w.Partitions) == 0:
		return false
	case g.shard == nil:
		return slices.ContainsFunc(w.Partitions, g.isFirstWrite)
	case !w.AddPartitions:
		return false
	}
	missing := true
	g.shard.Read(w.TransactionalID, func(t *txn.Txn) {
		missing = slices.ContainsFunc(w.Partitions, func(p txn.Partition) bool { return t.Admit(w.Producer, p) != nil })
	})
	return missing
}

// isFirstWrite reports whether this broker leads a partition in which the transaction is not open yet.
func (g *Guard) isFirstWrite(at txn.Partition) bool {
	p := g.c.partitionAt(at)
	return p != nil && p.CheckLeader() == nil && !g.isOpenIn(p)
}

func (g *Guard) isOpenIn(p *replica.Partition) bool {
	return p.Log.HasOpenTxn(g.write.Producer.ID, g.write.Producer.Epoch)
}

// Prepare asks the coordinator without blocking. wake is the connection's wire.Request.Wake.
func (g *Guard) Prepare(wake func()) {
	prep := &preparation{wake: wake}
	g.preparation = prep
	if g.shard == nil {
		g.prepareRemote(prep)
		return
	}
	if err := g.c.CheckMinISR(g.shard); err != nil {
		prep.receive(rejection(err))
		return
	}
	if deadline := g.shard.Deadline(time.Now()); !deadline.IsZero() {
		timeOut := func() { prep.receive(rejection(kerr.CoordinatorNotAvailable)) }
		prep.stopTimeout = g.c.After(time.Until(deadline), timeOut)
	}
	g.shard.Event(g.write.TransactionalID, func(t *txn.Txn, at txn.Instant) txn.Effects {
		return t.Add(at, prep, g.write.Producer, g.write.Partitions, 2, false)
	})
}

func (g *Guard) prepareRemote(prep *preparation) {
	first := g.write
	first.Partitions = nil
	prep.verifications = make(map[*replica.Partition]verification)
	for _, at := range g.write.Partitions {
		if p := g.c.partitionAt(at); p != nil && prep.verifications[p].Verification == nil && g.isFirstWrite(at) {
			prep.verifications[p] = verification{p.Verifications.Begin(first.Producer.ID), p.LeaderEpoch()}
			first.Partitions = append(first.Partitions, at)
		}
	}
	g.c.Go(func(ctx context.Context) {
		prep.coordinatorEpoch = g.c.coordinatorEpoch(first.TransactionalID)
		prep.rejected = g.c.verifyRemote(ctx, first)
		prep.receive(txn.Reply{})
	})
}

// Prepared reports whether Begin may be called. If the coordinator has rejected the write, Enter says so.
func (g *Guard) Prepared() bool { return g.preparation == nil || g.preparation.reply.Load() != nil }

// Begin locks the transactional id, if this broker is its coordinator.
func (g *Guard) Begin() {
	if g.preparation != nil {
		g.err = g.preparation.reply.Load().Err
	}
	if g.shard == nil || g.err != nil {
		return
	}
	if s := g.shard.Slot(g.write.TransactionalID); s != nil && s.Acquire() {
		g.locked = s
	} else {
		g.err = g.shard.missingIDError()
	}
}

// Unlocked runs wait without the lock that Begin has taken. It must not be called between Enter and Leave. g may be nil.
func (g *Guard) Unlocked(wait func()) {
	if g != nil && g.locked != nil {
		g.locked.Release()
		g.locked = nil
		defer g.Begin()
	}
	wait()
}

// Enter returns nil if sender may append to p now. The caller must then call Leave after the append.
func (g *Guard) Enter(p *replica.Partition, sender txn.Producer) *kerr.Error {
	if g.err != nil || g.unverified {
		return g.err
	}
	at := txn.Partition{Topic: p.Topic.Name, Number: p.Index}
	prep := g.preparation
	var current *replica.Verification
	if prep != nil {
		if err := prep.rejected[at]; err != nil {
			return err
		}
		if v := prep.verifications[p]; v.leaderEpoch == p.LeaderEpoch() {
			current = v.Verification
		}
	}
	// The markers of a later coordinator do not wait for the lock of the transactional id.
	valid := p.Verifications.BlockMarkers(current)
	var err *kerr.Error
	switch {
	case g.shard != nil:
		err = g.admitLocally(p, at, sender)
	case valid && p.Log.CoordinatorEpoch(sender.ID) <= prep.coordinatorEpoch, g.isOpenIn(p):
	default:
		err = kerr.CoordinatorNotAvailable // a marker may have come first; the retry gets the coordinator's verdict
	}
	if err == nil {
		err = g.c.recovery.checkWrite(p, sender)
	}
	if err != nil {
		p.Verifications.UnblockMarkers()
	}
	return err
}

// admitLocally returns the verdict of this broker's coordinator.
func (g *Guard) admitLocally(p *replica.Partition, at txn.Partition, sender txn.Producer) *kerr.Error {
	if epoch, err := g.shard.Epoch(); err != nil || p.Log.CoordinatorEpoch(sender.ID) > epoch {
		return kerr.NotCoordinator
	}
	return g.locked.Machine().Admit(sender, at)
}

// Leave ends the append that Enter admitted.
func (g *Guard) Leave(p *replica.Partition) {
	if !g.unverified {
		p.Verifications.UnblockMarkers()
	}
}

// End releases everything that the guard holds. It may be called more than once.
func (g *Guard) End() {
	if g.locked != nil {
		g.locked.Release()
		g.locked = nil
	}
	if prep := g.preparation; prep != nil {
		if prep.stopTimeout != nil {
			prep.stopTimeout()
		}
		for p, v := range prep.verifications {
			p.Verifications.End(v.Verification)
		}
		prep.verifications = nil
	}
}
