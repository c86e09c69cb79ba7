package activecontroller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/controlplane/automove"
	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// term is the controller's state under one controller epoch.
type term struct {
	*Controller
	epoch     int32
	announcer *peers.Announcer
	peers     cluster.Client // asks other brokers where their logs end
	// live is the latest reading of the brokers. Clients and brokers hear of it once the leaders follow it.
	live atomic.Pointer[cluster.Snapshot]
	// legacy are the brokers whose latest known registration lacks election.Capability.
	legacy atomic.Pointer[[]int32]

	// stale has the epochs, by broker, of the registrations whose listeners accept no connection; see findStale.
	stale sync.Map

	// vouched says that meta.ELREpochPath has the epoch of this term.
	vouched atomic.Bool
	// sawOffline says that a replica has been reported offline.
	sawOffline atomic.Bool

	ctx     context.Context // ends with the term
	cancel  context.CancelFunc
	running sync.WaitGroup

	// Only the event goroutine uses these.
	announced   *cluster.Snapshot
	listing     metatree.Listing               // the topics at the last handleTopics
	withheld    map[int32]bool                 // brokers of announced that the announcer does not have yet
	backlog     map[string]*work               // by topic
	completing  map[logdir.TopicPartition]bool // reassignments whose leader is being prepared for its move
	toolJobs    map[string]*toolJob            // by path
	comparisons map[logdir.TopicPartition]*comparison
	unsent      map[int32][]*inquiry // by broker
	arrivals    map[int32]time.Time  // when brokers have last registered during this term

	mu          sync.Mutex
	requested   automove.Requests                         // by operators, since package automove last asked
	watches     map[string]func()                         // what stops the watch of each path; nil once the term has ended
	doubtful    []string                                  // topics whose watches may not agree with listing
	posted      []func()                                  // for the event goroutine
	stopping    map[int32]int64                           // the epochs under which brokers have asked for a controlled shutdown
	reassigning map[string]map[int32]controller.Partition // only their assignments are current
	// removed has the replicas that are still to be deleted, by topic. Only the event goroutine changes it, and so
	// reads it without mu.
	removed map[string]map[replicaID]bool
}

