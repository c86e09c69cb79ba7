package unfinished

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/meta"
	"gregor/internal/problem"
)

// A check runs every checkInterval. With many offsets or groups it runs less often, which bounds its share of the CPU.
const (
	checkInterval  = 5 * time.Second
	pausePerOffset = 2 * time.Millisecond
)

// firstCheckWithReports shows stored losses soon after a start, but gives the coordinators time to load.
const firstCheckWithReports = 250 * time.Millisecond

// The questions to a leader. askFindings takes a group, or nothing for all. askForget returns the forgotten records.
const (
	askFindings = relay.Question[string, []finding]("backlog.findings")
	askForget   = relay.Question[[]finding, int64]("backlog.forget")
)

// WatcherConfig is what a Watcher needs. All fields are required.
type WatcherConfig struct {
	NodeID      int32
	Tree        meta.Tree
	Catalog     *replica.Catalog
	Groups      *groupcoord.Coordinator
	ShareState  *sharecoord.Client
	GroupConfig *groupconfig.Source
	Maintenance *maintenance.Manager
	Meter       *lag.Meter
	Losses      *Counters
	// Running counts the jobs that workers have acquired from this broker, by group and topic.
	Running func() map[string]map[string]int64
	// Relay is for the Watcher's own questions.
	Relay *relay.Registry
	// HasACLs says that a user who may see a group's problems may lack the right to see its topics.
	HasACLs bool
	Now     func() time.Time
}

// Watcher reports the queues and the unread records that need attention. It is safe for concurrent use.
type Watcher struct {
	WatcherConfig
	readers   readerCache
	reports   reports
	uncounted uncounted
	store     store
	saveDue   chan struct{}
	latest    health.Latest

	checking sync.Mutex
	searches map[lag.Position]lag.NextRecord // of the last check, so that a group that stands still costs no reads

	mu     sync.Mutex
	groups map[string]status // that this broker coordinates, as of the last check
}

// NewWatcher returns a Watcher, and makes r answer the questions of other brokers and of users.
func NewWatcher(r *relay.Registry, c WatcherConfig) *Watcher {
	w := &Watcher{WatcherConfig: c, readers: readerCache{turn: make(chan struct{}, 1)}, saveDue: make(chan struct{}, 1)}
	w.store = store{tree: c.Tree, path: reportsPath(c.NodeID), reports: &w.reports}
	w.register(r)
	return w
}

func wake(due chan<- struct{}) {
	select {
	case due <- struct{}{}:
	default:
	}
}

// Start checks at intervals, and stores the losses, until stop is called.
func (w *Watcher) Start(supervisor *jobs.Supervisor) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { w.runChecks(ctx, supervisor) })
	running.Go(func() { w.runSaves(ctx, supervisor) })
	return func() {
		cancel()
		running.Wait()
	}
}

func (w *Watcher) runChecks(ctx context.Context, supervisor *jobs.Supervisor) {
	job := supervisor.Job(jobs.Spec{
		Symptom: "the unread records of groups and queues cannot be checked",
		Fix:     "check that the brokers may ask each other, which needs CLUSTER_ACTION",
	})
	schedule := jobs.Every(checkInterval)
	if stored, _ := w.answerFindings(ctx, ""); len(stored) > 0 {
		schedule.First = firstCheckWithReports
	}
	var next time.Time
	var err error
	job.Run(ctx, schedule, func(ctx context.Context) error {
		if time.Now().Before(next) {
			return err // a pause is no success
		}
		var offsets int
		offsets, err = w.Check(ctx)
		// The coordinators go through all their groups and offsets even for a broker that leads few partitions.
		offsets = max(offsets, w.countPartitions(), w.countGroups())
		next = time.Now().Add(time.Duration(offsets) * pausePerOffset)
		return err
	})
}

// runSaves stores the first loss of a subscription at once, and further counts at intervals and when ctx ends.
// Retention does not wait for it, because a full disk needs retention even while the metadata is unavailable.
func (w *Watcher) runSaves(ctx context.Context, supervisor *jobs.Supervisor) {
	job := supervisor.Job(jobs.Spec{Symptom: "the report of records deleted unread cannot be stored", Fix: jobs.FixMetadata})
	job.Run(ctx, jobs.Schedule{First: checkInterval, Every: checkInterval, Wake: w.saveDue}, func(ctx context.Context) error {
		if err := w.store.load(ctx); err != nil {
			return err
		}
		return w.store.save(ctx)
	})
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), peerTimeout)
	defer cancel()
	_ = w.store.save(ctx) // the log has a warning for each deletion
}

