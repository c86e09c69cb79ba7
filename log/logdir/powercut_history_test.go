package logdir_test

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

const (
	commitLogName  = "gregor-commitlog"
	syncPointsName = "gregor-sync-points"
	block          = 4 << 10
	// smallCommitLog is the least size. It has room for 256 rounds of one block.
	smallCommitLog = 1 << 20
	// On a slow disk, a write to the commit log takes at least minWriteTime, and a frame that comes overlapPause after
	// another does not wait for it.
	minWriteTime = 500 * time.Microsecond
	overlapPause = 450 * time.Microsecond
)

// replica is a partition of a history.
type replica struct {
	tp logdir.TopicPartition
	promise
	log   *log.Log // nil while it does not exist or did not open
	epoch int32
	// belowStart are the batches that the log start has passed.
	belowStart []*stored
	// lazy says that flush.messages is not 1. The durable end then promises nothing, up to lazyEnd even afterwards.
	lazy    bool
	lazyEnd int64
}

// powerCut is a disk after a power cut, with what had been promised by then.
type powerCut struct {
	disk     *crashfs.FS
	when     string
	promises []promise
}

// history drives a Set of two directories in a synctest bubble, cuts the power, and checks what is left.
type history struct {
	t        *testing.T
	options  logdir.SetOptions
	disk     *crashfs.FS
	fsys     *faultfs.FS
	set      *logdir.Set
	random   *rand.Rand // for the steps
	serial   int        // of the last batch
	steps    []string
	releases []func() // of the calls that are held

	// plain and compacted start in /d1, other and replicated in /d2.
	plain, other, compacted, replicated *replica
	all                                 []*replica

	faulty     bool // steps may fail
	hurried    bool // a step does not wait for its acknowledgements
	deferring  bool // appends wait for a commit
	replayCuts int  // every so many starts are themselves cut at every call; 0: none
	starts     int
	unchecked  atomic.Bool // the power is not cut after steps that other runs have checked already
	slow       bool        // writes to the commit logs take random times, so that they overlap and end in any order

	mu        sync.Mutex // guards the promises and what follows, since calls come from several goroutines
	everyCall bool       // cut at every call, and not only after each step
	dice      *rand.Rand // for the cuts
	cuts      []powerCut
}

// runHistory calls test with four empty partitions. change may alter the options.
func runHistory(t *testing.T, seed uint64, change func(*logdir.Options), test func(*history)) {
	t.Helper()
	runHistoryOn(t, false, seed, change, test)
}

// runHistoryOn is runHistory with the choice of a slow disk.
func runHistoryOn(t *testing.T, slow bool, seed uint64, change func(*logdir.Options), test func(*history)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := &history{t: t, slow: slow, random: rand.New(rand.NewPCG(seed, 1)), dice: rand.New(rand.NewPCG(seed, 2))}
		add := func(topic string) *replica {
			h.all = append(h.all, &replica{tp: logdir.TopicPartition{Topic: topic}})
			return h.all[len(h.all)-1]
		}
		h.plain, h.other, h.compacted, h.replicated = add("plain"), add("other"), add("compacted"), add("replicated")
		h.options = logdir.SetOptions{Dirs: []string{"/d1", "/d2"}, Options: logdir.Options{
			BrokerID: 1, ClusterID: "abc", FileDeleteDelay: -1, Parallel: 1, Config: topicConfig,
			Replicated:     func(tp logdir.TopicPartition) bool { return tp == h.replicated.tp },
			CommitLogBytes: smallCommitLog,
		}}
		if change != nil {
			change(&h.options.Options)
		}
		h.useDisk(crashfs.New())
		h.open()
		defer func() {
			h.releaseAll()
			h.set.Abandon()
		}()
		h.unchecked.Store(true)
		for _, r := range h.all {
			h.create(r, 1)
		}
		h.unchecked.Store(false)
		test(h)
	})
}

func topicConfig(topic string) log.Config {
	return log.Config{SegmentBytes: 1 << 20, IndexIntervalBytes: 500, Compacted: topic == "compacted"}
}

func (r *replica) config() log.Config {
	c := topicConfig(r.tp.Topic)
	if r.lazy {
		c.FlushMessages = math.MaxInt64
	}
	return c
}

