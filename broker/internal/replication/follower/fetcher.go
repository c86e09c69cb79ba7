package follower

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/fetchclient"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol"
)

const (
	// diskPatience is how long a fetcher waits for the disk of some partitions before it goes on with the others.
	diskPatience = 100 * time.Millisecond
	// diskPoll is the longest that a leader may park a fetch while the fetcher expects news from a disk.
	diskPoll = 10 * time.Millisecond
	// connectTimeout ends an attempt before TCP's own retries are so far apart that they delay a recovery.
	connectTimeout = 5 * time.Second
)

// The first versions of Fetch that have a feature.
const (
	divergingEpochVersion = 12
	replicaStateVersion   = 15
)

var errNoAddress = errors.New("the controller has not announced its address")

// set is a set of partitions.
type set map[*partition]struct{}

// fetcher copies some partitions from one leader. Each of them is either in the session, or in exactly one of awaited,
// late and delayed.
type fetcher struct {
	*shared
	id          fetcherID
	logger      *slog.Logger
	inbox       inbox
	unreachable atomic.Bool

	// The rest belongs to the goroutine of run.
	conn        *peers.Conn // nil while there is none
	connection  int64       // counts the connections that have ended
	leaderTiers *bool       // nil until the leader has been asked on conn
	reconnect   fetchclient.Backoff
	session     fetchclient.Session[*partition]
	buffer      fetchclient.Buffer
	events      []event         // the last that were taken
	interrupted context.Context // ends when a partition is added
	rounds      int64
	// hurry says that the next fetch must not be parked, because a partition has not heard from the leader yet.
	hurry bool
	// drained says that the last response had no records, and no partition has had a new fetch offset since.
	drained bool

	gate          gate
	unsyncedBytes int // the sum of partition.unsynced

	awaited set // wait for their disk, and the next fetch waits for them
	late    set // wait for a disk that has been slow
	delayed set // wait for their time, the earliest of which is not before nextDue
	nextDue time.Time

	// Subsets of the session.
	unverified set // not known to agree with the leader's log
	limited    set // held back when the throttle is exceeded
	ahead      set // read beyond their durable end

	movingStarts int
	diskSlots    map[string]chan struct{} // by log directory
	copierSlots  chan struct{}

	connectionLog, partitionLog loglimit.Limiter
}

func newFetcher(s *shared, id fetcherID) *fetcher {
	return &fetcher{
		shared:     s,
		id:         id,
		logger:     s.Logger.With("leader", id.leader),
		inbox:      inbox{ready: make(chan struct{}, 1)},
		awaited:    set{},
		late:       set{},
		delayed:    set{},
		unverified: set{},
		limited:    set{},
		ahead:      set{},
		diskSlots:  map[string]chan struct{}{},

		copierSlots: make(chan struct{}, copiersPerLeader),
	}
}

func (f *fetcher) conf() *config.Replication { return &f.Settings().Replication }

func (f *fetcher) run(ctx context.Context) {
	for ctx.Err() == nil {
		f.handleEvents(ctx)
		f.awaitDisks(ctx)
		now := time.Now()
		f.resumeDue(ctx, now)
		f.applyThrottle(now)
		f.buffer.Trim(now)
		if f.session.Len() == 0 {
			f.idle(ctx, now)
		} else if err := f.round(ctx); err != nil {
			f.connectionFailed(ctx, err)
		}
	}
	f.disconnect()
	f.handleEvents(ctx) // removes the last partitions, and with them their watches
}

func (f *fetcher) handleEvents(ctx context.Context) {
	f.events, f.interrupted = f.inbox.take(f.events, interruptDelay(f.session.Len()))
	for _, e := range f.events {
		switch p := e.partition; e.kind {
		case added:
			f.reconnect.Shorten() // the leader may have just returned
			f.resume(ctx, p)
		case removed:
			f.drop(p)
		case written:
			f.written(ctx, p, e.bytes, e.err)
		case woken:
			f.noteWake(p, e.at)
			if p.watching { // a log may also wake a waiter that has stopped waiting
				f.diskDone(ctx, p, nil)
			}
		case truncated:
			f.diskDone(ctx, p, e.err)
		case startMoved:
			f.startMoved(ctx, p, e.err)
		}
	}
}

// awaitDisks waits until the awaited partitions can be fetched again, so that one request acknowledges them all. If
// the leader has no more records for those that are ahead, it also waits until there is something to acknowledge.
func (f *fetcher) awaitDisks(ctx context.Context) {
	if len(f.awaited) == 0 && !f.mustAwaitProgress() {
		return
	}
	patience := time.NewTimer(diskPatience)
	defer patience.Stop()
	for len(f.awaited) > 0 || f.mustAwaitProgress() {
		select {
		case <-f.inbox.ready:
			f.handleEvents(ctx)
		case <-patience.C:
			f.losePatience()
			return
		case <-ctx.Done():
			return
		}
	}
}

// losePatience makes the partitions late that the next fetch waits for.
func (f *fetcher) losePatience() {
	if f.mustAwaitProgress() {
		for p := range f.ahead {
			f.awaitSync(p)
		}
	}
	for p := range f.awaited {
		f.late[p] = struct{}{}
	}
	clear(f.awaited)
}

// idle waits until there may be something to fetch again.
func (f *fetcher) idle(ctx context.Context, now time.Time) {
	wait := fetchclient.KeepLargeBuffer
	if len(f.delayed) > 0 {
		wait = min(wait, f.nextDue.Sub(now))
	}
	select {
	case <-f.inbox.ready:
	case <-time.After(wait):
	case <-ctx.Done():
	}
}

