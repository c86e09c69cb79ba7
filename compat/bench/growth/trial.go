package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/stats"
	"gregor/compat/bench/target"
)

const (
	// Each round adds, changes and deletes so many things. An operation's figure is the median of the rounds,
	// because periodic jobs, such as checkpoints and scrubbing, fall into some of them.
	rounds, perRound = 7, 20
	idleSlice        = 500 * time.Millisecond
	// pause keeps the background work of one operation from merging with that of the next.
	pause = 10 * time.Millisecond
	// afterwork is how long the brokers get to finish what a round has started.
	afterwork = 200 * time.Millisecond
	// settling is the same for bulk work and starts.
	settling = 3 * time.Second
	// bulkSize is how many things are added or deleted at once.
	bulkSize = 500
)

// trial is one row: a kind of thing on some brokers of its own.
type trial struct {
	*benchmark
	kind
	nodes int
	delay time.Duration // before the first round, so that the rounds of the trials take turns

	ctx     context.Context
	cluster target.Cluster
	http    []string // the address of each broker's console
	client  *kgo.Client
	state

	small, large figures
	err          error
}

func (t *trial) String() string { return fmt.Sprintf("%s/%d", t.name, t.nodes) }

type phase struct {
	name string
	run  func(*trial) error
}

func phases() []phase {
	return []phase{
		{"adding N", (*trial).begin},
		{"measuring beside N", func(t *trial) error { return t.measureRounds(t.n, &t.small) }},
		{"deleting, restarting and adding 10 N", (*trial).grow},
		{"measuring beside 10 N", func(t *trial) error { return t.measureRounds(10*t.n, &t.large) }},
		{"deleting and restarting", func(t *trial) error { return t.measureHeapAndStart(10*t.n, &t.large) }},
	}
}

func (t *trial) begin() error {
	if err := t.inBulk(t.startBrokers); err != nil {
		return err
	}
	if t.setUp != nil {
		if err := t.inBulk(func() error { return t.setUp(t) }); err != nil {
			return err
		}
	}
	return t.fill(t.n)
}

func (t *trial) grow() error {
	if err := t.measureHeapAndStart(t.n, &t.small); err != nil {
		return err
	}
	if err := t.empty(t.n); err != nil {
		return fmt.Errorf("deleting %d again: %w", t.n, err)
	}
	return t.fill(10 * t.n)
}

// measureHeapAndStart finds n things and leaves as many. The heap is read before the restart, which would hide a leak.
func (t *trial) measureHeapAndStart(n int, f *figures) (err error) {
	if err := t.empty(n); err != nil {
		return fmt.Errorf("deleting %d: %w", n, err)
	}
	if f.heap, err = t.heap(); err != nil {
		return err
	}
	if err := t.fill(n); err != nil {
		return err
	}
	if err := t.restart(); err != nil {
		return err
	}
	used, err := t.cpu()
	f.start = milliseconds(used)
	return err
}

// measureRounds puts a part of the idle time before each round. What idle brokers use changes with the load of the
// machine, so only a recent figure can be subtracted from the cost of an operation.
func (t *trial) measureRounds(n int, f *figures) error {
	operations := []struct {
		do     operation
		result *float64
		costs  []float64
	}{{do: t.add, result: &f.add}, {do: t.change, result: &f.change}, {do: t.remove, result: &f.remove}}
	if t.addOne != nil {
		operations[0].do = t.addOne
	}
	if err := t.sleep(t.delay); err != nil {
		return err
	}
	logged := t.logBytes()
	for round := range rounds {
		mean, background, err := t.measureIdle(t.idle / rounds)
		if err != nil {
			return err
		}
		f.idle += mean / rounds
		for i := range operations {
			op := &operations[i]
			if op.do == nil {
				continue
			}
			cost, err := t.cost(background, func() error { return t.oneByOne(op.do, numbers(n+round*perRound, perRound)) })
			if err != nil {
				return err
			}
			op.costs = append(op.costs, cost/perRound)
			*op.result = stats.Median(op.costs)
		}
	}
	f.log = float64(t.logBytes()-logged) / 1e3
	return nil
}

// measureIdle returns ms of CPU in a minute. The median leaves out the periodic jobs, which few of the slices have.
func (t *trial) measureIdle(d time.Duration) (mean, median float64, err error) {
	var rates []float64
	var total float64
	began := time.Now()
	for len(rates) == 0 || time.Since(began) < d {
		sliceBegan := time.Now()
		cost, err := t.cost(0, func() error { return t.sleep(idleSlice) })
		if err != nil {
			return 0, 0, err
		}
		total += cost
		rates = append(rates, cost/time.Since(sliceBegan).Minutes())
	}
	return total / time.Since(began).Minutes(), stats.Median(rates), nil
}

func (t *trial) oneByOne(op operation, ids []int) error {
	for _, id := range ids {
		if err := errors.Join(op(t, []int{id}), t.sleep(pause)); err != nil {
			return err
		}
	}
	return t.sleep(afterwork)
}

