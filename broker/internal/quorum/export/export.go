package export

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
)

// GenerationPath holds the generation of the cluster's last quorum that was exported. It moves with the tree, so that
// the next quorum gets a later one.
const GenerationPath = "/gregor/generation"

// From names the source in marks and messages. It is the same on every node.
const From = metadatadir.QuorumName

// maxAttempts bounds how often a run starts again because another has overtaken it.
const maxAttempts = 32

// ErrFinished reports that an export can no longer be cancelled.
var ErrFinished = errors.New("the export is complete")

// Log is what a stopped node has on its disk.
type Log struct {
	Quorum  rpc.Quorum
	Self    rpc.Member
	End     Position
	Servers []rpc.Server // the last configuration in the log, committed or not
	Tree    meta.Tree    // with the whole log applied; it is only read
}

// Export is one node's part of an export. The node must stay stopped while it is used.
type Export struct {
	Log    Log
	Target meta.Tree
	To     string // names Target in messages
	// Idle returns nil if no broker uses Target.
	Idle func(context.Context) error
	// Freeze durably keeps the node from starting, and Thaw undoes that. Both may be repeated.
	Freeze, Thaw func() error
}

// Result says how far an export has come, or would come.
type Result struct {
	// Plan is what this run copied. It is nil if ZooKeeper's copy was at least as new as the node's log.
	Plan *metamove.Plan
	// Needed is how many of the nodes in Candidates must still run the export. With 0 it is complete.
	Needed     int
	Candidates []int32
	// Earlier reports that the export was complete before this run.
	Earlier bool
}

// Finished reports whether the export of q to tree is complete, so that its members' logs are no longer needed.
func Finished(ctx context.Context, tree meta.Tree, q rpc.Quorum) (bool, error) {
	l, err := readLedger(ctx, tree)
	return err == nil && slices.Contains(l.Finished, q), err
}

// Plan says what Run would do. It changes nothing.
func (e *Export) Plan(ctx context.Context) (Result, error) {
	l, err := readLedger(ctx, e.Target)
	if err != nil {
		return Result{}, err
	}
	r, err := e.prepare(ctx, l)
	if err != nil || r.Earlier {
		return r, err
	}
	if r.Plan != nil {
		l.Copy = e.describeCopy()
	}
	r.Needed, r.Candidates = l.tally()
	return r, nil
}

// Run freezes the node, reports its position, copies its tree if that is the newest, and completes the export if
// enough voters have reported.
func (e *Export) Run(ctx context.Context) (r Result, err error) {
	err = e.withLedger(ctx, func(l *ledger) (err error) {
		r, err = e.run(ctx, l)
		return err
	})
	return r, err
}

// Cancel withdraws the node's report and lets it start again. It fails with ErrFinished if it is too late.
func (e *Export) Cancel(ctx context.Context) error {
	err := e.withLedger(ctx, func(l *ledger) error {
		if slices.Contains(l.Finished, e.Log.Quorum) {
			return ErrFinished
		}
		// The write is needed even without a report: that of a killed run may still be on its way.
		delete(l.Reports, e.Log.Self.String())
		return l.save(ctx, e.Target)
	})
	if err != nil {
		return err
	}
	return e.Thaw()
}

// withLedger calls do with the current ledger, and again if it failed while another run was writing.
func (e *Export) withLedger(ctx context.Context, do func(*ledger) error) error {
	for attempt := 1; ; attempt++ {
		began := time.Now()
		l, err := readLedger(ctx, e.Target)
		if err != nil {
			return err
		}
		if err = do(l); err == nil || attempt == maxAttempts || !l.overtaken(ctx, e.Target) {
			return err
		}
		// Without a pause, two runs that both copy would overtake each other forever.
		if err := backoff.Sleep(ctx, rand.N(1+time.Duration(attempt)*time.Since(began))); err != nil {
			return err
		}
	}
}

