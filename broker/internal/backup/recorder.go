package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/backup/extents"
	"gregor/internal/invariants"
)

const (
	// A full index follows at least after so many others, or after this time.
	maxDeltas    = 120
	fullInterval = 10 * time.Minute
	// patientRounds is for how many intervals a partition may be behind, as in an election, before the others go on.
	patientRounds = 6
)

var errOvertaken = errors.New("another controller has stored a backup")

// recorder makes the continuous backup for as long as its broker is the controller. It belongs to one goroutine.
type recorder struct {
	*Service
	number  int64 // in NumberNode
	logs    Logs  // what has been uploaded
	tracked map[Partition]tracking

	last   *index // the newest in the store; it may be empty, or not continuous
	stored Logs   // as of last; never changed
	// resumed says that last is this recorder's, and chained that the next index can build on it.
	resumed, chained bool
	// quiet says that last has no changes, so it is cheap to store again.
	quiet bool
	// fullAt is when the last full index was taken, and changed says that there was a change since.
	fullAt  time.Time
	changed bool
	// uploaded is the highest number that a pack may have, also one whose upload has failed.
	uploaded int64
	// advanced says that logs has records which stored has not.
	advanced bool

	wholeAt      time.Time // see Status.Newest
	patientUntil time.Time
	behind       int
	damage       damage

	tasks       context.Context // of the rewrite, the expiry and the sweep
	stopTasks   context.CancelFunc
	rewrite     *rewrite // in progress
	rewrittenAt time.Time
	expiry      *expiry // in progress
	expired     expired // the latest result
	expiredAt   time.Time
	idle        bool      // no log has grown since expiredAt
	sweep       *sweep    // in progress
	swept       sweep     // the latest that has succeeded
	sweepDue    time.Time // zero if none is
	notErased   []string  // see Status.NotErased
	erasing     erasure
	erased      time.Time // see Status.Erased
}

// newRecorder continues the newest backup.
func (s *Service) newRecorder(ctx context.Context) (*recorder, error) {
	found, number, _, err := s.findNewest(ctx)
	if err != nil {
		return nil, err
	}
	r := &recorder{Service: s, number: number, logs: Logs{}, tracked: map[Partition]tracking{}, last: new(index)}
	r.noteUpload() // the previous controller may have been interrupted
	r.damage = damage{lost: map[extents.Pack]bool{}, unreadable: map[extents.Pack]bool{}}
	b, skipped, err := s.objects.loadFirst(ctx, found.numbers)
	switch {
	case errors.Is(err, ErrNone):
	case errors.Is(err, errNoneIntact):
		s.config.Logger.Warn("the backup is damaged, and all records are stored again", "error", err)
	case err != nil:
		return nil, err
	case b.Moment == nil:
		r.last = b.index
		r.last.Delta = &delta{Moment: Moment{Whole: Stamp{b.number, b.Time}}}
	default:
		r.last, r.logs, r.wholeAt = b.index, b.Partitions, b.Moment.Whole.Taken
		if len(b.Moment.Behind) == 0 {
			r.wholeAt = b.Time
		}
	}
	if skipped != nil {
		s.config.Logger.Warn("the newest backup is damaged, so an earlier one is continued", "error", skipped[0])
	}
	r.patientUntil = time.Now().Add(patientRounds * s.interval())
	r.tasks, r.stopTasks = context.WithCancel(s.lifetime)
	return r, nil
}

// record stores a moment. It returns an error unless that is whole, and then whether to try again at once. With final,
// the records of the other partitions do not wait for those that are behind.
func (r *recorder) record(ctx context.Context, final bool) (again bool, err error) {
	r.collectSweep()
	r.startSweep() // for the expiry of an earlier round, of which the brokers have been told
	r.collectExpiry()
	r.collectReports()
	r.probe(ctx, false)
	rewritten := r.rewrite.finished() // before the cut, which then has all that their compaction has relied on
	c, err := r.takeCut(ctx)
	if err != nil {
		return false, err
	}
	again = r.storeTails(ctx, c)
	r.advanced = r.advanced || again
	if rewritten {
		r.acceptRewrite(c)
	}
	r.behind = len(c.behind)
	if r.behind > 0 && !r.worthStoring(c, final) {
		return again && c.onlyCatchesUp(), c.err()
	}
	if err := r.store(ctx, c); err != nil {
		return false, err
	}
	r.forgetRepaired()
	if r.behind == 0 {
		r.wholeAt = c.began
		r.patientUntil = time.Now().Add(patientRounds * r.interval())
	}
	r.startRewrite(c)
	r.startExpiry()
	return again && c.onlyCatchesUp(), c.err()
}

