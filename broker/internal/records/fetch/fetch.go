package fetch

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/records/fetch/sessioncache"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/replication/syncbarrier"
	"gregor/broker/internal/replication/wholelog"
	"gregor/internal/limits/quota"
	"gregor/log"
	"gregor/wire"
)

// maxMisfits is how many partitions may have a batch too large for the rest of a consumer's response before it counts as
// full. Each try opens a file, and a consumer can be behind in thousands of partitions.
const maxMisfits = 16

// pauseDoubt is how long after a pause of its process a broker may still have to learn that it was replaced.
const pauseDoubt = 10 * time.Second

// followerSlack is how long a follower may take between a response and its next request.
const followerSlack = 250 * time.Millisecond

// fetch is a request in progress. Only its connection's goroutine uses it; other goroutines wake its watches.
type fetch struct {
	handler  *Handler
	session  *sessioncache.Context
	parts    []*partitionFetch // those of session, by its indexes
	idle     *idlePartitions   // nil without a session
	sender   sender
	req      api.Request // valid until the last Poll or Cancel
	rack     string      // of a consumer that can be sent to another replica
	wake     func()
	client   conversion.Client
	done     <-chan struct{} // closed when the client hangs up or the broker stops
	arrived  time.Time
	deadline time.Time
	minBytes int
	maxBytes int
	barrier  *syncbarrier.Barrier // not nil while the first read waits for syncs
	limit    log.ReadLimit        // for consumers
	metered  bool                 // client quotas apply
	kafkaGo  bool                 // see isKafkaGo

	refusalDecided, refusing bool // see refuses

	emptyBatches emptyBatchRule // for consumers
	turns        turns

	parkedAs int32       // its session in Handler.parked, or 0
	hurried  atomic.Bool // the follower wants the response now

	// tellsBacklog is set while a response with records gets protocol.BacklogTag: the follower has asked for it, and
	// the request has not waited.
	tellsBacklog bool

	// urgent ends the wait: a partition has an error, news other than records, or all that it can return at once.
	urgent    bool
	bytesRead int // by the last read
	bytesOver int // available, but beyond the limits of the response
	misfits   int // see maxMisfits
	bytesKept int // converted and held in memory
	// reserving is the conversion that holds the memory for all in the response, unless it has been released.
	reserving *downConversion

	// patience is how long the request waits at least, because the last read has found only withheld records.
	patience time.Duration

	bytesCopied int  // into memory, to free their files
	outOfFiles  bool // the response takes no more records while files are short
}

// read reads the partitions in order, within the request's size limits. It skips those whose last read is still valid.
func (f *fetch) read() {
	f.bytesRead, f.bytesOver, f.bytesKept, f.urgent = 0, 0, 0, false
	f.bytesCopied, f.misfits, f.outOfFiles, f.patience = 0, 0, false, 0
	f.turns = turns{}
	for i := range f.parts {
		p := f.parts[i]
		if p.partition != nil && !p.current {
			f.readPart(i)
		}
		f.bytesRead += p.size()
		failed := p.errorCode != 0 && !p.failedInStore()
		full := p.size() >= int(p.MaxBytes) && p.withheld == nil
		// A log whose disk has failed gets no more records, and a watch on it would fire again and again.
		offline := p.partition != nil && p.partition.Log != nil && p.partition.Log.Err() != nil
		if failed || full || offline || p.diverging || p.redirected || p.inOlderSegment() {
			f.urgent = true
		}
	}
	if f.bytesRead > 0 {
		f.patience = 0
	}
}

