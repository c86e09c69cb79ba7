package clustersettings

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/protection"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
	"gregor/internal/problem"
)

const (
	// A comparison that may become outdated without an event is repeated, after a delay that doubles.
	firstRepeat, lastRepeat = 100 * time.Millisecond, 15 * time.Second
	// startTimeout limits how long the start waits for the first comparison.
	startTimeout   = time.Second
	compareTimeout = 30 * time.Second
	// maxWait is how long after its start a broker deletes nothing if it knows the settings of no other. They may all be
	// gone for good.
	maxWait = time.Hour
)

var errAlone = errors.New("the settings of no other broker are known, so retention waits for up to an hour")

// Comparer knows how a broker's settings compare with those of its cluster. It is safe for concurrent use.
type Comparer struct {
	settings    func() *config.Server
	earliest    func() time.Time
	retention   atomic.Pointer[retention]
	differences health.Latest
	memory      memory
}

// New returns a Comparer. In a cluster, it lets nothing expire before Start. earliest is the cluster's time for expiry.
func New(settings func() *config.Server, earliest func() time.Time) *Comparer {
	c := &Comparer{settings: settings, earliest: earliest}
	c.retention.Store(new(retention))
	return c
}

// Config is what Start uses.
type Config struct {
	NodeID   int32
	Tree     meta.Tree
	Metadata *controller.Controller
	Cluster  *cluster.Cache
	Peers    cluster.Client
	// Members returns the brokers that count although they are down.
	Members func() []int32
	// OnSettingsChange registers a function to call after each change of this broker's settings.
	OnSettingsChange func(func())
	// RetentionChanged is called when something else may be deleted than before.
	RetentionChanged func()
	Protection       *protection.Guard
	Checks           *health.Checks
	Jobs             *jobs.Supervisor
	Logger           *slog.Logger
}

// worker is the state of the goroutine that compares.
type worker struct {
	*Comparer
	Config
	events    *metatree.Queue
	job       *jobs.Job
	watched   map[string]bool
	waitUntil time.Time
	repeat    *time.Timer
	delay     backoff.Backoff
}

// Start begins to compare, and returns the function that stops it. The broker must have registered: after that write,
// it reads current metadata.
func (c *Comparer) Start(ctx context.Context, conf Config) (stop func()) {
	w := &worker{
		Comparer: c, Config: conf, watched: map[string]bool{}, waitUntil: time.Now().Add(maxWait),
		events: metatree.NewQueue(conf.Tree, conf.Jobs, "the settings of other brokers"),
		job: conf.Jobs.Job(jobs.Spec{
			Kind: problem.SettingsUnknown, Quiet: jobs.ClusterGrace,
			Symptom: "the settings cannot be compared with those of the other brokers",
			Fix:     "start the other brokers, check the quorum or ZooKeeper, and allow brokers DescribeConfigs on the cluster",
		}),
	}
	wake := func() { w.events.Notify(Path) }
	w.repeat = time.AfterFunc(0, wake)
	conf.OnSettingsChange(wake)
	conf.Checks.Add(c.differences.Problems)
	conf.Checks.Add(func() []problem.Problem { return registrationProblems(conf.Cluster.Snapshot().Brokers) })

	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	_, _ = w.compare(ctx, false) // the first event repeats it, and reports a failure
	w.events.Start(w.handle)
	return func() {
		w.events.Close()
		w.repeat.Stop()
	}
}

func (w *worker) handle(ctx context.Context, event string) error {
	if event != Path {
		w.delay.Reset()
	}
	settled := false
	err := w.job.Do(ctx, func(ctx context.Context) (err error) {
		ctx, cancel := context.WithTimeout(ctx, compareTimeout)
		defer cancel()
		settled, err = w.compare(ctx, true)
		return err
	})
	if err != nil || !settled {
		w.repeat.Reset(w.delay.Next(firstRepeat, lastRepeat))
	}
	return nil
}

