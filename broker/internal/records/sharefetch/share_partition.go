package sharefetch

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/sharefetch/deadletter"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/records/sharefetch/sharesession"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
)

// idleTimeout is how long a share partition that nobody uses stays loaded, at least.
const idleTimeout = 5 * time.Minute

// errReload is for a share partition that was unloaded because it was unused or out of date. A fetch loads it again.
var errReload = kafkaerr.New(kerr.NotLeaderForPartition, "The share partition has been unloaded. Fetch again.")

// sharePartition drives the machine of one group and partition, from its load until it is unloaded. It is never used
// again after that: the next fetch makes a new one.
type sharePartition struct {
	handler   *Handler
	key       sharestate.Key
	partition *replica.Partition
	ctx       context.Context // ends when the share partition is unloaded
	cancel    context.CancelFunc
	waiting   queue

	mu          sync.Mutex
	machine     *sharepartition.Partition // nil while loading
	settings    *config.ShareGroup        // as the machine has them
	unloaded    error                     // what requests are told; nil until then
	leaderEpoch int32
	stateEpoch  int32
	stored      knownState
	verifying   bool // the stored state is being compared with this one
	paused      bool // no record is acquired until that is done
	abandoned   bool // the group has had no session at some time since the last fetch
	lastUsed    time.Duration
	timer       *time.Timer
	timerDue    time.Duration // zero if the timer is not running
	reader      reader
	loading     remoteLoad
	deadLetters *deadletter.Queue
}

// ready reports whether records may be acquired.
func (s *sharePartition) ready() bool { return s.machine != nil && !s.paused }

// readLimit returns how far the group may read.
func (s *sharePartition) readLimit() log.ReadLimit {
	if s.settings.ReadCommitted {
		return log.ToLastStable
	}
	return log.ToHighWatermark
}

// refresh precedes an event. It returns why the share partition cannot be used, or else gives the machine, if that is
// loaded, the current settings and log start.
func (s *sharePartition) refresh() error {
	s.checkLeadership()
	if s.unloaded != nil || s.machine == nil {
		return s.unloaded
	}
	s.machine.Configure(s.readSettings())
	s.followLogStart()
	return nil
}

// readSettings updates s.settings, and returns what the machine needs of them.
func (s *sharePartition) readSettings() sharepartition.Config {
	settings, backoff := s.handler.config.Groups.ShareAndBackoff(s.key.Group)
	s.settings = settings
	return sharepartition.Config{
		LockDuration:  s.settings.LockDuration,
		DeliveryLimit: s.settings.DeliveryLimit,
		MaxLocks:      int(s.settings.MaxRecordLocks),
		Renew:         s.settings.AllowRenew,
		DeadLetters:   s.settings.DeadLetterTopic != "" && s.handler.config.Groups.DeadLetters(),
		Backoff:       backoff.Initial,
		MaxBackoff:    backoff.Max,
	}
}

// checkLeadership unloads the share partition unless this broker has led the partition ever since the load. If the
// leader epoch has grown by more than one, another broker may have changed the state in between.
func (s *sharePartition) checkLeadership() {
	switch l := s.partition.Leadership(); {
	case s.partition.Topic.Deleted():
		s.unload(kerr.UnknownTopicID)
	case !l.IsLeader || l.Epoch != s.leaderEpoch && l.Epoch != s.leaderEpoch+1:
		s.unload(kerr.NotLeaderForPartition)
	default:
		s.leaderEpoch = l.Epoch
	}
}

// apply carries out the effects of an event.
func (s *sharePartition) apply(effects sharepartition.Effects) {
	s.countLoss(unfinished.Deleted, effects.Deleted)
	s.countLoss(unfinished.GivenUp, effects.GivenUp)
	s.countAbsent(effects.Absent)
	if p, ok := effects.Reply.To.(*partitionRequest); ok {
		p.acknowledged(effects.Reply.Err)
	}
	if s.unloaded != nil {
		return
	}
	if effects.Write != nil {
		s.write(effects.Write)
	}
	if len(effects.DeadLetters) > 0 {
		s.deadLetters.Add(effects.DeadLetters)
	}
}