func (f *fetch) readPart(i int) {
	p := f.parts[i]
	p.errorCode, p.diverging, p.redirected, p.exhausted = 0, false, false, false
	p.remote.unwatch()
	p.remote, p.aborted, p.withheld = remoteState{}, nil, nil
	p.leadership, p.config, p.limit = p.partition.Leadership(), p.topic.Config(), f.limit
	var err error
	switch {
	case f.sender.follows(p.leadership):
		p.limit = log.ToLogEnd
		err = f.readForFollower(i)
	case f.sender.replicaID == futureID && f.idle == nil && f.req.May(api.ClusterAction, api.Cluster()):
		p.limit = log.ToLogEnd
		err = f.readForComparison(p)
	default:
		err = f.readForConsumer(p)
		if f.mayBeBehind(p, err) {
			p.diverging = false
			err = kerr.NotLeaderForPartition
		}
		if log.MayBeRepaired(err) {
			p.release()
			err = f.withholdAll(p, err)
		}
	}
	if err != nil {
		p.release()
		p.fail(f.readError(p, err))
	}
	if p.errorCode == kerr.OffsetMovedToTieredStorage.Code {
		p.readWatermarks() // the follower needs the log start to begin anew
	}
}

// mayBeBehind reports whether the consumer's offset may be in the log of a leader other than this broker. Calling it
// out of range would make the consumer reset it, and so skip or repeat records.
func (f *fetch) mayBeBehind(p *partitionFetch, err error) bool {
	rejected := p.diverging || errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, log.ErrOffsetOutOfRange)
	if !rejected {
		return false
	}
	// A follower may lack records at either end, and some clients believe it without asking the leader.
	if !p.leadership.IsLeader && f.sender.replicaID != debuggerID {
		return true
	}
	if p.FetchOffset < p.partition.Log.StartOffset() {
		return false
	}
	// A follower that has missed a fetch may have been elected. If it has failed instead, it soon leaves the ISR.
	if !p.partition.FollowedSince(time.Now().Add(-f.handler.settings().Replication.FetchWaitMax - followerSlack)) {
		return true
	}
	paused := f.handler.pausedSince
	return f.handler.gate.Refuses(p.partition) || f.mayHaveSuccessor(p) ||
		p.leadership.Replicated() && paused != nil && paused(time.Now().Add(-pauseDoubt)) > 0
}

// readRecords reads at most maxBytes of a partition, up to p.limit, and its watermarks. Only a partition that follows
// records of another is left for the next fetch.
func (f *fetch) readRecords(p *partitionFetch, maxBytes int) error {
	l := f.logOf(p)
	p.readable = l.Readable(p.limit)
	from := p.readOffset()
	optional := f.bytesRead > 0 && l.LocalStart() <= from && from < p.readable
	short := optional && l.ShortOfFiles()
	if short && f.outOfFiles || optional && f.misfits >= maxMisfits && f.satisfied() {
		p.readWatermarks()
		return nil
	}
	if f.bytesRead > 0 && l.Crowded(from) || optional && f.outOfTime(l) {
		p.readWatermarks()
		f.urgent = true
		return nil
	}
	slice, err := f.slice(p, l, max(min(f.maxBytes-f.bytesRead, maxBytes), 0))
	p.slice = slice
	if size := p.size(); size > 0 && f.bytesRead+size < f.minBytes && f.outOfTime(l) {
		f.urgent = true // the slice may have been cut short, and no append would wake the fetch for the rest
	}
	if err == nil {
		err = f.orderAborted(p)
	}
	if err == nil {
		err = p.leaveOutTrimmed()
	}
	if from < l.LocalStart() {
		err = f.settleRemote(p, err)
	} else if short && err == nil && p.copied == nil {
		f.giveUpFile(p)
	}
	if err == nil && p.size() == 0 {
		return l.Err() // the response does not wait, so without an error the client would ask again at once
	}
	return err
}

// readError returns what the client is told about a failed read.
func (f *fetch) readError(p *partitionFetch, err error) error {
	if errors.Is(err, log.ErrClosed) && p.partition.Topic.Deleted() {
		return unknownTopic(f.client.Version, nil)
	}
	return err
}

