package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
	"gregor/compat/internal/volume"
)

// TestWriteStop fills a disk with the default watermarks. No write may ever find it full.
func TestWriteStop(t *testing.T) {
	if harness.Foreign(t, "disk watermarks") {
		return
	}
	t.Run("tmpfs", func(t *testing.T) { writeStop(t, volume.Tmpfs(t, "size=48m")) })
	t.Run("ext4", func(t *testing.T) { writeStop(t, volume.Ext4(t, 64)) })
}

func writeStop(t *testing.T, dir string) {
	b := harness.Start(t, harness.Config{Dir: filepath.Join(dir, "data")})
	w := newWriter(t, b)
	ballast := volume.Fill(t, dir, 8<<10)
	w.untilFull(t)
	if log := b.Log(); !strings.Contains(log, "produce requests are rejected") || !strings.Contains(log, w.topic+" (") {
		t.Errorf("the log does not report the stop with the largest topic:\n%.2000s", log)
	}
	commit(t, b, w.topic, 1)
	b.Kill(t)
	b.Up(t)
	w.connect(t, b)
	if err := w.write(t); !errors.Is(err, kerr.KafkaStorageError) {
		t.Errorf("a write after the restart: %v", err)
	}
	commit(t, b, w.topic, 2)

	// An ordinary producer, which is idempotent, waits the stop out.
	done := make(chan error, 1)
	client := b.Client(t, kgo.MetadataMinAge(50*time.Millisecond), kgo.ProducerLinger(0))
	client.Produce(t.Context(), &kgo.Record{Topic: w.topic, Value: []byte("patient")},
		func(_ *kgo.Record, err error) { done <- err })
	w.verify(t, b, "stopped")
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-done:
		if err != nil {
			t.Fatal(err)
		}
	case <-time.After(time.Minute):
		t.Fatal("writes did not resume")
	}
	w.acked = append(w.acked, "patient")
	w.verify(t, b, "resumed")
	if strings.Contains(b.Log(), "no space left on device") {
		t.Errorf("the disk was full:\n%.3000s", b.Log())
	}
}

func commit(t *testing.T, b *harness.Broker, topic string, offset int64) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	if err := kadm.NewClient(b.Client(t)).CommitAllOffsets(t.Context(), "readers", offsets); err != nil {
		t.Errorf("commit while producers are stopped: %v", err)
	}
}

// TestDeleteWatermark writes twice as much as a disk holds. It must end up as full as the watermark allows.
func TestDeleteWatermark(t *testing.T) {
	if harness.Foreign(t, "disk watermarks") {
		return
	}
	const diskBytes = 32 << 20
	b := harness.Start(t, harness.Config{Dir: filepath.Join(volume.Tmpfs(t, "size=32m"), "data"), Set: []string{
		"gregor.disk.delete.percent=70", "gregor.disk.delete.keep.ms=0", "log.segment.delete.delay.ms=0",
	}})
	topic, value := harness.Topic("ring"), make([]byte, 64<<10)
	b.Create(t, 1, []string{"segment.bytes=1048576"}, topic)
	client := b.Client(t, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.RecordDeliveryTimeout(time.Minute))
	records := int64(2 * diskBytes / len(value))
	for range records {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, time.Minute, func() error {
		starts, err := kadm.NewClient(client).ListStartOffsets(t.Context(), topic)
		kept := 100 * (records - starts[topic][0].Offset) * int64(len(value)) / diskBytes
		if err != nil || kept < 45 || kept > 70 {
			return fmt.Errorf("the records that are left fill %d%% of the disk (%v)", kept, err)
		}
		return nil
	})
}