// settle follows an event. It wakes a request if there is something for it, and sets the timer.
func (s *sharePartition) settle() {
	if s.unloaded != nil || s.machine == nil {
		return
	}
	// The admin APIs change the state of groups without members, so nothing is cached for those. A back-off has to
	// outlast the members, so then the next session finds such a change with verify.
	if s.abandoned && s.machine.Idle() && !s.machine.BackingOff() && !s.handler.sessions.HasGroup(s.key.Group) {
		s.unload(errReload)
		return
	}
	s.dispatch()
	due := s.lastUsed + idleTimeout
	if deadline, ok := s.machine.Deadline(); ok {
		due = min(due, max(deadline, 1))
	}
	// A timer that is early finds nothing to do and is set again, which is cheaper than moving it for each request.
	if s.timerDue == 0 || due < s.timerDue {
		s.timerDue = due
		s.timer.Reset(due - s.handler.clock())
	}
}

// dispatch gives the turn to the first waiting request as soon as there are records that it could acquire.
func (s *sharePartition) dispatch() {
	if !s.ready() || s.waiting.empty() {
		return
	}
	if offset, ok := s.nextOffset(); !ok {
		s.waiting.wakeHolders() // see enqueue
	} else if !s.loading.holdsUp(offset) && s.partition.Log.Watch(&s.waiting, offset+1, s.readLimit()) {
		s.waiting.Wake()
	}
}

// tick runs on the timer.
func (s *sharePartition) tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timerDue = 0
	if s.refresh() != nil {
		return
	}
	now := s.handler.clock()
	if now >= s.lastUsed+idleTimeout {
		// Dead letters that cannot be written do not keep an abandoned share partition: its next load resumes them.
		if s.waiting.empty() && !s.machine.BackingOff() && (s.machine.Idle() || !s.handler.sessions.HasGroup(s.key.Group)) {
			s.unload(errReload)
			return
		}
		s.lastUsed = now
	}
	effects := s.machine.Tick(now)
	s.handler.counters.lockTimeouts.Add(effects.Expired)
	s.handler.config.Losses.AddExpiredLocks(s.key.Group, s.partition, effects.Expired, s.settings.LockDuration)
	s.apply(effects)
	s.settle()
}

// deadLettered is told of dead letters that are durable.
func (s *sharePartition) deadLettered(letters []sharepartition.DeadLetter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.apply(s.machine.DeadLettered(letters))
	s.settle()
}

// sessionEnded releases the records of a member.
func (s *sharePartition) sessionEnded(key sharesession.Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// A member that is back already may have acquired records again.
	if s.refresh() != nil || s.handler.sessions.Has(key) {
		return
	}
	s.abandoned = !s.handler.sessions.HasGroup(key.Group)
	if s.machine != nil {
		s.apply(s.machine.ReleaseMember(nil, key.Member))
	}
	s.settle()
}

// leadershipChanged is told of a change of p, which may have replaced s.partition in the catalog.
func (s *sharePartition) leadershipChanged(p *replica.Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p != s.partition {
		s.unload(kerr.NotLeaderForPartition)
	}
	s.checkLeadership()
}

// stop is unload for a caller that does not hold the lock.
func (s *sharePartition) stop(cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unload(cause)
}

// unload takes the share partition out of service. Acknowledgements that are being written still get their outcome.
// Records that are locked are available again after the next load.
func (s *sharePartition) unload(cause error) {
	if s.unloaded != nil {
		return
	}
	s.unloaded = cause
	s.cancel()
	s.handler.loaded.remove(s.key)
	s.partition.Log.Unwatch(&s.waiting)
	if s.machine != nil {
		s.timer.Stop()
		s.deadLetters.Close()
	}
	s.wakeAll()
}

func (s *sharePartition) wakeAll() {
	for !s.waiting.empty() {
		s.waiting.Wake()
	}
}
