package simulation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/simnet"
	"gregor/internal/problem"
	"gregor/internal/testkit/apptest"
	"gregor/internal/testkit/readertest"
	"gregor/internal/testkit/responsetest"
	"gregor/log/batch"
)

// These are shorter than the defaults, so that a run sees more of them.
const (
	scrubInterval = time.Minute
	replaceAfter  = time.Minute
)

// Options describe a run.
type Options struct {
	// Seed chooses the cluster and the faults.
	Seed uint64
	// Dir is an empty directory for the files of the quorum.
	Dir string
	// Faults pins the kinds of fault. In the standard setup each happens as often as it is listed.
	Faults []string
	// MaxFaults, if set, ends a run in the standard setup after that many of them.
	MaxFaults int
	// LongFaults makes every fault in the standard setup last for longer than a producer may wait.
	LongFaults bool
	// AnyWarning lets the brokers log what no fault explains, so that a run goes on to the harm itself.
	AnyWarning bool
	// Application adds the application of package apptest to the writers of the standard setup.
	Application bool
	// Readers adds the load of package readertest to Run and RunLiveness, and makes reads take time. It needs
	// Application, which brings the remote store.
	Readers bool
	// Move is the name of the way in which RunMoves leaves the primary.
	Move string
	// Settings override those of every broker.
	Settings map[string]string
	// Log, if set, gets each line of Result.Log at once, so that a panic leaves them behind.
	Log io.Writer
	// Hook, if set, can replace the parts of every broker, as described in package testhook.
	Hook func(pointer any)
}

// Result is what a run has seen.
type Result struct {
	// Violation is the first promise that the cluster broke, joined with its untrue responses, or nil.
	Violation error
	// Responses counts those that package responsetest has checked.
	Responses int
	// Reported are the problems with which the cluster has told of a broken invariant of the application.
	Reported problem.List
	// Lifetime is the virtual time that has passed.
	Lifetime time.Duration
	// Faults are those that the cluster has survived, in their order.
	Faults []Survived
	// Totals are those of the application.
	apptest.Totals
	// Offloaded reports whether the first records of the tiered topic are only in the remote store.
	Offloaded bool
	// FetchesAhead counts the partitions in requests that followers have sent while they were syncing them.
	FetchesAhead int64
	// Log has the faults and the logs of all brokers, up to the violation.
	Log string
}

// Survived is a fault in the standard setup after which all checks have passed.
type Survived struct {
	Name string
	Node int32
	// LongestWait is the longest time that a producer waited for an acknowledgement.
	LongestWait time.Duration
}

// world is what the clusters of a run share. The run's own goroutine owns the fields that are not marked otherwise,
// here and in run.
type world struct {
	options Options
	// ctx ends with the first violation. Every wait then returns at once, so faults need no error handling.
	ctx      context.Context
	fail     context.CancelCauseFunc
	random   *rand.Rand
	journal  *journal
	network  *simnet.Network
	clients  *simnet.Host
	app      *apptest.App // nil without Options.Application
	clusters []*run
	nextID   int32
	racks    string // has a letter for each node id, or is empty
	logDirs  int    // of each node
	hasStore bool   // the brokers use the remote store
	// drawnReplicas has the replication factor of each drawn topic.
	drawnReplicas map[string]int
	watchers      sync.WaitGroup
	result        Result

	// These are for all goroutines.
	symptoms     []symptom
	watermarks   *watermarks
	fetchesAhead atomic.Int64
	space        *space
	// mayGoBack is set while a log may lose its end at any moment, so that no response is held to earlier ones.
	mayGoBack atomic.Bool
	members   sync.Map // a member for each IP address
	incidents incidents
}

// run is the life of one cluster.
type run struct {
	*world
	// draw is nil in a cluster that only has the application, until its first round.
	draw         *draw
	store        *memstore.Store
	client       *client
	admin        *session
	responses    *responsetest.Checker
	readers      *readertest.Load // nil without Options.Readers
	availability availability
	nodes        []*node
	layout       *kmsg.MetadataResponse // as it was when the cluster was last seen whole
	probe        *batch.Producer        // of the last checkCoordinator
	// agreedUpTo has the offset at which compareReplicas goes on in each partition.
	agreedUpTo map[string]int64

	created int // counts the topics
	deleted []*drawnTopic
	active  []activeFault
	// unfinished completes the actions whose outcome a fault has left open.
	unfinished []func()
	// These are about the present round.
	stepsInRound           int
	disturbed, losesWrites bool
	// destroyed says that a node has lost data, and outageBesideDestruction that another fault has followed.
	destroyed, outageBesideDestruction bool
	focus                              *history // may be nil
	// disaster is what the disaster of the round can do to every partition, or 0.
	disaster risk
	// alone is the fault of a round in the standard setup.
	alone Survived
	// watchesOffline says that the operator holds unclean elections.
	watchesOffline bool
	badClock       *node // the only one whose clock is ever wrong, or nil
	// repairedAt is when the cluster last became whole. No loss takes a record that is sent later.
	repairedAt time.Time
	// scrubbedAt is when all damage has been found.
	scrubbedAt time.Time
	// moved says that the operator has ever asked for a move.
	moved bool
	// lingersUntil is when the last effect of the faults that have ended is over.
	lingersUntil time.Time
	// expiredLocks has when health first gave each cause for queue_locks_expire, which names the group and a count.
	expiredLocks map[string]time.Time

	// These are for all goroutines.

	// startedAt has when the last complete start of each node began, by its name.
	startedAt sync.Map
	// machines has a copy of each node with the disk of its last process, by its name.
	machines sync.Map
	filling  atomic.Bool  // the writers fill the disks
	filledAt atomic.Int64 // in Unix nanoseconds
	checking atomic.Bool  // the slow consumers must not pause
	// consumersByID has each *consumer by its client id.
	consumersByID sync.Map
	// setAsideAt has when each node has last set records aside, and when each replica was set aside as a whole.
	setAsideAt  sync.Map
	lossReports sync.Map // has the reports of lost records that have been judged
	// haltedAt has when each node has last asked for a restart, by its name.
	haltedAt sync.Map
	// earlyWarnings has each earlyWarning of this round as a key.
	earlyWarnings sync.Map
	// recoveryLacksRoom says that in this round a log has not opened on a full disk.
	recoveryLacksRoom atomic.Bool
	// wrongTimes has what latestWrongTime returns.
	wrongTimes sync.Map
	// resetAt has when each node has last found a connection reset.
	resetAt sync.Map

	mu   sync.Mutex // held to change live, and by other goroutines to read it
	live []*drawnTopic
}