func (h *history) useDisk(disk *crashfs.FS) {
	h.disk, h.fsys = disk, faultfs.New(disk)
	h.fsys.Observe(func(op faultfs.Op) {
		h.delay(op)
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.everyCall {
			h.cuts = append(h.cuts, h.cutsBefore(op, disk, h.promises())...)
		}
	})
}

// delay lets a slow disk take its time. Frames then reach the file, and are synced, in another order than they began.
func (h *history) delay(op faultfs.Op) {
	if !h.slow || !strings.Contains(op.Name, commitLogName) || op.Kind != faultfs.Write && op.Kind != faultfs.Sync {
		return
	}
	h.mu.Lock()
	d := minWriteTime/2 + time.Duration(h.dice.Int64N(int64(4*minWriteTime)))
	h.mu.Unlock()
	time.Sleep(d)
}

// cutsBefore returns the disks after power cuts before a call. h.mu must be held. The disk that loses everything
// changes only with a sync, so it is taken just before each, when the most has been promised of it.
func (h *history) cutsBefore(op faultfs.Op, disk *crashfs.FS, promises []promise) (cuts []powerCut) {
	if testing.Short() && h.dice.IntN(8) > 0 {
		return nil // a short run samples the calls
	}
	if op.Kind.Changes() {
		cuts = append(cuts, powerCut{disk.CrashClone(h.dice, crashfs.Random()), "before " + op.String(), promises})
	}
	if op.Kind == faultfs.Sync || op.Kind == faultfs.SyncDir || op.Kind == faultfs.SyncAll {
		cuts = append(cuts, powerCut{disk.CrashClone(h.dice, crashfs.LoseAll()), "before " + op.String(), promises})
	}
	return cuts
}

// promises returns what has been promised by now. h.mu must be held.
func (h *history) promises() (all []promise) {
	for _, r := range h.all {
		if r.log != nil && !r.lazy && r.log.DurableEnd() > r.lazyEnd {
			r.acked = max(r.acked, r.log.DurableEnd())
		}
		all = append(all, r.promise)
	}
	return all
}

// locked changes the promises, after it has taken note of the acknowledgements so far.
func (h *history) locked(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.promises()
	change()
}

func (h *history) cutAtEveryCall() { h.locked(func() { h.everyCall = true }) }

// cut returns the disk after a power cut now.
func (h *history) cut(policy crashfs.Policy) powerCut {
	h.mu.Lock()
	defer h.mu.Unlock()
	promises := h.promises()
	return powerCut{h.disk.CrashClone(h.dice, policy), "after the step", promises}
}

func (h *history) takeCuts() (cuts []powerCut) {
	h.locked(func() { cuts, h.cuts = h.cuts, nil })
	return cuts
}

// step runs do, and checks the power cuts during it and one after it.
func (h *history) step(name string, do func()) {
	h.t.Helper()
	h.steps = append(h.steps, name)
	do()
	if !h.hurried {
		h.settle()
	}
	if !h.unchecked.Load() {
		h.verify(append(h.takeCuts(), h.cut(crashfs.LoseAll()))...)
	}
}

// settle waits for the work in the background, which pauses between the syncs of segments.
func (h *history) settle() {
	time.Sleep(50 * time.Millisecond)
	if h.slow {
		time.Sleep(200 * time.Millisecond)
	}
	synctest.Wait()
}

// pause lets virtual time pass within a step.
func (*history) pause(d time.Duration) { time.Sleep(d) }

// wait lets the periodic work run.
func (h *history) wait(d time.Duration) {
	h.t.Helper()
	h.step(fmt.Sprint("wait ", d), func() { time.Sleep(d) })
}

func (h *history) verify(cuts ...powerCut) {
	h.t.Helper()
	for _, c := range cuts {
		h.starts++
		if err := h.start(c, h.replayCuts > 0 && h.starts%h.replayCuts == 0); err != nil {
			h.must(fmt.Errorf("power cut %s: %w", c.when, err))
		}
	}
}