// prepare finds what stands in the way, plans the copy if one is needed, and adds the report to l without saving it.
func (e *Export) prepare(ctx context.Context, l *ledger) (r Result, err error) {
	if slices.Contains(l.Finished, e.Log.Quorum) {
		return Result{Earlier: true}, nil
	}
	if err := e.checkTarget(ctx); err != nil {
		return r, err
	}
	if err := l.admit(e.Log.Quorum); err != nil {
		return r, fmt.Errorf("%s: %w", e.To, err)
	}
	l.Reports[e.Log.Self.String()] = e.Log.End
	// A node that has not received a configuration yet has no tree to copy.
	if len(e.Log.Servers) > 0 && l.needsCopy(e.Log.End) {
		l.Copy = nil
		r.Plan, err = e.move(e.Target).Plan(ctx)
	}
	return r, err
}

// checkTarget refuses a ZooKeeper that is in use, has another cluster, or has received a later quorum of this one.
func (e *Export) checkTarget(ctx context.Context) error {
	q := e.Log.Quorum
	data, _, err := e.Target.Get(ctx, meta.ClusterIDPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	if id, _ := meta.DecodeClusterID(data); err == nil && id != q.Cluster {
		return fmt.Errorf("%w: %s has cluster %s, not %s; name another path", metamove.ErrConflict, e.To, id, q.Cluster)
	}
	data, _, err = e.Target.Get(ctx, GenerationPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	if last, err := strconv.ParseInt(string(data), 10, 64); err == nil && last >= q.Generation {
		return fmt.Errorf("%w: %s has received another quorum of this cluster (generation %d; this node has %d); "+
			"move this node's quorum directory out of the data directory, or name another path",
			metamove.ErrOld, e.To, last, q.Generation)
	}
	return e.Idle(ctx)
}

func (e *Export) run(ctx context.Context, l *ledger) (Result, error) {
	r, err := e.prepare(ctx, l)
	if err != nil || r.Earlier {
		return r, err
	}
	if err := e.Freeze(); err != nil {
		return r, err
	}
	if err := e.advance(ctx, l, &r); err != nil {
		return r, fmt.Errorf("exporting to %s: %w; repeat the command, or undo it with --cancel", e.To, err)
	}
	return r, nil
}

// advance makes the writes to ZooKeeper for a frozen node.
func (e *Export) advance(ctx context.Context, l *ledger, r *Result) (err error) {
	if err := l.save(ctx, e.Target); err != nil {
		return err
	}
	if r.Plan != nil {
		if r.Plan, err = e.move(fenced{e.Target, l}).Copy(ctx); err != nil {
			return err
		}
		l.Copy = e.describeCopy()
		if err := l.save(ctx, e.Target); err != nil {
			return err
		}
	}
	if r.Needed, r.Candidates = l.tally(); r.Needed > 0 {
		return nil
	}
	return e.finish(ctx, l)
}

// finish removes the marks from ZooKeeper in one step, after which brokers start there.
func (e *Export) finish(ctx context.Context, l *ledger) error {
	generation := strconv.AppendInt(nil, e.Log.Quorum.Generation, 10)
	ops := []meta.Op{meta.DeleteOp(metamove.UnfinishedPath, meta.AnyVersion)}
	for _, path := range []string{metamove.MovedPath, GenerationPath} {
		if _, _, err := e.Target.Get(ctx, path); err == nil {
			ops = append(ops, meta.DeleteOp(path, meta.AnyVersion))
		} else if !errors.Is(err, meta.ErrNoNode) {
			return err
		}
	}
	*l = ledger{Format: l.Format, Finished: append(l.Finished, l.Quorum), version: l.version}
	return l.save(ctx, e.Target, append(ops, meta.CreateOp(GenerationPath, generation, meta.Persistent))...)
}

func (e *Export) move(target meta.Tree) *metamove.Move {
	return &metamove.Move{Source: e.Log.Tree, Target: target, From: From, To: e.To, Idle: e.Idle}
}

func (e *Export) describeCopy() *logCopy {
	c := &logCopy{Position: e.Log.End}
	for _, s := range e.Log.Servers {
		if s.Voter {
			c.Voters = append(c.Voters, s.Member.String())
		}
	}
	return c
}
