package isrchange

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
)

const (
	checkInterval = 250 * time.Millisecond
	// suspectInterval applies to the partitions in which producers may be waiting for a broker that does not respond.
	suspectInterval = 25 * time.Millisecond
	// An idle partition is part of one in sweepChecks checks on average, although no rule should need that.
	sweepChecks            = int(time.Minute / checkInterval)
	minBackoff, maxBackoff = 10 * time.Millisecond, 500 * time.Millisecond
)

// Config is what a Sender uses.
type Config struct {
	Replicas *replica.Manager
	Cluster  *cluster.Cache
	Liveness *liveness.Monitor // may be nil
	Tree     meta.Tree
	// Peers reaches a controller on another broker. Stop closes it.
	Peers cluster.Client
	// Local serves the request while this broker is the controller.
	Local func(context.Context, *kmsg.AlterPartitionRequest) *kmsg.AlterPartitionResponse
	// BrokerEpoch returns the epoch of this broker's registration.
	BrokerEpoch func() int64
	Jobs        *jobs.Supervisor
	Logger      *slog.Logger
}

// Sender connects the leaders on this broker to the controller.
type Sender struct {
	config  Config
	stop    context.CancelFunc
	running sync.WaitGroup

	checkNow, sendNow, excludeNow chan struct{}

	mu        sync.Mutex
	led       map[*replica.Partition]struct{} // the replicated partitions that this broker leads
	unsettled map[*replica.Partition]struct{} // those that have asked for a check
	due       map[*replica.Partition]struct{} // those that may have a proposal
	excluding map[*replica.Partition]struct{} // those that may have a pending exclusion

	// unanswered has the proposals that were sent without a result; for the sending goroutine only.
	unanswered map[*isr.Proposal]bool
}

// change is a proposal on its way.
type change struct {
	*isr.Proposal
	partition *replica.Partition
}

// Start makes the replica manager replicate and returns its Sender. It must be called before the broker joins its
// cluster.
func Start(c Config) *Sender {
	ctx, stop := context.WithCancel(context.Background())
	s := &Sender{
		config: c, stop: stop, checkNow: make(chan struct{}, 1), sendNow: make(chan struct{}, 1),
		led: map[*replica.Partition]struct{}{}, due: map[*replica.Partition]struct{}{},
		unsettled:  map[*replica.Partition]struct{}{},
		excludeNow: make(chan struct{}, 1), excluding: map[*replica.Partition]struct{}{},
	}
	peers := replica.Peers{Health: s.health, Paused: c.Liveness.PausedSince, Propose: s.propose, Check: s.checkSoon}
	if tree, shared := c.Tree.(syncer); shared {
		peers.Exclude = s.exclude
		s.running.Go(func() { s.storeExclusions(ctx, tree) })
	}
	c.Replicas.Connect(peers)
	c.Replicas.Observe(replica.Observer{ReplicaChanged: s.replicaChanged, TopicRemoved: s.topicRemoved})
	c.Liveness.Subscribe(func() { signal(s.checkNow) })
	s.running.Go(func() { s.checkFollowers(ctx) })
	s.running.Go(func() { s.sendProposals(ctx) })
	return s
}

// Stop ends the goroutines.
func (s *Sender) Stop() {
	s.stop()
	s.running.Wait()
	s.config.Peers.Close()
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (s *Sender) health(broker int32) isr.Health {
	switch {
	case !s.config.Cluster.Snapshot().IsLive(broker):
		return isr.Unregistered
	case s.config.Liveness.State(broker) != liveness.Healthy:
		return isr.Suspected
	}
	switch disks := s.config.Liveness.Troubled(); {
	case disks[broker].Cause == diskwatch.Lagging:
		return isr.Slow
	case len(disks) == 0 || !disks[s.config.Replicas.NodeID()].Stores(): // the fault may be common to all
	case disks[broker].Level == diskwatch.Stalled:
		return isr.Stalled
	case disks[broker].Level == diskwatch.Recovering:
		return isr.Recovering
	}
	if s.config.Liveness.Pausing(broker) {
		return isr.Slow
	}
	return isr.Healthy
}

func (s *Sender) propose(p *replica.Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.due[p] = struct{}{}
	signal(s.sendNow)
}

func (s *Sender) replicaChanged(p *replica.Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := p.Leadership(); !l.IsLeader || !l.Replicated() {
		delete(s.led, p)
		return
	}
	s.unsettled[p] = struct{}{}
	if s.led[p] = struct{}{}; len(s.led) == 1 {
		signal(s.checkNow)
	}
}

func (s *Sender) topicRemoved(t *replica.Topic, _ bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range t.Partitions() {
		delete(s.led, p)
	}
}

func (s *Sender) sendProposals(ctx context.Context) {
	job := s.config.Jobs.Job(jobs.Spec{
		Symptom: "the ISR cannot be changed, and producers with acks=all may have to wait",
		Fix:     jobs.FixMetadata,
		Quiet:   time.Second,
	})
	var delay backoff.Backoff
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.sendNow:
		case <-retry:
		}
		changes := s.takeDue()
		_ = job.Do(ctx, func(ctx context.Context) error { return s.store(ctx, changes) })
		if s.keepPending(changes) {
			retry = time.After(delay.Next(minBackoff, maxBackoff))
		} else {
			retry = nil
			delay.Reset()
			job.Forget()
		}
	}
}

// takeDue returns the waiting proposals, with those of a topic next to each other.
func (s *Sender) takeDue() (changes []change) {
	s.mu.Lock()
	due := slices.Collect(maps.Keys(s.due))
	clear(s.due)
	s.mu.Unlock()
	for _, p := range due {
		if proposal := p.Proposal(); proposal != nil && s.config.Replicas.Catalog().ByName(p.Topic.Name) == p.Topic {
			changes = append(changes, change{proposal, p})
		}
	}
	slices.SortFunc(changes, compareChanges)
	return changes
}

// keepPending logs the changes that are stored and makes the undecided ones due again. It reports whether there are any
// of those.
func (s *Sender) keepPending(changes []change) bool {
	var settled []change
	unanswered := map[*isr.Proposal]bool{}
	for _, c := range changes {
		if c.partition.Proposal() != c.Proposal {
			settled = append(settled, c)
			continue
		}
		unanswered[c.Proposal] = true
		s.mu.Lock()
		s.due[c.partition] = struct{}{}
		s.mu.Unlock()
	}
	s.unanswered = unanswered
	s.logRemovals(settled)
	return len(unanswered) > 0
}

// logRemovals writes one line for each broker and reason, which only the leader knows.
func (s *Sender) logRemovals(changes []change) {
	type cause struct {
		broker int32
		reason isr.Reason
	}
	removed := map[cause][]*replica.Partition{}
	for _, c := range changes {
		for broker, reason := range c.Leaving {
			if l := c.partition.Leadership(); l.Epoch == c.LeaderEpoch && !slices.Contains(l.ISR, broker) {
				removed[cause{broker, reason}] = append(removed[cause{broker, reason}], c.partition)
			}
		}
	}
	for c, partitions := range removed {
		s.config.Logger.Warn("follower is removed from the ISR", "broker", c.broker, "reason", c.reason,
			"partitions", len(partitions), "first", partitions[0].ID().String())
	}
}
