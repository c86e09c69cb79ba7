package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
	"gregor/compat/internal/volume"
)

// fullBroker has a topic of one segment, on a disk that another program has filled to the last block.
type fullBroker struct {
	*harness.Broker
	disk string
}

// startFull writes a topic of the given size. No periodic check and no delay ends during a test.
func startFull(t *testing.T, disk string, topicMiB int) fullBroker {
	t.Helper()
	b := fullBroker{disk: disk, Broker: harness.Start(t, harness.Config{Dir: filepath.Join(disk, "data"), Set: []string{
		"log.retention.check.interval.ms=3600000", "log.segment.delete.delay.ms=3600000",
	}})}
	b.Create(t, 1, nil, "logs", "orders")
	client := b.Client(t, kgo.ProducerBatchCompression(kgo.NoCompression()))
	records := []*kgo.Record{{Topic: "logs", Value: []byte("small")}}
	for range 2 * topicMiB {
		records = append(records, &kgo.Record{Topic: "logs", Value: make([]byte, 512<<10)})
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	volume.Exhaust(t, disk)
	return b
}

func (b fullBroker) run(t *testing.T, command string) (code int, output string) {
	t.Helper()
	return harness.RunArgs(t, harness.Binary(t), append(strings.Fields(command), "-b", b.Addr()), time.Minute)
}

func (b fullBroker) mustRun(t *testing.T, command string) string {
	t.Helper()
	code, output := b.run(t, command)
	if code != 0 {
		t.Fatalf("gregor %s ends with %d:\n%s", command, code, output)
	}
	return output
}

// write sends one record to the other topic, without a retry.
func (b fullBroker) write(t *testing.T) error {
	t.Helper()
	client := b.Client(t, kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
	defer client.Close()
	return client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 256<<10)}).FirstErr()
}

// awaitStop returns what health says once the broker has noticed that the disk is full.
func (b fullBroker) awaitStop(t *testing.T) (health string) {
	t.Helper()
	poll.Until(t, time.Minute, func() error {
		err := b.write(t)
		_, health = b.run(t, "health")
		if !errors.Is(err, kerr.KafkaStorageError) || !strings.Contains(health, "rejects produce requests") {
			return fmt.Errorf("a write ends with %v, and health says: %s", err, health)
		}
		return nil
	})
	return health
}

func (b fullBroker) awaitWrites(t *testing.T) {
	t.Helper()
	poll.Until(t, 30*time.Second, func() error { return b.write(t) })
}

func wantText(t *testing.T, source, got string, want ...string) {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) {
			t.Errorf("%s does not say %q:\n%s", source, text, got)
		}
	}
}

// stepsThatFree returns the commands that follow each advice for a topic of one segment.
func stepsThatFree() map[string]string {
	return map[string]string{
		"trim it to its end":   "topic trim logs --before end",
		"set its retention.ms": "config set --topic logs retention.ms=1",
		"delete it":            "topic delete logs",
	}
}

// Without room, ext4 cannot write the indexes of a segment, XFS cannot create the next one, and btrfs cannot change the
// metadata.
func TestStepsFreeADiskWithNoSpace(t *testing.T) {
	if harness.Foreign(t, "a full disk: Apache Kafka shuts down") {
		return
	}
	formats := map[string]volume.Format{"ext4": volume.FormatExt4, "xfs": volume.FormatXFS, "btrfs": volume.FormatBtrfs}
	for name, format := range formats {
		for step, command := range stepsThatFree() {
			t.Run(name+"/"+step, func(t *testing.T) {
				b := startFull(t, volume.Mounted(t, format, 300), 24)
				b.mustRun(t, command)
				b.awaitWrites(t)
			})
		}
		t.Run(name+"/after a crash and a step that frees nothing", func(t *testing.T) {
			b := startFull(t, volume.Mounted(t, format, 300), 24)
			b.Kill(t)
			volume.Exhaust(t, b.disk)
			b.Up(t)
			b.mustRun(t, "config set --topic logs retention.bytes=1000")
			volume.Exhaust(t, b.disk)
			b.mustRun(t, "topic trim logs --before end")
			b.awaitWrites(t)
		})
	}
}

// The spare space is enough to roll only some of the partitions.
func TestStepsFreeManyPartitions(t *testing.T) {
	if harness.Foreign(t, "a full disk: Apache Kafka shuts down") {
		return
	}
	for _, command := range []string{"topic trim wide --before end", "config set --topic wide retention.ms=1"} {
		t.Run(command, func(t *testing.T) {
			const partitions = 100
			disk := volume.Tmpfs(t, "size=100m")
			b := fullBroker{disk: disk, Broker: harness.Start(t, harness.Config{Dir: filepath.Join(disk, "data")})}
			b.Create(t, partitions, nil, "wide", "orders")
			var records []*kgo.Record
			for p := range int32(partitions) {
				records = append(records, &kgo.Record{Topic: "wide", Partition: p, Value: make([]byte, 100<<10)})
			}
			client := b.Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
			if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
				t.Fatal(err)
			}
			volume.Exhaust(t, disk)
			b.mustRun(t, command)
			b.awaitWrites(t)
			poll.Until(t, time.Minute, func() error {
				left, _ := filepath.Glob(filepath.Join(disk, "data", "wide-*", "00000000000000000000.log"))
				if len(left) > 0 {
					return fmt.Errorf("%d partitions still have their first segment", len(left))
				}
				return nil
			})
		})
	}
}

func TestAdviceWhereASizeLimitFreesNothing(t *testing.T) {
	if harness.Foreign(t, "disk watermarks") {
		return
	}
	for step, command := range stepsThatFree() {
		t.Run(step, func(t *testing.T) {
			b := startFull(t, volume.Tmpfs(t, "size=48m"), 32)
			const useless = "retention.bytes frees nothing"
			wantText(t, "health", b.awaitStop(t), useless, step)
			wantText(t, "the log", b.Log(), useless, step)
			for _, lower := range []string{"config set --topic logs retention.bytes=2000", "topic alter logs -c retention.bytes=1000"} {
				wantText(t, lower, b.mustRun(t, lower), "000 frees nothing", step)
			}
			wantText(t, "config set", b.mustRun(t, "config set --topic logs retention.ms=3600000"), "frees nothing", step)
			b.awaitStop(t) // the limits keep the segment

			if output := b.mustRun(t, command); strings.Contains(output, "frees nothing") {
				t.Errorf("gregor %s says:\n%s", command, output)
			}
			b.awaitWrites(t)
		})
	}
}

func TestAdviceWhereOtherFilesFillTheDisk(t *testing.T) {
	if harness.Foreign(t, "disk watermarks") {
		return
	}
	b := startFull(t, volume.Tmpfs(t, "size=48m"), 0)
	health := b.awaitStop(t)
	wantText(t, "health", health, "other programs, fill the disk; remove some")
	if strings.Contains(health, "retention") {
		t.Errorf("health advises a lower retention for a topic of a few bytes:\n%s", health)
	}
	ballast, _ := filepath.Glob(filepath.Join(b.disk, "ballast*"))
	if err := os.Remove(ballast[0]); err != nil {
		t.Fatal(err)
	}
	b.awaitWrites(t)
}
