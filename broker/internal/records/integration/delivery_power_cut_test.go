package integration_test

import (
	"flag"
	"slices"
	"strconv"
	"testing"

	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
)

var cutsUnderLoad = flag.Int("cuts", 6, "how often TestPowerCutsUnderLoad cuts the power")

// TestPowerCutsUnderLoad cuts the power wherever the broker happens to be while records come and go. A topic that does
// not wait for syncs loses records and uses their offsets again, which must not make others count as delivered.
func TestPowerCutsUnderLoad(t *testing.T) {
	t.Parallel()
	for name, flushMessages := range map[string]string{"synced": "1", "unsynced": "9223372036854775807"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const delayMs = 3
			n, disk := newNode(t), crashfs.New()
			n.config.FS = disk
			n.start().create(target, 3, "flush.messages", flushMessages, "segment.bytes", "20000")
			n.create(source, 1, delivering("flush.messages", flushMessages, "gregor.deliver.after.ms", "3")...)
			var sent []string
			random := seedtest.Rand(t)
			for range *cutsUnderLoad {
				// The cut follows the first, second or third time that the target is seen to grow.
				for seen, left := targetOffsets(n), 1+random.IntN(3); left > 0; {
					count := 1 + random.IntN(8)
					n.send(numbered(len(sent), count, []string{"", "5ms", "30ms"}[random.IntN(3)])...)
					sent = append(sent, numbered(len(sent), count, "")...)
					if now := targetOffsets(n); now > seen {
						seen, left = now, left-1
					}
				}
				disk = disk.CrashClone(random, crashfs.Random())
				n.Kill()
				n.config.FS = disk
				n.start()
			}
			awaitWaiting(t, n.Broker, 0)
			if flushMessages != "1" {
				sent = values(t, n.Partition(source, 0))
			}
			wantOnce(t, sent, n.Topic(target).Partitions()...)
			for _, p := range n.Topic(target).Partitions() {
				visit(t, p, func(r *batch.Record) {
					text, _ := r.Headers.Lookup("gregor-original-timestamp")
					appended, err := strconv.ParseInt(string(text), 10, 64)
					if err != nil || r.Timestamp < appended+delayMs {
						t.Fatalf("record %s was appended at %s and delivered at %d", r.Value, text, r.Timestamp)
					}
				})
			}
		})
	}
}

func targetOffsets(n *node) (sum int64) {
	for _, p := range n.Topic(target).Partitions() {
		sum += p.Log.EndOffset()
	}
	return sum
}

// The default of the broker makes the stored keys invalid. What remains of them must not be a target without its delay.
func TestInvalidConfigurationKeepsTheDelay(t *testing.T) {
	t.Parallel()
	n := newNode(t).start()
	n.create(target, 1, "cleanup.policy", "delete")
	n.create(source, 1, delivering("gregor.deliver.after.ms", "3600000")...)
	n.send("a")
	n.want(1)
	want := n.Topic(source).Config().Delivery
	n.Stop()
	n.settings = slices.Concat(n.settings, []string{"log.cleanup.policy", "compact"})
	if got := n.start().Topic(source).Config().Delivery; got != want {
		t.Fatalf("the topic has %+v, want %+v", got, want)
	}
	n.send("b 0s")
	waittest.For(t, func() bool { return targetOffsets(n) > 0 })
	n.want(1, "b")
}