// compare stores what is new and applies the result. With ask, it also asks the brokers that store nothing themselves.
// It reports whether the result holds until the next event.
func (w *worker) compare(ctx context.Context, ask bool) (settled bool, err error) {
	err = errors.Join(w.watch(Path), w.watch(meta.BrokersPath), w.watch(protection.Path), w.Metadata.SameCluster(ctx))
	if err != nil {
		return false, err
	}
	live, err := w.Metadata.Brokers(ctx)
	if err != nil {
		return false, err
	}
	var older []int32
	for id, node := range live {
		if ask && id != w.NodeID && !slices.Contains(node.Capabilities, Capability) {
			older = append(older, id)
		}
	}
	fresh, describeErr := describeAll(ctx, w.Peers, older)
	own, missing := w.settingsAndMissing()
	fresh[w.NodeID] = staticValues(own.DescribeBroker(comparedKeys()))
	secured := protection.Of(own)
	fresh[w.NodeID][protectionKey] = string(secured.Encode())
	for _, key := range retentionKeys() {
		if value, ok := missing[key]; ok { // the other brokers may never have had the key
			fresh[w.NodeID][key] = value
		}
	}
	brokers, err := w.readEffective(ctx, fresh)
	if err != nil {
		return false, err
	}
	agree := len(brokers) > 1 && len(differences(brokers, live)) == 0
	members := map[int32]bool{w.NodeID: true}
	for _, id := range slices.AppendSeq(w.Members(), maps.Keys(live)) {
		members[id] = true
	}
	applyErr := w.apply(own, members, brokers, live)
	// The writes come last, because they fail on a full disk, which retention may cure.
	writeErr := writeStatic(ctx, w.Tree, fresh)
	told := protectionOf(secured, members, brokers, live, w.NodeID)
	protectionErr := w.Protection.Update(ctx, w.Tree, own, w.NodeID, told)
	return agree && len(older) == 0, errors.Join(applyErr, describeErr, writeErr, protectionErr)
}

// readEffective returns the effective values of all brokers that have fresh or stored ones.
func (w *worker) readEffective(ctx context.Context, fresh map[int32]values) (map[int32]values, error) {
	brokers, _, err := readStatic(ctx, w.Tree)
	if err != nil {
		return nil, err
	}
	maps.Copy(brokers, fresh)
	defaults, err := readDynamic(ctx, w.Tree, meta.DefaultBrokerConfigPath)
	if err != nil {
		return nil, err
	}
	for id, static := range brokers {
		if err := w.watch(meta.BrokerConfigPath(id)); err != nil {
			return nil, err
		}
		overrides, err := readDynamic(ctx, w.Tree, meta.BrokerConfigPath(id))
		if err != nil {
			return nil, err
		}
		brokers[id] = static.effective(defaults, overrides)
	}
	return brokers, nil
}

// apply puts the values of the cluster's members into effect, and removes all others from brokers.
func (w *worker) apply(
	own *config.Server, members map[int32]bool, brokers map[int32]values, live map[int32]meta.BrokerNode,
) error {
	maps.DeleteFunc(brokers, func(id int32, _ values) bool { return !members[id] })

	// If only one broker is wrong, the values of any second one are enough.
	next := retention{known: len(brokers) > 1 || len(members) == 1 || time.Now().After(w.waitUntil), own: limitsOf(own)}
	next.longest = next.own
	for id, v := range brokers {
		if id != w.NodeID {
			next.longest.extend(v)
		}
	}
	if before := w.retention.Swap(&next); *before != next {
		w.RetentionChanged()
	}
	found := differences(brokers, live)
	for _, p := range found {
		if !slices.Contains(problem.List(w.differences.Problems()).Texts(), p.String()) {
			w.Logger.Warn(p.String())
		}
	}
	w.differences.Set(found)
	if !next.known {
		return errAlone
	}
	return nil
}

func (w *worker) watch(path string) error {
	if w.watched[path] {
		return nil
	}
	_, err := w.events.Watch(path)
	w.watched[path] = err == nil
	return err
}
