package follower

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/fetchclient"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/invariants"
	"gregor/log"
	"gregor/log/diskroom"
)

// throttlePause is how long a throttled partition stays out of the session before the rate is checked again.
const throttlePause = 100 * time.Millisecond

// roomPause is how long a partition waits after the disk could not spare room for it. Each attempt of a rebuild
// fetches and writes as much as fits.
const roomPause = 30 * time.Second

// partition is a replica while it follows one leader under one epoch. The next epoch gets a new partition, so nothing
// that was learned or asked under this one carries over.
type partition struct {
	*replica.Partition
	follower *log.Follower
	epoch    int32
	fetcher  *fetcher

	// Manager.Stats reads these.
	leaderHigh atomic.Int64 // the high watermark of the last response that confirmed the log, -1 before it
	failed     atomic.Bool
	dispute    atomic.Pointer[disputeError] // set while the leader lacks committed records of this log

	// The rest belongs to the goroutine of the fetcher.
	fetchclient.Entry
	leaderStart int64
	// storedStart is the log start that the leader is told. A DeleteRecords takes it for durable.
	storedStart int64
	agrees      bool // the log is known to be a prefix of the leader's
	confirmed   bool // the last response for it had neither an error nor a diverging epoch
	compared    bool // compareEpochs has found nothing against the last epoch
	covered     bool // the Keeper has been told that the leader has all records of the log
	caughtUp    bool // Config.CaughtUp has been called
	marked      bool // the log needed a rebuild from the start; see awaitsRebuild
	overtaken   bool // a copy has failed with errOvertaken, and nothing has been fetched since
	dropped     bool
	watching    bool // it waits for a sync
	movingStart bool
	slowDisk    bool // the last wait for its disk took longer than diskPatience
	waitsSince  time.Time
	retry       fetchclient.Backoff
	due         time.Time
	movedAt     time.Time // when it came from another fetcher
	awaitsRoom  *jobs.Job // nil until the disk could not spare room for it

	// lastResponseBytes is the size of all records in the last response that has named the partition.
	lastResponseBytes int

	answeredOn int64           // the fetcher's connection when the leader last sent records or a high watermark
	unsynced   []unsyncedWrite // oldest first
	syncBegan  time.Time       // zero unless a sync is being timed
}

func newPartition(r *replica.Partition, follower *log.Follower, epoch int32, f *fetcher) *partition {
	p := &partition{Partition: r, follower: follower, epoch: epoch, fetcher: f}
	p.Entry, p.marked = fetchclient.NewEntry(r.Topic.Name, r.Topic.ID, r.Index, epoch), r.Log.NeedsRebuild()
	p.leaderHigh.Store(-1)
	return p
}

// Wake implements log.Waiter.
func (p *partition) Wake() { p.fetcher.inbox.post(event{kind: woken, partition: p, at: time.Now()}) }

// lastEpoch returns the newest leader epoch of the log, or NoEpoch.
func (p *partition) lastEpoch() int32 {
	if epoch, ok := p.Log.LatestEpoch(); ok {
		return epoch
	}
	return replica.NoEpoch
}

// resume puts a partition into the session at its log end. Until that is durable, it fetches ahead or waits.
func (f *fetcher) resume(ctx context.Context, p *partition) {
	f.pause(p)
	end := p.Log.EndOffset()
	claim := f.watchSync(p, end)
	leaves := f.belongsElsewhere(p)
	if claim == end {
		p.endWait()
	} else if leaves || !f.mayFetchAhead(p) {
		f.awaitSync(p)
		return
	}
	lastEpoch := p.lastEpoch()
	if err := p.checkClaim(claim); err != nil {
		f.fail(p, err)
		return
	}
	if !p.agrees && lastEpoch == replica.NoEpoch {
		// Old message formats have no epochs to compare, so only what was committed is known to agree.
		p.agrees = true
		if high := max(p.Log.HighWatermark(), p.Log.StartOffset()); high < end {
			f.truncate(ctx, p, high)
			return
		}
	}
	if !p.agrees && election.Jumped(lastEpoch, p.epoch) && !slices.Contains(p.Leadership().ISR, f.NodeID) {
		// Restored metadata may have given out an epoch twice, so equal epochs prove nothing about uncommitted records.
		if high := max(p.Log.HighWatermark(), p.Log.StartOffset()); high < end {
			f.truncate(ctx, p, high)
			return
		}
	}
	if p.agrees && claim == end && p.awaitsRebuild() {
		f.startCopier(ctx, p)
		return
	}
	if leaves {
		f.drop(p)
		f.switchFetcher(p)
		return
	}
	if !p.movingStart {
		p.storedStart = p.Log.StartOffset()
	}
	if p.confirmed && !p.covered && p.leaderStart <= p.Log.StartOffset() {
		p.covered = true
		f.Keeper.Agrees(p.Partition)
	}
	f.followStart(ctx, p)
	f.join(p, claim, end, lastEpoch)
}

