package disk

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/deps"
	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/compat/internal/volume"
)

// The trim is rewritten after a minute, which makes this a long test.
func TestOwnWorkOnATightDisk(t *testing.T) {
	long.Only(t)
	if harness.Foreign(t, "gregor.disk.delete.percent") {
		return
	}
	formats := map[string]volume.Format{"ext4": volume.FormatExt4, "xfs": volume.FormatXFS, "btrfs": volume.FormatBtrfs}
	for name, format := range formats {
		t.Run(name, func(t *testing.T) { ownWork(t, volume.Mounted(t, format, 1000)) })
	}
}

// XFS reports the space that it sets aside beyond the ends of the segments as used. On this disk, that passes both
// watermarks long before the records do.
func TestSpaceThatXFSSetsAsideCountsAsFree(t *testing.T) {
	if harness.Foreign(t, "gregor.disk.delete.percent") {
		return
	}
	disk := volume.Mounted(t, volume.FormatXFS, 400)
	b := harness.Start(t, harness.Config{Dir: filepath.Join(disk, "data"), Set: []string{
		"gregor.disk.delete.percent=85", "gregor.disk.delete.keep.ms=0", "gregor.commit.log.bytes=2097152",
	}})
	b.Create(t, 1, []string{"segment.bytes=4194304"}, "bystander")
	b.Create(t, 1, nil, "a", "b", "c")
	client := b.Client(t, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
	fill := func(topic string, mib int) {
		for range 2 * mib {
			record := &kgo.Record{Topic: topic, Value: make([]byte, 512<<10)}
			if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	fill("bystander", 16)
	for _, topic := range []string{"a", "b", "c"} {
		fill(topic, 68)
	}
	if strings.Contains(b.Log(), "segments deleted") {
		t.Error("records were deleted early")
	}
}

// A segment keeps its preallocated space when the setting is turned off, and no file system takes that back.
func TestPreallocatedSpaceCountsAsUsed(t *testing.T) {
	if harness.Foreign(t, "the stop watermark") {
		return
	}
	for name, format := range map[string]volume.Format{"ext4": volume.FormatExt4, "xfs": volume.FormatXFS} {
		t.Run(name, func(t *testing.T) {
			disk := volume.Mounted(t, format, 300)
			b := fullBroker{disk: disk, Broker: harness.Start(t, harness.Config{Dir: filepath.Join(disk, "data")})}
			b.Create(t, 1, []string{"preallocate=true", "segment.bytes=104857600"}, "logs")
			b.Create(t, 1, nil, "orders")
			b.mustRun(t, "config set --topic logs preallocate=false --yes")
			volume.Fill(t, disk, 4<<10)
			poll.Until(t, time.Minute, func() error {
				if _, health := b.run(t, "health"); !strings.Contains(health, "rejects produce requests") {
					return fmt.Errorf("health says: %s", health)
				}
				return nil
			})
		})
	}
}

// ownWork has kcat write a file while one topic is trimmed and another is compacted, on a disk that is two thirds full.
// Each of the two copies would take the disk above the watermark.
func ownWork(t *testing.T, disk string) {
	b := fullBroker{disk: disk, Broker: harness.Start(t, harness.Config{Dir: filepath.Join(disk, "data"), Set: []string{
		"gregor.disk.delete.percent=85", "gregor.disk.delete.keep.ms=0", "log.cleaner.backoff.ms=1000",
	}})}
	b.Create(t, 1, nil, "trimmed", "compacted")
	b.Create(t, 1, []string{"segment.bytes=4194304"}, "bystander", "file")
	client := b.Client(t, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for topic, mib := range map[string]int{"trimmed": 220, "compacted": 220, "bystander": 120} {
		for i := range 2 * mib {
			record := &kgo.Record{Topic: topic, Key: fmt.Append(nil, i%400), Value: make([]byte, 512<<10)}
			if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	b.mustRun(t, "topic trim trimmed --before 40 --yes")
	b.mustRun(t, "config set --topic compacted cleanup.policy=compact max.compaction.lag.ms=1000 --yes")

	file, err := os.ReadFile(harness.Binary(t))
	if err != nil {
		t.Fatal(err)
	}
	file = file[:min(len(file), 16<<20)]
	pieces := slices.Collect(slices.Chunk(file, 64<<10))
	poll.Until(t, 5*time.Minute, func() error {
		if len(pieces) > 0 {
			b.sendWithKcat(t, pieces[0])
			pieces = pieces[1:]
			return fmt.Errorf("%d pieces of the file are left", len(pieces))
		}
		for _, line := range []string{"trimmed records removed", "log is compacted"} {
			if !strings.Contains(b.Log(), line) {
				return fmt.Errorf("the broker has not logged %q", line)
			}
		}
		return nil
	})
	if got := b.kcat(t, "-C", "-e", "-q", "-t", "file", "-f", "%s"); !bytes.Equal(got, file) {
		t.Errorf("kcat has read %d bytes, which differ from the %d that it wrote", len(got), len(file))
	}
	for topic, want := range map[string]int{"bystander": 0, "trimmed": 40} {
		wantText(t, "kcat -Q", string(b.kcat(t, "-Q", "-t", topic+":0:-2")), fmt.Sprintf("offset %d\n", want))
	}
	if keys := b.kcat(t, "-C", "-e", "-q", "-t", "compacted", "-f", "%k\n"); bytes.Count(keys, []byte("\n")) != 400 {
		t.Errorf("the compacted topic has the keys %q, want 400", keys)
	}
}

// sendWithKcat writes one record, and fails the test if the broker refuses it even once.
func (b fullBroker) sendWithKcat(t *testing.T, value []byte) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "piece")
	if err := os.WriteFile(path, value, 0o600); err != nil {
		t.Fatal(err)
	}
	b.kcat(t, "-P", "-t", "file", "-X", "retries=0", path)
}

func (b fullBroker) kcat(t *testing.T, args ...string) []byte {
	t.Helper()
	path, err := deps.Kcat(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), path, append([]string{"-b", b.Addr()}, args...)...)
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("kcat %v: %v\n%s", args, err, &stderr)
	}
	return output
}