// worthStoring decides on a moment in which partitions are behind. It makes a restore ask, so it must add something.
func (r *recorder) worthStoring(c *cut, final bool) bool {
	// After this node's last flush, a partition is behind because the nodes that stop are handing it over.
	if time.Now().Before(r.patientUntil) || r.phase.Load() == flushed {
		return final && r.advanced
	}
	return r.advanced || r.damage.exists() || !strings.HasSuffix(r.last.Tree, partSuffix(c.tree.encode()))
}

func (c *cut) onlyCatchesUp() bool {
	for _, err := range c.behind {
		if err != errCatchingUp {
			return false
		}
	}
	return len(c.behind) > 0
}

func (r *recorder) takeCut(ctx context.Context) (*cut, error) {
	c, err := readCut(ctx, r.config.Asking.Self(), r.config.Now())
	if err != nil {
		return nil, err
	}
	number, version, err := readNumber(ctx, r.config.Tree) // which also brings this broker's tree up to date
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", NumberNode, err)
	}
	if number != r.number {
		return nil, errOvertaken
	}
	if c.tree, err = readTree(ctx, r.config.Tree, r.last.Tree); err != nil {
		return nil, err
	}
	c.version, c.taken = version, r.config.Now()
	return c, c.confirm(r.logs, r.config.Settings.InCluster())
}

// store writes the index of a cut. If nothing has changed, it only updates the time in the store now and then.
func (r *recorder) store(ctx context.Context, c *cut) error {
	d := &delta{Moment: Moment{Taken: c.taken, Committing: c.committing, Behind: sortedPartitions(c.behind)}}
	next, tree := &index{Summary: r.summary(c.began), Tree: r.last.Tree, Delta: d}, c.tree.encode()
	next.RetentionMs = r.retention().Milliseconds()
	next.Logs = r.storeTransactions(ctx)
	d.Changed, d.Removed = r.logs.since(r.stored)
	quiet := r.chained && d.Changed == nil && d.Removed == nil && strings.HasSuffix(r.last.Tree, partSuffix(tree)) &&
		slices.Equal(d.Committing, r.last.Delta.Committing) && slices.Equal(d.Behind, r.last.Delta.Behind)
	r.changed = r.changed || !quiet
	r.idle = r.idle && !r.advanced
	full := !r.chained || r.number-r.last.Delta.Base >= maxDeltas ||
		r.changed && c.taken.Sub(r.fullAt).Abs() >= min(fullInterval, r.retention())
	switch {
	case full:
		d.Base, next.Tree = r.number+1, ""
		d.Changed, d.Removed = r.logs.since(nil)
	case quiet && !r.stopping && c.began.Sub(r.last.Time).Abs() < r.renewalInterval():
		return nil
	case quiet && r.quiet && next.Logs == nil:
		return r.renew(ctx, next.Summary)
	default:
		d.Base = r.last.Delta.Base
	}
	if err := r.write(ctx, c, next, tree); err != nil {
		return err
	}
	r.quiet = quiet && !full
	if full {
		r.fullAt = c.taken
		r.changed = r.uploaded >= d.Floor // an unused pack expires only below the floor of a later full index
	}
	return nil
}

func (r *recorder) renew(ctx context.Context, summary Summary) error {
	renewed := *r.last
	renewed.Summary = summary
	err := r.objects.writeIndex(ctx, r.number, &renewed)
	if err == nil {
		r.last = &renewed
	}
	return err
}

// write completes an index, and stores it under the next number.
func (r *recorder) write(ctx context.Context, c *cut, next *index, tree []byte) (err error) {
	number, d := r.number+1, next.Delta
	d.Floor = number
	if r.rewrite != nil {
		d.Floor = r.rewrite.number
	}
	if !r.resumed {
		d.Resumed = []int64{number}
	}
	d.follow(r.last.Delta, number, r.expired.oldest.Base, r.logs)
	if invariants.Enabled {
		r.assertRestorable(number, d)
		r.assertAboveFloor(number)
	}
	for _, part := range r.last.Logs { // from a restore or the other scope, until their partitions have been copied
		if _, copied := r.logs[part.Partition]; !copied && c.behind[part.Partition] != nil {
			next.Logs = append(next.Logs, part)
		}
	}
	if next.Tree, err = r.objects.writePart(ctx, number, tree, next.Tree); err != nil {
		return err
	}
	if err := r.storeNumber(ctx, c, number); err != nil {
		return err
	}
	r.number, r.chained = number, false // a write that fails may still arrive, so its number is not used again
	if err := r.objects.writeIndex(ctx, number, next); err != nil {
		return err
	}
	d.Changed, d.Removed = nil, nil
	r.last, r.stored = next, maps.Clone(r.logs)
	r.resumed, r.chained, r.advanced = true, true, false
	return nil
}