// join puts a partition into the session. Its log is durable up to claim, and ends at end.
func (f *fetcher) join(p *partition, claim, end int64, lastEpoch int32) {
	if invariants.Enabled {
		f.assertClaim(p, claim)
	}
	at := fetchclient.Position{Offset: claim, LastEpoch: lastEpoch, LogStart: p.storedStart,
		HighWatermark: fetchclient.NoHighWatermark}
	if claim < end {
		at.ReadOffset = end
		f.ahead[p] = struct{}{}
		p.watching = true
		p.beginWait(time.Now())
	}
	if claim != p.At.Offset {
		f.drained = false
	}
	if s := f.Settings(); s.Replication.RackAwareFetch && s.Rack != "" && !p.Topic.Internal {
		// The leader then responds as soon as its high watermark is higher, which costs another round per write and
		// only helps consumers that read from this replica.
		at.HighWatermark = p.leaderHigh.Load()
	}
	f.session.Put(p, at, !p.confirmed)
	f.hurry = f.hurry || !p.confirmed
	if !p.agrees {
		f.unverified[p] = struct{}{}
	}
	if f.throttled(p) && !f.inSync(p) {
		f.limited[p] = struct{}{}
	}
}

// awaitsRebuild reports whether the log must not be fetched for. A damaged log may be as long as the leader's. A fetch
// would then admit it to the ISR, where it would hold up producers for as long as it is copied.
func (p *partition) awaitsRebuild() bool { return p.marked && p.Log.NeedsRebuild() }

// checkClaim returns nil if the leader may be told that the log is durable up to end, which was read before the call.
func (p *partition) checkClaim(end int64) error {
	switch {
	case p.Log.Err() != nil:
		return p.Log.Err()
	case p.Leadership().Follower != p.follower:
		return log.ErrNotFollower // end may include records of another leader
	case p.Log.DurableEnd() < end:
		return log.ErrClosed // nothing else ends a watch early
	}
	return nil
}

// pause takes a partition out of the session and out of every set.
func (f *fetcher) pause(p *partition) {
	f.session.Remove(p)
	p.watching = false
	for _, s := range [...]set{f.awaited, f.late, f.delayed, f.unverified, f.limited, f.ahead} {
		delete(s, p)
	}
}

func (f *fetcher) drop(p *partition) {
	f.pause(p)
	f.forgetWrites(p, math.MaxInt64)
	p.dropped = true
	p.Log.Unwatch(p)
}

// fail pauses a partition for its backoff.
func (f *fetcher) fail(p *partition, err error) {
	now := time.Now()
	p.endWait()
	p.confirmed = false
	p.failed.Store(true)
	if errors.Is(err, errOvertaken) && !p.overtaken {
		p.overtaken, p.retry = true, fetchclient.Backoff{} // the copy has worked since the earlier failures
	}
	due := p.retry.Next(now, f.conf().FetchBackoff)
	if diskroom.Lacks(err) {
		due = max(due, roomPause)
	}
	f.delay(p, now.Add(due))
	switch {
	case errors.Is(err, log.ErrNoSpace), errors.Is(err, log.ErrOffline): // the disk alarm and the log report these
	case transient(err) && !p.retry.Persistent(now):
	case !f.partitionLog.Allow():
	case errors.As(err, new(*disputeError)):
		f.logger.Error("replica does not follow its leader", "partition", p.ID(), "error", err)
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		f.logger.Error("the leader denies this follower CLUSTER_ACTION or DESCRIBE; add this broker's user to super.users there",
			"partition", p.ID())
	default:
		f.logger.Warn("cannot replicate the partition, retrying", "partition", p.ID(), "leader_epoch", p.epoch,
			"offset", p.Log.EndOffset(), "error", err)
	}
}

// transient reports whether an error is normal while the brokers learn of a controller's decision one by one, or when
// the leader has deleted the next records of a copy.
func transient(err error) bool {
	return slices.ContainsFunc([]error{
		kerr.UnknownLeaderEpoch, kerr.FencedLeaderEpoch, kerr.NotLeaderForPartition, kerr.UnknownTopicOrPartition,
		kerr.UnknownTopicID, kerr.InconsistentTopicID, log.ErrNotFollower, log.ErrClosed, context.Canceled,
		errOvertaken,
	}, func(target error) bool { return errors.Is(err, target) })
}

func (f *fetcher) delay(p *partition, until time.Time) {
	f.pause(p)
	if len(f.delayed) == 0 || until.Before(f.nextDue) {
		f.nextDue = until
	}
	p.due = until
	f.delayed[p] = struct{}{}
}

// resumeDue resumes the delayed partitions whose time has come.
func (f *fetcher) resumeDue(ctx context.Context, now time.Time) {
	if len(f.delayed) == 0 || now.Before(f.nextDue) {
		return
	}
	delayed := f.delayed
	f.delayed = set{}
	for p := range delayed {
		// Partitions that failed in the same response are due microseconds apart, and should share a request.
		if p.due.Sub(now) < time.Millisecond {
			f.resume(ctx, p)
		} else {
			f.delay(p, p.due)
		}
	}
}

// throttled reports whether the bytes of a partition count towards follower.replication.throttled.rate.
func (f *fetcher) throttled(p *partition) bool {
	return p.Topic.Config().FollowerThrottled.Has(p.Index, f.NodeID)
}

// inSync reports whether the replica is in the ISR or about to join it. Throttling it then would delay producers.
func (f *fetcher) inSync(p *partition) bool {
	high := p.leaderHigh.Load()
	return high >= 0 && p.Log.EndOffset() >= high || slices.Contains(p.Leadership().ISR, f.NodeID)
}

// applyThrottle leaves the limited partitions out of the next request if they have used up the rate.
func (f *fetcher) applyThrottle(now time.Time) {
	if len(f.limited) == 0 || !f.throttle.Exceeded(now) {
		return
	}
	for p := range f.limited {
		f.delay(p, now.Add(throttlePause))
	}
}