// start opens the disk of a cut and checks its promises. With again it also cuts the power at every call of that start.
func (h *history) start(c powerCut, again bool) error {
	fsys := faultfs.New(c.disk)
	var cuts []powerCut
	if again {
		fsys.Observe(func(op faultfs.Op) {
			h.locked(func() { cuts = append(cuts, h.cutsBefore(op, c.disk, c.promises)...) })
		})
	}
	set, err := h.openOn(fsys)
	if err != nil {
		return err
	}
	shown := make([]promise, len(h.all))
	for i, r := range h.all {
		shown[i] = c.promises[i]
		found, failure := c.promises[i].check(set, r.tp)
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", r.tp, failure))
		}
		shown[i].kept, shown[i].optional, shown[i].acked = found, nil, math.MaxInt64
	}
	set.Abandon()
	if err != nil || !again {
		return err
	}
	h.locked(func() { // consumers may have read what the start has found
		cuts = append(cuts, powerCut{c.disk.CrashClone(h.dice, crashfs.LoseAll()), "after the start", shown})
	})
	for _, second := range cuts {
		if err := h.start(second, false); err != nil {
			return fmt.Errorf("and another %s: %w", second.when, err)
		}
	}
	return nil
}

// openOn opens the directories as a broker does.
func (h *history) openOn(fsys vfs.FS) (*logdir.Set, error) {
	o := h.options
	o.FS = fsys
	set, err := logdir.OpenSet(o)
	if err != nil {
		return nil, err
	}
	if err := set.Sync(h.t.Context()); err != nil {
		set.Abandon()
		return nil, err
	}
	return set, nil
}

// open starts on the history's own disk.
func (h *history) open() {
	h.t.Helper()
	set, err := h.openOn(h.fsys)
	if h.failed(err) {
		set, err = h.openOn(h.fsys)
	}
	h.must(err)
	h.set = set
	for _, r := range h.all {
		h.locked(func() { r.log, r.lazy = nil, false })
		h.adopt(r)
	}
}

// adopt checks a log that has been opened anew, and goes on from what it has.
func (h *history) adopt(r *replica) {
	h.t.Helper()
	part, exists := h.set.Get(r.tp)
	if h.faulty && (exists && (part.Err() != nil || part.Log().Err() != nil) || !exists && h.set.Offline() != nil) {
		return
	}
	var promised promise
	h.locked(func() { promised = r.promise })
	found, err := promised.check(h.set, r.tp)
	if err != nil {
		h.must(fmt.Errorf("%s: %w", r.tp, err))
	}
	h.locked(func() {
		// A removal that has failed is not durable, even if the log no longer shows the batches.
		r.promise, r.log, r.lazyEnd = promise{mustExist: exists, mayExist: exists, kept: found, optional: r.optional}, nil, 0
		if exists {
			r.log, r.topicID = part.Log(), part.TopicID()
		}
	})
	if exists {
		h.must(r.log.Lead(r.epoch, log.NoLimit))
	}
}

// usable reports whether a step can use the log. A Set replaces a log that had no room.
func (h *history) usable(r *replica) bool {
	if part, ok := h.set.Get(r.tp); ok && part.Log() != r.log {
		h.adopt(r)
	}
	return r.log != nil && r.log.Err() == nil
}

func (h *history) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatalf("%v\nsteps: %s", err, strings.Join(h.steps, ", "))
	}
}

// failed reports an error, which ends the test unless faults are injected.
func (h *history) failed(err error) bool {
	h.t.Helper()
	if !h.faulty {
		h.must(err)
	}
	return err != nil
}

// needsCommitLog reports whether a power cut now would lose acknowledged records of r without the commit logs.
func (h *history) needsCommitLog(r *replica) bool {
	h.t.Helper()
	c := h.cut(crashfs.LoseAll())
	for _, dir := range h.options.Dirs {
		if err := c.disk.Remove(dir + "/" + commitLogName); !errors.Is(err, fs.ErrNotExist) {
			h.must(err)
		}
	}
	for _, dir := range h.options.Dirs {
		h.must(c.disk.RemoveAll(dir + "/" + syncPointsName)) // or every partition would report a loss
	}
	err := h.start(c, false)
	return err != nil && strings.Contains(err.Error(), r.tp.String()+": ")
}

// relyOnCommitLog appends to each replica until it has acknowledged records that only the commit log keeps durable.
func (h *history) relyOnCommitLog(replicas ...*replica) {
	h.t.Helper()
	for _, r := range replicas {
		h.append(r, small)
		for tries := 0; !h.needsCommitLog(r); tries++ {
			if tries == 5 {
				h.must(fmt.Errorf("%s does not use the commit log: %+v", r.tp, h.set.CommitStats().CommitLog))
			}
			h.append(r, small)
		}
	}
}
