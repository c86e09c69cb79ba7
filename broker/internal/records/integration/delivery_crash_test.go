package integration_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs/crashfs"
)

var steps = []string{"before save", "after save", "before append", "after append"}

// stuckRound returns a broker whose round of the records a, b and c cannot get past a step.
func stuckRound(t testing.TB, step string) (n *node, release func()) {
	n = startTopics(t)
	n.send("a 1h", "b 1h", "c 1h", "d 100h")
	n.want(4)
	reached, release := n.stickAt(step)
	n.jump(time.Hour)
	waittest.For(t, reached)
	return n, release
}

func TestKillAtEachStep(t *testing.T) {
	t.Parallel()
	for _, step := range steps {
		// After two days the target has forgotten the producer.
		for _, outage := range []time.Duration{0, 48 * time.Hour} {
			t.Run(step+" for "+outage.String(), func(t *testing.T) {
				t.Parallel()
				n, release := stuckRound(t, step)
				n.Kill()
				release()
				n.clock.move(outage)
				n.start().send("e")
				n.want(1, "a", "b", "c", "e")
			})
		}
	}
}

func TestRetryAfterTheTargetHasForgottenTheProducer(t *testing.T) {
	t.Parallel()
	n := startTopics(t)
	var once sync.Once
	n.intercept.Store(new(func(step string) (err error) {
		if step == "after append" {
			once.Do(func() {
				n.clock.move(48 * time.Hour)
				n.Partition(target, 0).Log.Tick()
				err = context.DeadlineExceeded
			})
		}
		return err
	}))
	n.send("a")
	n.want(0, "a")
}

// While one partition holds a round up, another can forget both the producer and the batch.
func TestStuckRoundDoesNotRepeatWhatItHasWritten(t *testing.T) {
	t.Parallel()
	n := newNode(t).start()
	n.create(target, 2)
	n.create(source, 1, delivering()...)
	n.send(numbered(0, 10, "1h")...)
	n.want(10)
	var appends atomic.Int32
	n.intercept.Store(new(func(step string) error {
		if step == "before append" && appends.Add(1) > 1 {
			return context.DeadlineExceeded
		}
		return nil
	}))
	n.jump(time.Hour)
	waittest.For(t, func() bool { return n.hasStored(`"written":[`) })
	consumed := values(t, n.Topic(target).Partitions()...)
	n.forgetProducers()
	for _, p := range n.Topic(target).Partitions() {
		brokertest.Must(t, p.Log.AdvanceStart(p.Log.EndOffset()))
	}
	n.repeatRound()
	rest := slices.DeleteFunc(numbered(0, 10, ""), func(v string) bool { return slices.Contains(consumed, v) })
	wantOnce(t, rest, n.Topic(target).Partitions()...)
}

func TestClockGoesBackDuringARound(t *testing.T) {
	t.Parallel()
	n := startTopics(t)
	n.send("a 1h")
	n.want(1)
	var once sync.Once
	var written atomic.Bool
	n.intercept.Store(new(func(step string) error {
		switch step {
		case "after save":
			once.Do(func() { n.clock.move(-48 * time.Hour) })
		case "after append":
			written.Store(true)
		}
		if written.Load() {
			return context.DeadlineExceeded
		}
		return nil
	}))
	n.jump(48 * time.Hour)
	waittest.For(t, written.Load)
	n.forgetProducers()
	n.repeatRound()
	n.want(0, "a")
	if !n.hasStored(`"earliest":`) {
		t.Error("the earlier time is not stored")
	}
}

// hasStored reports whether any version of the progress has the text.
func (n *node) hasStored(text string) bool {
	return strings.Contains(strings.Join(values(n.t, n.Partition("__gregor_delivery", 0)), ""), text)
}

// forgetProducers lets two days pass for the target.
func (n *node) forgetProducers() {
	n.clock.move(48 * time.Hour)
	for _, p := range n.Topic(target).Partitions() {
		p.Log.Tick()
	}
}

// repeatRound restarts the broker without its faults, and waits until everything is delivered.
func (n *node) repeatRound() {
	n.Stop()
	n.intercept.Store(nil)
	awaitWaiting(n.t, n.start().Broker, 0)
}

func TestDeleteRecordsDuringARound(t *testing.T) {
	t.Parallel()
	for step, want := range map[string][]string{"after save": {"c"}, "after append": {"a", "b", "c"}} {
		n, release := stuckRound(t, step)
		n.deleteRecords(source, 2)
		release()
		n.want(1, want...)
	}
}

func TestTargetChangesDuringARound(t *testing.T) {
	t.Parallel()
	n, release := stuckRound(t, "after append")
	n.force(source) // nothing may delete a target that is in use
	n.create("other", 1)
	n.force(source, "gregor.deliver.to", "other")
	release()
	n.send("e")
	waittest.For(t, func() bool { return len(values(t, n.Partition("other", 0))) > 0 })
	n.want(1, "a", "b", "c")
	if got := values(t, n.Partition("other", 0)); !slices.Equal(got, []string{"e"}) {
		t.Errorf("the new target has %q", got)
	}
}

func TestTargetIsRecreatedDuringARound(t *testing.T) {
	t.Parallel()
	n, release := stuckRound(t, "before append")
	n.force(source) // nothing may delete a target that is in use
	n.DeleteTopic(target)
	release()
	n.force(source, delivering()...)
	n.awaitProblem(`the topic "now" does not exist`)
	n.create(target, 1)
	n.want(1, "a", "b", "c")
}

func TestPowerCuts(t *testing.T) {
	t.Parallel()
	const records, cuts = 400, 8
	n, disk := newNode(t), crashfs.New()
	n.config.FS = disk
	n.start().create(target, 3, "max.message.bytes", "1000") // for many rounds
	n.create(source, 1, delivering()...)
	sent := numbered(0, records, "")
	for chunk := range slices.Chunk(numbered(0, records, "1h"), 20) {
		n.send(chunk...)
	}
	n.want(records)
	n.Kill()
	n.clock.move(time.Hour)

	random := seedtest.Rand(t)
	for range cuts {
		var left atomic.Int64
		var after atomic.Pointer[crashfs.FS]
		left.Store(1 + random.Int64N(16))
		n.intercept.Store(new(func(string) error {
			if left.Add(-1) == 0 {
				after.Store(disk.CrashClone(random, crashfs.Random()))
			}
			return nil
		}))
		n.start()
		waittest.For(t, func() bool { return after.Load() != nil })
		n.Kill()
		disk = after.Load()
		n.config.FS = disk
	}
	n.intercept.Store(nil)
	awaitWaiting(t, n.start().Broker, 0)
	wantOnce(t, sent, n.Topic(target).Partitions()...)
}

func wantOnce(t testing.TB, sent []string, partitions ...*replica.Partition) {
	t.Helper()
	got := values(t, partitions...)
	slices.Sort(got)
	if want := slices.Sorted(slices.Values(sent)); !slices.Equal(got, want) {
		t.Fatalf("%d records were delivered, want each of %d once: %.300s", len(got), len(want), strings.Join(got, " "))
	}
}