func newTerm(c *Controller) *term {
	t := &term{
		Controller: c, epoch: c.control.Epoch(), peers: cluster.NewClient(c.cluster, c.dialer),
		backlog: map[string]*work{}, removed: map[string]map[replicaID]bool{},
		completing: map[logdir.TopicPartition]bool{}, toolJobs: map[string]*toolJob{},
		comparisons: map[logdir.TopicPartition]*comparison{}, unsent: map[int32][]*inquiry{},
		arrivals: map[int32]time.Time{},
		watches:  map[string]func(){}, stopping: map[int32]int64{}, reassigning: map[string]map[int32]controller.Partition{},
	}
	t.legacy.Store(new([]int32))
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// Activate starts the controller's work after an election: it reads everything, elects leaders among the live brokers
// and tells them all.
func (c *Controller) Activate(ctx context.Context) (err error) {
	defer c.replicas.Locks().LockAll()()
	t := newTerm(c)
	if t.epoch < 0 {
		t.end()
		return controller.ErrNotController // it has resigned since the election
	}
	paths := []string{
		meta.BrokersPath, meta.TopicsPath, meta.DeleteTopicsPath, meta.ReassignmentPath, meta.PreferredElectionPath,
		meta.ISRChangesPath, meta.LogDirEventsPath,
	}
	if c.settings().InQuorum() {
		paths = append(paths, metanode.RemovedPath)
	}
	if err = t.watch(paths...); err == nil {
		err = t.start(ctx)
	}
	if err != nil {
		t.end()
		return err
	}
	for _, path := range paths {
		c.events.Notify(path)
	}
	t.running.Go(t.balanceLeaders)
	for _, s := range sidelines() {
		t.running.Go(func() { t.avoid(s) })
	}
	return nil
}

// Deactivate ends the controller's work, if c is active. The next controller continues unfinished deletions.
func (c *Controller) Deactivate() {
	if t := c.term.Load(); t != nil {
		t.end()
	}
}

func (t *term) start(ctx context.Context) error {
	live, err := t.readBrokers(ctx)
	if err != nil {
		return err
	}
	t.setLive(live)
	var stored []controller.Topic
	err = retryConflicts(func() (err error) {
		stored, err = t.loadAndElectAll(ctx)
		return err
	})
	if err != nil {
		return err
	}
	for i := range stored {
		if !stored[i].Deleting || !t.topics.DeletionEnabled() {
			t.trackReassignments(stored[i].Name, stored[i].Partitions)
		}
	}
	t.announcer = peers.New(peers.Config{
		ControllerID: t.nodeID, ControllerEpoch: t.epoch, Topics: announcements(wholeTopics(stored), noneOffline),
		Dialer: t.dialer, Answered: t.handleResponse, Logger: t.logger,
	})
	t.term.Store(t)
	if err := t.publishBrokers(ctx, live); err != nil {
		return err
	}
	t.fence.SetControllerEpoch(t.epoch)
	if err := t.replaceCatalog(ctx, stored); err != nil {
		return err
	}
	t.fence.SetInformed()
	t.announceBrokers(live) // after the deletions have started, so that no broker is told to lead those topics again
	t.completeReassignments(topics.Names(stored))
	if err := t.watchTopics(topics.Names(stored)); err != nil {
		return err
	}
	t.logger.Info("this broker is the controller",
		"controller epoch", t.epoch, "topics", len(stored), "brokers", len(live.Brokers))
	return nil
}

func (t *term) loadAndElectAll(ctx context.Context) ([]controller.Topic, error) {
	stored, err := t.control.Load(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the topics: %w", err)
	}
	if err := t.distrustForeignELRs(ctx, stored); err != nil {
		return nil, fmt.Errorf("checking the eligible leader replicas: %w", err)
	}
	if t.bumpEpochs {
		t.findStale(ctx, stored)
		if err := t.control.BumpLeaderEpochs(ctx, stored); err != nil {
			return nil, fmt.Errorf("beginning new leader epochs: %w", err)
		}
		t.bumpEpochs = false
	}
	return stored, t.elect(ctx, stored, noneOffline)
}

// noneOffline is the offlineFunc of a new controller. The brokers report their failed disks again.
func noneOffline(*controller.Topic, int32) []int32 { return nil }

func (t *term) end() {
	t.term.Store(nil)
	t.cancel()
	t.running.Wait()
	t.peers.Close()
	t.mu.Lock()
	for _, stop := range t.watches {
		stop()
	}
	t.watches = nil
	t.mu.Unlock()
	if t.announcer != nil {
		t.announcer.Close()
	}
}

// replaceCatalog makes the catalog follow the stored topics, which are all that can be read.
func (t *term) replaceCatalog(ctx context.Context, stored []controller.Topic) error {
	var updates []replica.Update
	found := make(map[string]bool, len(stored))
	for i := range stored {
		topic := &stored[i]
		found[topic.Name] = true
		if topic.Deleting && t.topics.DeletionEnabled() { // otherwise handleDeletions removes the mark
			t.topics.StartDeletion(topic, t.byTool())
			continue
		}
		t.logIfNew(topic)
		t.noteRemovedReplicas(topic)
		t.forgetIfWithoutID(topic.Name)
		updates = append(updates, replica.UpdateOf(topic))
	}
	if err := t.apply(ctx, updates); err != nil {
		return err
	}
	for _, u := range updates {
		if known := t.catalog.ByName(u.Name); known != nil {
			t.replicas.FollowConfig(known, u.Config)
		}
	}
	for _, known := range t.catalog.All() {
		if !found[known.Name] && t.isMissing(ctx, known.Name) {
			t.logger.Warn("topic is not in the metadata any more; its data stays", "topic", known.Name)
			t.replicas.Forget(known)
		}
	}
	return nil
}

// forgetIfWithoutID removes a topic of Kafka before 2.8 from the catalog, so that it is added again with the id that it
// has just been given. A topic that is being served or has an offline replica stays.
func (t *term) forgetIfWithoutID(name string) {
	pinned := func(p *replica.Partition) bool { return p.Leadership().IsLeader || p.Err != nil }
	known := t.catalog.ByName(name)
	if known != nil && known.ID == [16]byte{} && !slices.ContainsFunc(known.Partitions(), pinned) {
		t.replicas.Forget(known)
	}
}

// isMissing reports whether a topic is certainly not in the tree. One that cannot be read is served as before.
func (t *term) isMissing(ctx context.Context, name string) bool {
	_, _, err := t.tree.Get(ctx, meta.TopicPath(name))
	return errors.Is(err, meta.ErrNoNode)
}