// cost returns the ms of CPU that the brokers use during work, less what they would have used if idle.
func (t *trial) cost(idlePerMinute float64, work func() error) (float64, error) {
	began := time.Now()
	before, errBefore := t.cpu()
	err := work()
	after, errAfter := t.cpu()
	return milliseconds(after-before) - idlePerMinute*time.Since(began).Minutes(), errors.Join(errBefore, err, errAfter)
}

func (t *trial) fill(n int) error {
	if t.expiring {
		t.expiring = false
		if err := t.restart(); err != nil {
			return err
		}
	}
	if err := t.inChunks(t.add, n); err != nil {
		return fmt.Errorf("adding %d: %w", n, err)
	}
	return nil
}

func (t *trial) empty(n int) error {
	if t.removeAll == nil {
		return t.inChunks(t.remove, n)
	}
	return errors.Join(t.removeAll(t, n), t.sleep(settling))
}

func (t *trial) inChunks(op operation, n int) error {
	err := t.inBulk(func() error {
		for first := 0; first < n; first += bulkSize {
			if err := op(t, numbers(first, min(bulkSize, n-first))); err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, t.sleep(settling))
}

func (t *trial) inBulk(work func() error) error {
	t.bulk <- struct{}{}
	defer func() { <-t.bulk }()
	return work()
}

func (t *trial) sleep(d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-t.ctx.Done():
		return t.ctx.Err()
	}
}

// prepare gives the trial its ports and directories.
func (t *trial) prepare(ctx context.Context) {
	t.ctx, t.conns = ctx, map[int]*raw.Conn{}
	nextAddr := func() string {
		t.port++
		return fmt.Sprint("127.0.0.1:", t.port-1)
	}
	members := ""
	for id := 1; id <= t.nodes; id++ {
		b := &target.Broker{Addr: nextAddr(), Dir: filepath.Join(t.dir, fmt.Sprintf("%s-%d-%d", t.name, t.nodes, id))}
		t.cluster.Brokers = append(t.cluster.Brokers, b)
		members += "," + b.Addr
	}
	for i, b := range t.cluster.Brokers {
		t.http = append(t.http, nextAddr())
		b.Kind = target.Gregor("gregor", t.gregor, t.settings).Until(ctx).
			With(fmt.Sprint("broker.id=", i+1), "gregor.http.listener="+t.http[i], "gregor.pprof.enable=true")
		if t.nodes > 1 {
			b.Kind = b.Kind.With("gregor.cluster=" + members[1:])
		}
		if t.needsRegistry {
			t.registry = nextAddr()
			b.Kind = b.Kind.With("gregor.registry.listener=" + t.registry)
		}
	}
}

func (t *trial) startBrokers() (err error) {
	for _, b := range t.cluster.Brokers {
		if err := os.MkdirAll(b.Dir, 0o755); err != nil {
			return err
		}
		if _, err := b.Exec(); err != nil {
			return err
		}
	}
	// Heal lists all topics, which must not be repeated so often that it counts as the cost of a start.
	first := t.cluster.Brokers[0]
	_, err = first.Ready(time.Now(), func(c *raw.Conn) error {
		controller, err := c.Controller()
		if err == nil && controller < 0 {
			err = errors.New("no controller is elected")
		}
		return err
	})
	if err != nil {
		return err
	}
	if t.nodes > 1 {
		if err := t.cluster.Heal(); err != nil {
			return err
		}
	}
	// Later versions name topics by their ids.
	t.client, err = kgo.NewClient(kgo.SeedBrokers(first.Addr), kgo.MaxVersions(kversion.V3_9_0()),
		kgo.RequestTimeoutOverhead(time.Minute))
	return err
}

// restart stops all brokers and starts them with some more settings, which only last until the next restart.
func (t *trial) restart(settings ...string) error {
	err := t.inBulk(func() error {
		t.disconnect()
		if err := inParallel(numbers(0, t.nodes), func(i int) error { return t.cluster.Brokers[i].Stop() }); err != nil {
			return err
		}
		for _, b := range t.cluster.Brokers {
			usual := b.Kind
			defer func() { b.Kind = usual }()
			b.Kind = usual.With(settings...)
		}
		return t.startBrokers()
	})
	return errors.Join(err, t.sleep(settling))
}

func (t *trial) disconnect() {
	if t.client != nil {
		t.client.Close()
	}
	for _, c := range t.conns {
		c.Close()
	}
	t.client, t.conns = nil, map[int]*raw.Conn{}
}

func (t *trial) cpu() (sum time.Duration, err error) {
	for _, b := range t.cluster.Brokers {
		used, err := target.PreciseCPU(b.PID())
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

func (t *trial) logBytes() (sum int) {
	for _, b := range t.cluster.Brokers {
		sum += len(b.Grep(""))
	}
	return sum
}

// heap returns the MB that are reachable. Each profile starts a collection, and it takes two to empty the pools.
func (t *trial) heap() (sum float64, err error) {
	for _, addr := range t.http {
		var profile []byte
		for range 2 {
			if profile, err = t.call("GET", addr, "/debug/pprof/heap?debug=1", ""); err != nil {
				return 0, err
			}
		}
		bytes, err := heapBytes(profile)
		if err != nil {
			return 0, err
		}
		sum += bytes / 1e6
	}
	return sum, nil
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1e3 }