func newWorld(o Options) *world {
	w := &world{options: o, random: rand.New(rand.NewPCG(o.Seed, 0)), logDirs: 1, hasStore: o.Application}
	w.space = &space{subjects: map[string]*fullness{}}
	w.symptoms = symptoms()
	w.watermarks = &watermarks{space: w.space, stop: 97, latestStop: 97}
	for key, value := range o.Settings {
		w.watermarks.note(key, value)
	}
	w.journal = &journal{began: time.Now(), file: o.Log}
	w.ctx, w.fail = context.WithCancelCause(context.Background())
	w.network = simnet.New(o.Seed)
	w.clients = w.network.Boot(clientHost)
	if o.Application {
		w.app = apptest.New(w.applicationOptions())
	}
	return w
}

// end stops all clients and brokers.
func (w *world) end() Result {
	result := w.result
	result.Violation, result.Lifetime, result.Log = context.Cause(w.ctx), time.Since(w.journal.began), w.journal.String()
	result.FetchesAhead = w.fetchesAhead.Load()
	checked, untrue := w.checkResponses()
	result.Responses, result.Violation = checked, errors.Join(result.Violation, untrue)
	w.fail(nil)
	w.watchers.Wait()
	if w.app != nil {
		result.Totals = w.app.Totals()
		w.app.Kill()
	}
	for _, r := range w.clusters {
		if r.readers != nil {
			r.readers.Stop()
		}
		r.admin.close()
		r.kill(r.nodes...)
	}
	time.Sleep(time.Hour) // for the timeouts of whatever a killed broker leaves behind; a bubble must end empty
	return result
}

// startCluster starts a cluster with its own remote store. One node is a single broker, without a quorum.
func (w *world) startCluster(nodes int) *run {
	r := w.newCluster(nodes, memstore.New())
	if w.options.Readers {
		r.store.SetDelay(newLatency(w.options.Seed, storeTime).of)
	}
	r.journal.printf("seed %d: start the nodes %v", r.options.Seed, r.nodeIDs())
	r.startNodes()
	r.availability.begin(maxWait, defaultTimeout)
	return r
}

// newCluster returns a cluster whose nodes are down and have empty disks.
func (w *world) newCluster(nodes int, store *memstore.Store) *run {
	r := &run{world: w, store: store, client: w.newClient(), responses: responsetest.New(w.journal.printf)}
	r.admin = r.client.newSession(0)
	r.agreedUpTo = map[string]int64{}
	w.clusters = append(w.clusters, r)
	for range nodes {
		r.addNode()
	}
	return r
}

// startNodes starts those that are down.
func (r *run) startNodes() {
	r.starting(r.nodes...)()
	r.awaitWhole(recoveryTime)
}

func (w *world) failf(format string, args ...any) {
	if err := fmt.Errorf(format, args...); w.ctx.Err() == nil {
		w.journal.printf("VIOLATION: %v", err)
		w.journal.close()
		w.fail(err)
	}
}

// check fails the run if there is an error, and reports whether there is none.
func (w *world) check(err error) bool {
	if err != nil {
		w.failf("%w", err)
	}
	return err == nil
}

// await repeats try until it succeeds, and fails the run with violation if that takes longer than limit.
func (w *world) await(violation error, what string, limit time.Duration, try func() error) {
	for began := time.Now(); w.ctx.Err() == nil; w.sleep(min(retryBackoff+time.Since(began)/4, limit/20)) {
		err := try()
		if err == nil {
			return
		}
		if time.Since(began) > limit {
			w.failf("%w: %s takes more than %v: %v", violation, what, limit, err)
		}
	}
}

// sleep reports whether the run goes on.
func (w *world) sleep(d time.Duration) bool { return sleep(w.ctx, d) }

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func (w *world) between(low, high time.Duration) time.Duration { return low + upTo(w.random, high-low) }

func upTo(random *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(limit)))
}

// pick draws one number whatever the length of list, which may depend on the order of goroutines.
func pick[T any](random *rand.Rand, list []T) T { return list[random.Uint64()%uint64(len(list))] }

// fork returns a generator for draws whose number depends on the order of goroutines, and would shift the schedule.
func (r *run) fork() *rand.Rand { return rand.New(rand.NewPCG(r.random.Uint64(), 0)) }