func (w *Watcher) countPartitions() (n int) {
	for _, t := range w.Catalog.Unsorted() {
		n += len(t.Partitions())
	}
	return n
}

func (w *Watcher) countGroups() (n int) {
	for _, s := range w.Groups.Shards() {
		n += s.Len()
	}
	return n
}

// Problems is the health check. It returns the result of the last Check.
func (w *Watcher) Problems() []problem.Problem { return w.latest.Problems() }

func (w *Watcher) hasGroups() bool {
	return w.Catalog.ByName(replica.OffsetsTopic) != nil || len(w.GroupConfig.WithDeadLetters()) > 0
}

// Check looks at the partitions that this broker leads, and then at the groups that it coordinates. It returns how many
// offsets that took. A silent broker is no error: it may run Apache Kafka or release 0.7, and other checks report one
// that is down.
func (w *Watcher) Check(ctx context.Context) (offsets int, err error) {
	w.checking.Lock()
	defer w.checking.Unlock()
	if !w.hasGroups() {
		w.publish(nil)
		return 0, nil
	}
	if offsets, err = w.findExpiring(ctx); err != nil {
		return 0, err
	}
	w.forgetGoneGroups(ctx)
	isMine := func(key subscription) bool {
		mine, _ := w.coordinates(key.group)
		return mine
	}
	var queues []queue
	if slices.ContainsFunc(w.configuredQueues(), isMine) {
		if queues, _, err = w.readQueues(ctx, "", isMine); err != nil {
			return 0, err
		}
	}
	groups := map[string]status{}
	for _, q := range queues {
		offsets += q.partitions
		groups[q.Group] = status{queues: append(groups[q.Group].queues, q)}
	}
	if err := w.addFindings(ctx, groups); err != nil {
		return 0, err
	}
	for id, s := range groups {
		groups[id] = w.addActivity(id, s)
	}
	w.publish(groups)
	return offsets, nil
}

// addFindings adds what the leaders know about this broker's groups, and has them forget the groups that are deleted.
func (w *Watcher) addFindings(ctx context.Context, groups map[string]status) error {
	findings, _, err := w.readFindings(ctx, "")
	var obsolete []finding
	for _, f := range findings {
		s := groups[f.Group]
		if mine, exists := w.coordinates(f.Group); exists || len(s.queues) > 0 {
			s.findings = append(s.findings, f)
			groups[f.Group] = s
		} else if mine {
			obsolete = append(obsolete, f)
		}
	}
	if len(obsolete) > 0 {
		_, _, err = relay.AskAll(ctx, w.Relay.Self(), askForget, obsolete)
	}
	return err
}

func (w *Watcher) readFindings(ctx context.Context, only string) (all []finding, silent []relay.Unreachable, err error) {
	replies, silent, err := relay.AskAll(ctx, w.Relay.Self(), askFindings, only)
	for _, r := range replies {
		all = append(all, r.Value...)
	}
	return all, silent, err
}

func (w *Watcher) answerFindings(ctx context.Context, only string) ([]finding, error) {
	_ = w.store.load(ctx) // runSaves reports a failure
	return append(w.reports.findings(w.Catalog, only, w.Now()), w.Losses.locks.findings(only, time.Now())...), nil
}

func (w *Watcher) publish(groups map[string]status) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.groups = groups
	w.latest.Set(listProblems(groups, w.HasACLs))
}

func (w *Watcher) answerForget(ctx context.Context, findings []finding) (records int64, _ error) {
	for _, f := range findings {
		if f.Locks != nil {
			w.Losses.locks.forget(f.Group)
		} else if t := w.Catalog.ByName(f.Topic); t != nil {
			records += w.reports.forget(subscription{t, f.Group}.reportKey())
		}
	}
	w.withdraw(findings)
	if records > 0 {
		_ = w.store.save(ctx) // runSaves repeats and reports a failure
	}
	return records, nil
}

// withdraw corrects the last check, so that the problem is gone when the user's command ends.
func (w *Watcher) withdraw(findings []finding) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range findings {
		if s, ok := w.groups[f.Group]; ok {
			isForgotten := func(o finding) bool { return o.Topic == f.Topic && o.Deleted > 0 }
			s.findings = slices.DeleteFunc(slices.Clone(s.findings), isForgotten)
			w.groups[f.Group] = s
		}
	}
	w.latest.Set(listProblems(w.groups, w.HasACLs))
}