// round takes the next step with the leader. An error concerns the whole connection.
func (f *fetcher) round(ctx context.Context) error {
	if f.conn == nil {
		return f.connect(ctx) // may take long, so the partitions are looked at again before they are fetched
	}
	req := kmsg.NewPtrFetchRequest()
	version, err := f.conn.Version(req)
	if err != nil {
		return err
	}
	if partitions := f.toCompare(); len(partitions) > 0 {
		return f.compareEpochs(ctx, partitions, version)
	}
	if partitions := f.toVerify(version); len(partitions) > 0 {
		return f.verifyEpochs(ctx, partitions)
	}
	f.session.Fill(req, version, f.conf().FetchMaxBytes)
	f.describe(req)
	abandon := f.interrupted
	if time.Duration(req.MaxWaitMillis)*time.Millisecond <= diskPoll {
		abandon = context.Background()
	} else if f.session.Len() >= largeSession && req.SessionEpoch > 0 {
		parked, answered := context.WithCancel(ctx)
		defer answered()
		f.inbox.whileParked(func() { f.hurryLeader(parked, req) })
		defer f.inbox.whileParked(nil)
	}
	kresp, err := f.conn.Poll(ctx, abandon, req, &f.buffer.Bytes)
	if err != nil && abandon.Err() != nil {
		f.disconnect()
		return nil
	}
	if err != nil {
		return err
	}
	resp := kresp.(*kmsg.FetchResponse)
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		f.session.Restart()
		if req.SessionEpoch == 0 {
			return fmt.Errorf("the leader rejects Fetch %d: %w", req.Version, err)
		}
		return nil // the leader has lost the session
	}
	f.connectionWorks()
	f.session.Advance(resp.SessionID)
	f.hurry = f.session.Changed() // they rejoin with the next request
	return f.handleResponse(ctx, resp)
}

// describe sets the fields of a request that concern all partitions.
func (f *fetcher) describe(req *kmsg.FetchRequest) {
	conf := f.conf()
	req.ReplicaID = f.NodeID
	if req.Version >= replicaStateVersion { // kmsg would also write it at older versions, which Kafka rejects
		req.ReplicaState.ID, req.ReplicaState.Epoch = f.NodeID, f.BrokerEpoch()
	}
	req.MinBytes, req.MaxBytes = conf.FetchMinBytes, conf.FetchResponseMaxBytes
	if req.SessionEpoch == 0 {
		req.UnknownTags.Set(protocol.BacklogTag, []byte{1})
	}

	wait := conf.FetchWaitMax
	if conf.FetchMinBytes > 1 {
		// A fetch that waits although there are records confirms only the log end at the previous fetch. So the leader
		// sees this follower up to two waits behind, which must not cost it its place in the ISR.
		wait = min(wait, conf.LagTimeMax/3)
	}
	if len(f.delayed) > 0 {
		wait = min(wait, time.Until(f.nextDue)+time.Millisecond)
	}
	if len(f.awaited)+len(f.late)+len(f.ahead)+f.movingStarts > 0 {
		wait = min(wait, diskPoll)
	}
	if !f.hurry {
		req.MaxWaitMillis = int32(max(wait, 0).Milliseconds())
	}
}

func (f *fetcher) connect(ctx context.Context) (err error) {
	f.conn, err = f.dial(ctx)
	return err
}

func (f *fetcher) dial(ctx context.Context) (*peers.Conn, error) {
	brokers := f.Cluster.Snapshot()
	i, live := brokers.Find(f.id.leader)
	if !live {
		return nil, errNoAddress
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	return f.Dialer.Dial(ctx, brokers.Brokers[i].Node.Endpoints, f.Dialer.Shared.Expect(f.id.leader))
}

// hurryLeader asks the leader to respond to a parked request, until ctx ends. It may run on any goroutine. If it fails,
// the request is interrupted.
func (f *fetcher) hurryLeader(ctx context.Context, parked *kmsg.FetchRequest) {
	if ctx.Err() != nil {
		return
	}
	conn, err := f.dial(ctx)
	if err != nil {
		return
	}
	defer conn.Close()
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.SessionID, req.SessionEpoch = parked.Version, parked.SessionID, protocol.HurryEpoch
	req.ReplicaID, req.ReplicaState = parked.ReplicaID, parked.ReplicaState
	for err == nil {
		if _, err = conn.Do(ctx, req); err == nil {
			err = backoff.Sleep(ctx, hurryRepeat)
		}
	}
}

// disconnect also gives up the session, because a response that has changed it may be lost. The next connection
// may reach another process, so nothing is fetched ahead until that has responded.
func (f *fetcher) disconnect() {
	if f.conn != nil {
		_ = f.conn.Close() // nothing of it is needed any more
		f.conn, f.leaderTiers = nil, nil
	}
	f.connection++
	f.gate.shut()
	for p := range f.ahead {
		f.awaitSync(p)
	}
	f.session.Restart()
	f.hurry = true
}

// connectionFailed waits for the next attempt, which a new partition brings forward.
func (f *fetcher) connectionFailed(ctx context.Context, err error) {
	f.disconnect()
	f.unreachable.Store(true)
	now := time.Now()
	wait := f.reconnect.Next(now, f.conf().FetchBackoff)
	if f.reconnect.Persistent(now) && ctx.Err() == nil && f.connectionLog.Allow() {
		f.logger.Warn("cannot fetch from the leader, retrying; check that it runs and that its inter-broker listener "+
			"can be reached from here", "partitions", f.session.Len(), "error", err)
	}
	select {
	case <-time.After(wait):
	case <-f.interrupted.Done():
	case <-ctx.Done():
	}
}

func (f *fetcher) connectionWorks() {
	if !f.unreachable.Load() {
		return
	}
	if f.reconnect.Persistent(time.Now()) {
		f.logger.Info("fetching from the leader again")
	}
	f.reconnect = fetchclient.Backoff{}
	f.unreachable.Store(false)
}
