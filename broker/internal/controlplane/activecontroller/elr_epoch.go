package activecontroller

import (
	"context"
	"errors"
	"path"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
	"gregor/internal/meta"
)

// A stored ELR is true only if every controller since has looked after it. Apache Kafka and earlier releases can leave
// it in place while a leader of their kind commits records, or a member of their kind loses its disk. So the node
// meta.ELREpochPath has the latest controller epoch up to which that has not happened: it is written before the first
// ELR, and each election carries it on if it has the epoch before.

// distrustForeignELRs empties all ELRs if there has been a controller that does not maintain them.
func (t *term) distrustForeignELRs(ctx context.Context, stored []controller.Topic) error {
	var decisions []decision
	for i := range stored {
		for n, p := range stored[i].Partitions {
			if len(p.ELR) > 0 {
				d, next := newDecision(&stored[i], int32(n)), election.Disqualify(p, p.ELR)
				next.LeaderEpoch++
				d.take(next, "an earlier controller has not maintained the eligible leader replicas")
				decisions = append(decisions, d)
			}
		}
	}
	if decisions == nil {
		return nil
	}
	data, _, err := t.tree.Get(ctx, meta.ELREpochPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	if epoch, err := meta.DecodeEpoch(data); err == nil && epoch == t.epoch {
		return nil
	}
	return t.commit(ctx, decisions)
}

// vouchForELRs must precede the first write of an ELR in a term.
func (t *term) vouchForELRs(ctx context.Context) error {
	if t.vouched.Load() {
		return nil
	}
	epoch := meta.EncodeEpoch(t.epoch)
	set := meta.SetOp(meta.ELREpochPath, epoch, meta.AnyVersion)
	err := t.control.Commit(ctx, set)
	if errors.Is(err, meta.ErrNoNode) {
		for _, node := range []string{path.Dir(meta.ELREpochPath), meta.ELREpochPath} {
			err := t.control.Commit(ctx, meta.CreateOp(node, nil, meta.Persistent))
			if err != nil && !errors.Is(err, meta.ErrNodeExists) {
				return err
			}
		}
		err = t.control.Commit(ctx, set)
	}
	if err == nil {
		t.vouched.Store(true)
	}
	return err
}
