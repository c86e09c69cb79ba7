package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/simnet"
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
	// Faults are the names of the faults to inject, each as often as it is listed. Nil means each fault once.
	Faults []string
	// LongFaults makes every fault last for longer than a producer may wait.
	LongFaults bool
	// Processor adds a group, transactions, a compacted topic and a tiered one to the plain producers.
	Processor bool
	// Settings override those of every broker.
	Settings map[string]string
	// Hook, if set, can replace the parts of every broker, as described in package testhook.
	Hook func(pointer any)
}

// Result is what a run has seen.
type Result struct {
	// Violation is the first promise that the cluster broke, or nil.
	Violation error
	// Lifetime is the virtual time that has passed.
	Lifetime time.Duration
	// Faults are those that the cluster has survived, in their order.
	Faults []Survived
	// Committed counts the processor's transactions, and Compacted those whose record compaction has removed.
	Committed, Compacted int
	// Offloaded reports whether the first records of the tiered topic are only in the remote store.
	Offloaded bool
	// Log has the faults and the logs of all brokers, up to the violation.
	Log string
}

// Survived is a fault after which all checks have passed.
type Survived struct {
	Name string
	Node int32
	// LongestWait is the longest time that a producer waited for an acknowledgement.
	LongestWait time.Duration
}

// run is the state of a run. Its own goroutine owns the fields that are not marked otherwise.
type run struct {
	options Options
	// ctx ends with the first violation. Every wait then returns at once, so faults need no error handling.
	ctx          context.Context
	fail         context.CancelCauseFunc
	random       *rand.Rand
	journal      *journal
	network      *simnet.Network
	store        *memstore.Store
	client       *client
	admin        *session
	availability availability
	processor    *processor // nil without Options.Processor
	compacted    int        // records that the last check found removed
	nodes        []*node
	nextID       int32
	layout       *kmsg.MetadataResponse // as it was when the cluster was last seen whole

	topicsMu sync.Mutex // held to change topics, and by other goroutines to read them
	topics   []*topic
}

// Run starts a cluster, injects faults and checks it after each. It must be called in a synctest bubble in which
// waiting for a mutex lets time pass.
func Run(o Options) (result Result) {
	r := &run{options: o, random: rand.New(rand.NewPCG(o.Seed, 0)), journal: &journal{began: time.Now()}}
	r.ctx, r.fail = context.WithCancelCause(context.Background())
	r.network = simnet.New(o.Seed)
	r.store = memstore.New()
	r.client = newClient(r.network)
	r.admin = r.client.newSession(0)
	var watcher sync.WaitGroup
	watcher.Go(r.watchProducers)

	schedule := r.schedule()
	r.startCluster()
	for _, f := range schedule {
		if r.ctx.Err() != nil {
			break
		}
		if survived := r.survive(f); r.ctx.Err() == nil {
			result.Faults = append(result.Faults, survived)
		}
	}
	for _, t := range r.topics {
		t.stopProducers()
	}
	if p := r.processor; p != nil {
		p.stop()
		p.running.Wait()
		result.Committed, result.Compacted, result.Offloaded = len(p.committed), r.compacted, r.offloaded()
	}
	r.awaitStored() // nothing is in flight, so the replicas are now equal
	result.Violation, result.Lifetime, result.Log = context.Cause(r.ctx), time.Since(r.journal.began), r.journal.String()

	r.fail(nil)
	watcher.Wait()
	r.admin.close()
	r.kill(r.nodes...)
	time.Sleep(time.Hour) // for the timeouts of whatever a killed broker leaves behind; a bubble must end empty
	return result
}

// schedule returns the faults of the run in a random order.
func (r *run) schedule() (schedule []fault) {
	all := allFaults()
	if r.options.Faults == nil {
		schedule = all
	}
	for _, name := range r.options.Faults {
		i := slices.IndexFunc(all, func(f fault) bool { return f.name == name })
		if i < 0 {
			r.failf("there is no fault %q: choose from those in allFaults", name)
			return nil
		}
		schedule = append(schedule, all[i])
	}
	r.random.Shuffle(len(schedule), func(i, j int) { schedule[i], schedule[j] = schedule[j], schedule[i] })
	return schedule
}

func (r *run) startCluster() {
	for range pick(r, []int{3, 3, 3, 4, 5}) {
		r.addNode()
	}
	r.journal.printf("seed %d: start %d nodes", r.options.Seed, len(r.nodes))
	for _, n := range r.nodes {
		r.start(n)
	}
	r.awaitWhole(recoveryTime)
	r.availability.begin(fault{})
	r.createTopic("first", int32(len(r.nodes))) // so that every node leads a partition
	r.createTopic("second", 1+r.random.Int32N(2))
	if r.options.Processor {
		r.startProcessor()
	}
	r.awaitWhole(recoveryTime)
}

// survive injects a fault, and checks that the cluster recovers with all records.
func (r *run) survive(f fault) Survived {
	r.sleep(r.between(time.Second, 10*time.Second))
	victim := pick(r, r.nodes)
	r.availability.begin(f)
	r.rush()
	r.journal.printf("%s of %s begins", f.name, victim.name())
	f.inject(r, victim)
	r.journal.printf("%s ends", f.name)
	r.awaitWhole(recoveryTime)
	r.checkServed()
	if r.processor != nil {
		r.processor.check()
	}
	r.awaitWrites()
	r.awaitStored()
	return Survived{Name: f.name, Node: victim.id, LongestWait: r.availability.end()}
}

// awaitWrites waits until every partition has taken another write.
func (r *run) awaitWrites() {
	before := map[*partition]int{}
	for _, p := range r.partitions() {
		before[p] = p.acknowledged()
	}
	r.await(ErrUnavailable, "writing after the fault", maxWait+maxPause, func() error {
		for p, acked := range before {
			if _, cause := p.waiting(); p.acknowledged() == acked {
				return fmt.Errorf("%s has taken no write: %v", p, cause)
			}
		}
		return nil
	})
}

func (r *run) failf(format string, args ...any) {
	if err := fmt.Errorf(format, args...); r.ctx.Err() == nil {
		r.journal.printf("VIOLATION: %v", err)
		r.journal.close()
		r.fail(err)
	}
}

// check fails the run if there is an error, and reports whether there is none.
func (r *run) check(err error) bool {
	if err != nil {
		r.failf("%w", err)
	}
	return err == nil
}

// await repeats try until it succeeds, and fails the run with violation if that takes longer than limit.
func (r *run) await(violation error, what string, limit time.Duration, try func() error) {
	for began := time.Now(); r.ctx.Err() == nil; r.sleep(min(retryBackoff+time.Since(began)/4, limit/20)) {
		err := try()
		if err == nil {
			return
		}
		if time.Since(began) > limit {
			r.failf("%w: %s takes more than %v: %v", violation, what, limit, err)
		}
	}
}

// sleep reports whether the run goes on.
func (r *run) sleep(d time.Duration) bool {
	select {
	case <-r.ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func (r *run) between(low, high time.Duration) time.Duration {
	return low + time.Duration(r.random.Int64N(int64(high-low)))
}

// pick draws one number whatever the length of list, which may depend on the order of goroutines.
func pick[T any](r *run, list []T) T { return list[r.random.Uint64()%uint64(len(list))] }

// fork returns a generator for draws whose number depends on the order of goroutines, and would shift the schedule.
func (r *run) fork() *rand.Rand { return rand.New(rand.NewPCG(r.random.Uint64(), 0)) }
