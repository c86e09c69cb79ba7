package control

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/admin/inventory"
	"gregor/internal/login/lockout"
)

// worker runs one link under one controller epoch.
type worker struct {
	*Config
	manager *Manager
	name    string
	epoch   int32
	logger  *slog.Logger
	life    context.Context
	end     context.CancelFunc
	running sync.WaitGroup

	sourceDue, leadersDue signal
	thoroughDue           atomic.Bool
	jobs                  map[subject]*jobs.Job // nil for a subject that only has warnings

	reading      chan struct{}              // a lock that can be given up on; it guards this block
	missing      map[string]bool            // the topics that the source called unknown in the last round
	historyRead  map[string]time.Time       // by topic; see storeHistories
	nextSettings int                        // the topic from which the next round compares settings
	settingGaps  map[string][]inventory.Gap // by topic, as of its last turn
	sealChecked  string                     // the Link.Source that needs no new encryption
	groups       remote.Groups              // those that had offsets to copy
	credentials  credentials                // of the source's users, as last read
	quotasDenied bool
	standstill   rules.Standstill
	failedKinds  []inventory.Kind // comparison.unfinished of the last round
	progressCopies

	changing sync.Mutex

	mu         sync.Mutex
	state      *stored // replaced as a whole, under changing too
	outdated   bool    // state must be read again, because a write has failed or none was read yet
	connection *remote.Client
	lastRound  time.Time             // when the last round that has ended began
	ends       map[string]rules.Ends // of the topics that promote was asked for
	notes      map[subject][]string
	faults     map[subject]error  // the errors among the notes
	afterStop  map[string][]int64 // the source's ends of promoted topics
	groupCount int
	copiedAt   time.Time       // of the last complete copy of group offsets
	lastGaps   []inventory.Gap // replaced as a whole; nil until this worker has compared

	// These come from the last round, and are replaced as a whole under mu.
	lastListing       map[string]remote.Topic
	lastQuotas        sourceQuotas
	lastReaders       remote.Groups
	lastSubscriptions map[subscription]bool
}

// signal wakes a loop.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// wait reports whether the signal came before d had passed or ctx had ended.
func (s signal) wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-s:
		return true
	case <-time.After(d):
	case <-ctx.Done():
	}
	return false
}

func startWorker(m *Manager, name string) *worker {
	w := &worker{
		Config: &m.Config, manager: m, name: name, epoch: m.epoch, logger: m.Logger.With("link", name),
		sourceDue: make(signal, 1), leadersDue: make(signal, 1), reading: make(chan struct{}, 1),
		state: &stored{Link: link.Link{Name: name}}, outdated: true,
		settingGaps: map[string][]inventory.Gap{}, ends: map[string]rules.Ends{}, notes: map[subject][]string{},
		faults: map[subject]error{},
	}
	w.life, w.end = context.WithCancel(m.life)
	w.superviseSubjects()
	w.running.Go(w.followSource)
	w.running.Go(w.followLeaders)
	w.running.Go(w.followCommits)
	return w
}

// stop also waits for a change that a request is making, since the next worker would not see it.
func (w *worker) stop() {
	w.end()
	w.running.Wait()
	w.changing.Lock()
	defer w.changing.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.connection != nil {
		w.connection.Close()
	}
}

// read runs f with the source while no other round does.
func (w *worker) read(ctx context.Context, f func(*remote.Client) error) error {
	select {
	case w.reading <- struct{}{}:
		defer func() { <-w.reading }()
	case <-ctx.Done():
		return ctx.Err()
	}
	source, err := w.source(ctx)
	if err != nil {
		return err
	}
	return f(source)
}

// source returns the client for the link as it is stored now.
func (w *worker) source(ctx context.Context) (*remote.Client, error) {
	if err := w.refresh(ctx); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.life.Err() != nil {
		return nil, noController()
	}
	guard := w.Guards.Of(w.state.Link) // also ends a pause if the link has changed
	if w.connection != nil && w.connection.Source.Serves(w.state.Link) {
		return w.connection, nil
	}
	client, err := w.connect(w.state.Link, guard)
	if err != nil {
		return nil, err
	}
	if w.connection != nil {
		w.connection.Close()
	}
	w.connection = client
	return client, nil
}

func (c *Config) connect(l link.Link, guard *lockout.Guard) (*remote.Client, error) {
	settings, _, err := l.Unseal(c.Settings())
	if err != nil {
		return nil, err
	}
	source, err := link.NewSource(l, settings, c.AWSKeys, guard)
	if err != nil {
		return nil, err
	}
	source.SetNetwork(c.Network)
	return remote.New(source), nil
}

// subject is the part of a link's work that a warning is about. The kind of each carrier is one too.
type subject string

const (
	aboutSource  subject = "source"
	aboutStates  subject = "states"
	aboutBrokers subject = "brokers"
	aboutForks   subject = "forks"
	aboutPoints  subject = "points"
	aboutTopics  subject = "topics"
	aboutRecords subject = "fetchers"

	aboutComparison    subject = "comparison"
	aboutLackingTopics subject = "lacking topics"
	aboutLackingState  subject = "lacking state"
)

// note replaces the warnings about a subject, and logs them when the subject begins to have some, or has more. Their
// texts may differ in every round. It returns err.
func (w *worker) note(about subject, err error, warnings ...string) error {
	if w.life.Err() != nil || errors.Is(err, context.Canceled) {
		return err
	}
	if job := w.jobs[about]; job != nil {
		job.Report(err)
	}
	if err != nil {
		warnings = append([]string{err.Error()}, warnings...)
	}
	warnings = firstFew(warnings)
	w.mu.Lock()
	before := w.notes[about]
	w.notes[about] = warnings
	delete(w.faults, about)
	if err != nil {
		w.faults[about] = err
	}
	w.mu.Unlock()
	for _, text := range warnings {
		if len(warnings) > len(before) && !slices.Contains(before, text) {
			w.logger.Warn("mirror link needs attention", "problem", text)
		}
	}
	return err
}

// warnings returns the notes about the subjects, and then those of the carriers.
func (w *worker) warnings(subjects ...subject) (all []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, about := range subjects {
		all = append(all, w.notes[about]...)
	}
	for _, c := range carriers() {
		all = append(all, w.notes[subject(c.kind)]...)
	}
	return all
}
