package control

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/progress"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/security/audit"
	"gregor/internal/admin/inventory"
	"gregor/internal/config"
	"gregor/internal/login/clientauth"
	"gregor/internal/meta"
	"gregor/internal/problem"
)

// DefaultInterval is the usual Config.Interval.
const DefaultInterval = 5 * time.Second

// roleInterval is how often a broker of a cluster with links looks whether it is the controller.
const roleInterval = 200 * time.Millisecond

// Config is what a Manager uses.
type Config struct {
	Tree       meta.Tree
	Controller *controller.Controller
	Topics     *topics.Admin
	Catalog    *replica.Catalog
	Groups     *groupcoord.Coordinator
	Progress   *progress.Stores
	ACLs       *authorizer.Authorizer // nil without an authorizer
	Entities   *configsync.Mirror     // the quotas and credentials
	AWSKeys    clientauth.AWSKeys     // nil unless the operator lends some to links
	Guards     *link.Guards
	Questions  *relay.Registry
	Report     link.Reporter
	Release    func([]link.Release) error
	Settings   func() *config.Server
	// Self returns the caller with which this broker asks others in its own name.
	Self func() relay.Caller
	// Members returns the brokers that belong to the cluster, whether they run or not.
	Members func() []int32
	// Room returns the bytes that this broker can still take, or -1.
	Room                  func() int64
	MayLogIn, IsPlainUser func(user string) bool
	// Drill refuses links, through which a broker that was restored for a trial could change their source.
	Drill bool
	// Interval is the time between two rounds with a source.
	Interval time.Duration
	Now      func() time.Time
	Audit    *audit.Log
	Jobs     *jobs.Supervisor
	Logger   *slog.Logger
	Network  network.Network
	// Without is a kind whose carrier does not run. The simulation sets it to show that its checks notice.
	Without inventory.Kind
}

// Manager runs the links while this broker is the controller.
type Manager struct {
	Config
	life     context.Context
	end      context.CancelFunc
	running  sync.WaitGroup
	hasLinks atomic.Bool
	sequence atomic.Int64 // numbers the copies of group offsets
	schemas  schemaScan

	starting sync.Mutex
	epoch    int32 // of the controller that the workers belong to, or -1

	committing sync.Mutex
	lastCopy   map[string]stamp // by link

	mu      sync.Mutex
	workers map[string]*worker // replaced as a whole, under starting too
}

// New returns a manager that answers questions.
func New(c Config) *Manager {
	m := &Manager{Config: c, epoch: -1, lastCopy: map[string]stamp{}}
	m.life, m.end = context.WithCancel(context.Background())
	m.answerUsers()
	m.answerController()
	return m
}

// Start begins to follow the list of links.
func (m *Manager) Start() error {
	events, err := m.Tree.Watch(m.life, link.Root)
	if err == nil {
		m.running.Go(func() { m.run(events) })
	}
	return err
}

// Stop ends all work and waits for it.
func (m *Manager) Stop() {
	m.end()
	m.running.Wait()
	m.starting.Lock()
	defer m.starting.Unlock()
	m.keepOnly(nil)
}

// run sets no timer while there are no links.
func (m *Manager) run(events <-chan meta.Event) {
	job := m.Jobs.Job(jobs.Spec{
		Kind: problem.MirrorStalled, Symptom: "the mirror links cannot be read", Fix: jobs.FixMetadata, Quiet: jobs.LocalGrace,
	})
	for open := true; open; {
		names, err := link.Names(m.life, m.Tree)
		if err == nil {
			m.hasLinks.Store(len(names) > 0)
		}
		if len(names) == 0 && err == nil && len(m.current()) == 0 {
			job.Forget()
			_, open = <-events
			continue
		}
		epoch := m.activeEpoch()
		if _, failed := m.links(m.life); epoch >= 0 && failed != nil {
			err = failed
		}
		job.Report(err)
		for again := false; !again; {
			select {
			case _, open = <-events:
				again = true
			case <-time.After(roleInterval):
				again = err != nil || m.activeEpoch() != epoch
			}
		}
	}
}

func (m *Manager) activeEpoch() int32 {
	if m.life.Err() != nil || !m.Topics.Active() {
		return -1
	}
	return m.Controller.Epoch()
}

func noController() error {
	return kafkaerr.New(kerr.NotController, "the cluster is changing its controller; try again")
}

// links starts and stops workers until there is one for each stored link, and returns them by name.
func (m *Manager) links(ctx context.Context) ([]*worker, error) {
	m.starting.Lock()
	defer m.starting.Unlock()
	if epoch := m.activeEpoch(); epoch != m.epoch {
		m.keepOnly(nil)
		if m.epoch = -1; epoch >= 0 {
			if err := metatree.Sync(ctx, m.Tree); err != nil {
				return nil, err
			}
		}
		m.epoch = epoch
	}
	if m.epoch < 0 {
		return nil, noController()
	}
	names, err := link.Names(ctx, m.Tree)
	if err != nil {
		return nil, err
	}
	m.keepOnly(names)
	return m.current(), nil
}

// keepOnly leaves one running worker for each name. The caller holds starting.
func (m *Manager) keepOnly(names []string) {
	next := map[string]*worker{}
	for name, w := range m.workers {
		if slices.Contains(names, name) && w.life.Err() == nil {
			next[name] = w
		} else {
			w.stop()
		}
	}
	for _, name := range names {
		if next[name] == nil {
			next[name] = startWorker(m, name)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.workers = next
}

func (m *Manager) current() []*worker {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.SortedFunc(maps.Values(m.workers), func(a, b *worker) int { return strings.Compare(a.name, b.name) })
}