// slice reads at most left bytes. Only the first partition with data may exceed that.
func (f *fetch) slice(p *partitionFetch, l wholelog.Log, left int) (log.Slice, error) {
	if f.client.Version < batchVersion {
		return f.legacySlice(p, l, left)
	}
	first := f.bytesRead == 0
	slice, err := p.fetch(l, log.FetchRequest{Offset: p.readOffset(), MaxBytes: left, MinOne: first})
	if f.mayMeetEmpty(p, &slice) {
		slice.Release()
		slice, err = f.sliceAfterEmpty(p, l, left)
	}
	if err == nil && !first && slice.Size < slice.FirstBatch {
		if slice.FirstBatch > f.maxBytes-f.bytesRead && !p.forFollower() {
			f.misfits++
		}
		f.bytesOver += slice.Size
		slice.Release()
		slice = log.Slice{}
	}
	return slice, err
}

// satisfied reports whether the response can be sent without waiting.
func (f *fetch) satisfied() bool {
	return f.urgent || f.bytesRead+f.bytesOver >= f.minBytes && f.patience == 0 || f.session.Size() == 0
}

// finish builds the response from the last read: all partitions, or in a session those that changed. The response takes
// over the slices.
func (f *fetch) finish() *response {
	body := &response{
		sessionID: f.session.SessionID(),
		committed: f.limit == log.ToLastStable,
		backlog:   f.tellsBacklog && f.bytesRead > 0,
		parts:     make([]*partitionFetch, 0, len(f.parts)),
	}
	hints := leaderhint.Hints{Brokers: f.handler.brokers, Conn: f.req.Conn}
	for i := range f.parts {
		p := f.parts[i]
		if p.withheld != nil {
			f.settleWithheld(p)
		}
		f.redirectToLeader(p)
		if p.errorCode != 0 && f.client.Version >= leaderHintVersion {
			p.leader, p.hinted = hints.For(p.partition, p.errorCode)
		}
		include := f.session.Include(i, sessioncache.Answer{
			HighWatermark: p.highWatermark, LastStableOffset: p.lastStable, LogStartOffset: p.logStart,
			Error: p.errorCode != 0, Records: p.size() > 0 || p.emptyBatch != nil, Redirect: p.diverging || p.redirected,
		})
		switch {
		case p.size() == 0:
		case p.forFollower():
			f.noteReplicated(p)
		default:
			f.noteConsumed(p)
		}
		if include {
			body.parts = append(body.parts, p)
		}
		if f.idle != nil && p.isIdle() {
			f.setAside(i)
		}
	}
	body.leaders = hints.Nodes
	f.session.End()
	return body
}

func (f *fetch) releaseAll() {
	for _, p := range f.parts {
		p.release()
	}
	f.bytesRead = 0
}

// reply responds with the last read, or without partitions if its records would exceed the client's quota.
func (f *fetch) reply() wire.Reply {
	f.idle.stopWaiting()
	if !f.metered || f.bytesRead == 0 || !f.handler.quotas.Any(quota.Consume) {
		return wire.Reply{Body: f.finish()}
	}
	now, quotas, user := time.Now(), f.handler.quotas, f.req.Principal.Name
	exceeded := quotas.Use(quota.Consume, user, f.client.ID, 0, now) > 0
	delay := quotas.Use(quota.Consume, user, f.client.ID, float64(f.bytesRead), now)
	f.req.CountThrottle(quota.Consume, delay)
	// A first batch that is larger than the whole quota would never fit, so the client pays for it afterwards. So does
	// one of version 0, which has no throttle time to explain a response without partitions.
	neverFits := !exceeded && float64(f.bytesRead) > quotas.Window(quota.Consume, user, f.client.ID)
	if delay == 0 || neverFits || f.client.Version == 0 {
		return wire.Reply{Body: f.finish(), Mute: delay}
	}
	quotas.Undo(quota.Consume, user, f.client.ID, float64(f.bytesRead), now)
	f.releaseAll()
	// A throttle time that is rounded to 0 would not explain it either.
	return wire.Reply{Body: &response{sessionID: f.session.Throttle()}, Mute: max(delay, time.Millisecond)}
}
