package fetch

import (
	"sync"
	"time"

	"gregor/broker/internal/records/fetch/sessioncache"
	"gregor/log"
)

// A session sets a partition aside when the client has all its records and knows its offsets. The partition is read
// again after an append, after Log.WakeAll, when a request names it, or when the sweep of the session reaches it. So
// whatever else can change the result of a read must call WakeAll.

// idlePartitions is what a session keeps for the partitions that it has set aside.
type idlePartitions struct {
	// These belong to the request that uses the session.
	terms   terms
	topics  map[string]int // counts the partitions of each topic, if rights have to be checked for it
	spare   []*idleWatch   // memory for changed
	entries []*sessioncache.Entry

	wantsBacklog bool // see protocol.BacklogTag; it also belongs to that request

	mu          sync.Mutex
	changed     []*idleWatch
	wake        func() // of the request that waits, or nil
	lastRequest time.Time
}

// terms are the parts of a request that apply to all its partitions, and can change the result of reading an idle one.
type terms struct {
	sender     sender
	version    int16
	rack       string
	restricted bool
}

// resumeSession recalls the idle partitions that the request has to read. For the others it repeats a follower's
// claims.
func (f *fetch) resumeSession() {
	attachment := f.session.Attachment()
	if attachment == nil {
		return
	}
	if *attachment == nil {
		*attachment = &idlePartitions{topics: map[string]int{}}
	}
	f.idle = (*attachment).(*idlePartitions)
	if t := (terms{f.sender, f.client.Version, f.rack, !f.req.Unrestricted()}); t != f.idle.terms {
		f.idle.terms = t
		f.session.RecallAll()
	}
	f.recallDenied()
	f.session.Sweep(f.arrived)
	f.session.Recall(f.idle.takeChanged(f.arrived, nil))
}

// recallChanged adds the idle partitions that have changed to a request that waits, and reports whether there were any.
// The next change wakes the request.
func (f *fetch) recallChanged() bool {
	if f.idle == nil {
		return false
	}
	changed := f.idle.takeChanged(f.arrived, f.wake)
	if len(changed) > 0 {
		f.session.Recall(changed)
		f.listPartitions(true)
	}
	return len(changed) > 0
}

// takeChanged returns the partitions that have changed since the last call, in memory that the next call uses again.
func (s *idlePartitions) takeChanged(request time.Time, wake func()) []*sessioncache.Entry {
	s.mu.Lock()
	changed := s.changed
	s.changed, s.lastRequest, s.wake = s.spare, request, wake
	s.mu.Unlock()
	s.entries = s.entries[:0]
	for _, w := range changed {
		if w.entry != nil {
			s.entries = append(s.entries, w.entry)
		}
	}
	clear(changed)
	s.spare = changed[:0]
	return s.entries
}

// stopWaiting keeps changes from waking the connection of a request that has ended. s may be nil.
func (s *idlePartitions) stopWaiting() {
	if s != nil {
		s.mu.Lock()
		s.wake = nil
		s.mu.Unlock()
	}
}

// isIdle reports whether the last read has found nothing to send, and no offset that can move without an append.
func (p *partitionFetch) isIdle() bool {
	return p.errorCode == 0 && p.withheld == nil && !p.diverging && !p.redirected && p.size() == 0 && p.MaxBytes > 0 &&
		p.FetchOffset == p.highWatermark && p.FetchOffset == p.lastStable && p.FetchOffset == p.partition.Log.EndOffset()
}

// setAside sets the i-th partition aside, unless it has changed since it was read.
func (f *fetch) setAside(i int) {
	p := f.parts[i]
	l, next := p.partition.Log, p.FetchOffset+1
	w := &idleWatch{session: f.idle, entry: p.entry, log: l, forConsumer: !p.forFollower()}
	// The watches come first, so that a change is either seen below or wakes them.
	var changed bool
	if w.forConsumer {
		changed = l.Watch((*appendWatch)(w), next, log.ToLogEnd) || l.Watch(w, next, log.ToHighWatermark)
	} else {
		changed = l.Watch(w, next, log.ToLogEnd)
	}
	if changed || !f.isAsRead(p) || !w.forConsumer && !p.partition.KeepClaim(f.claim(p), w) {
		w.Cancel()
		w.unwatch(l) // in case a Wake came between the two watches
		return
	}
	if f.idle.terms.restricted && f.sender.replicaID < 0 {
		w.topic = p.topic.Name
		f.idle.topics[w.topic]++
	}
	f.session.SetAside(i, w, f.arrived)
}

// isAsRead reports whether all that the last read of p has depended on is unchanged, apart from appends.
func (f *fetch) isAsRead(p *partitionFetch) bool {
	l := p.partition.Log
	return p.partition.Leadership() == p.leadership && p.topic.Config() == p.config &&
		l.StartOffset() == p.logStart && l.HighWatermark() == p.highWatermark &&
		f.findTopic(p) == p.topic && p.topic.Partition(p.partition.Index) == p.partition
}

// idleWatch waits for the next change of a partition that is set aside. For a follower it is also the standing claim.
// It is used once, because a log may still wake it after it has been cancelled.
type idleWatch struct {
	session     *idlePartitions
	forConsumer bool

	// These belong to the request that uses the session.
	entry *sessioncache.Entry // nil after Cancel
	topic string              // its key in session.topics, if it is counted there

	// These are guarded by session.mu.
	reported bool      // it has been added to session.changed, or need not be
	log      *log.Log  // nil once it has ended, so that an abandoned session keeps no deleted log in memory
	repeated time.Time // the last request before it ended
}

// Wake implements log.Waiter.
func (w *idleWatch) Wake() { w.end(true) }

// End implements isr.StandingClaim.
func (w *idleWatch) End() { w.end(true) }

// Cancel implements sessioncache.Watch.
func (w *idleWatch) Cancel() {
	w.end(false)
	w.entry = nil
	if topics := w.session.topics; w.topic != "" {
		if topics[w.topic]--; topics[w.topic] == 0 {
			delete(topics, w.topic)
		}
	}
}

func (w *idleWatch) end(report bool) {
	s := w.session
	s.mu.Lock()
	l, wake := w.log, s.wake
	if l == nil {
		s.mu.Unlock()
		return
	}
	if report && !w.reported {
		s.changed = append(s.changed, w)
	}
	w.reported, w.log, w.repeated = true, nil, s.lastRequest
	s.mu.Unlock()
	if report && wake != nil {
		wake()
	}
	w.unwatch(l)
}

func (w *idleWatch) unwatch(l *log.Log) {
	l.Unwatch(w)
	if w.forConsumer {
		l.Unwatch((*appendWatch)(w))
	}
}

// Repeated implements isr.StandingClaim.
func (w *idleWatch) Repeated() time.Time {
	w.session.mu.Lock()
	defer w.session.mu.Unlock()
	if w.log == nil {
		return w.repeated
	}
	return w.session.lastRequest
}

// appendWatch reports an append to a consumer's session. A request that waits is not woken, since there is nothing to
// read yet, but the next one has to wait for the sync of acknowledged records (see syncWaits).
type appendWatch idleWatch

// Wake implements log.Waiter.
func (w *appendWatch) Wake() {
	w.session.mu.Lock()
	defer w.session.mu.Unlock()
	if !w.reported {
		w.reported, w.session.changed = true, append(w.session.changed, (*idleWatch)(w))
	}
}
