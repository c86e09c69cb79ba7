package integration_test

import (
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/log/vfs"
)

// percent is a hundredth of a smallDisk, and a little less than the size of the batches that the tests write.
const percent = 10_000

// smallDisk makes each log directory a file system of its own, which holds its segments and other people's files.
type smallDisk struct {
	vfs.FS
	total    int64
	beside   string // a folder that shares the disk, if any
	mu       sync.Mutex
	least    int64 // the least free space that was reported
	others   map[string]int64
	snapshot string // see keepRemoved
}

func newDisk() *smallDisk { return newDiskOf(100 * percent) }

func newDiskOf(total int64) *smallDisk {
	return &smallDisk{FS: vfs.OS(), total: total, least: total, others: map[string]int64{}}
}

func (d *smallDisk) Usage(dir string) (vfs.Usage, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	free := d.total - d.others[dir] - segmentBytes(dir)
	if d.beside != "" {
		free -= bytesOfFiles(d.beside, "")
	}
	d.least = min(d.least, free)
	return vfs.Usage{Total: d.total, Free: free}, nil
}

// keepRemoved makes the segments in dir keep their space when they are removed, as a snapshot does.
func (d *smallDisk) keepRemoved(dir string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.snapshot = dir
}

func (d *smallDisk) Remove(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.snapshot != "" {
		d.others[d.snapshot] += segmentBytes(name)
	}
	return d.FS.Remove(name)
}

func (d *smallDisk) Device(string) (uint64, error) {
	if d.beside == "" {
		return 0, vfs.ErrUnsupported
	}
	return 1, nil
}

// fill sets the size of the other files so that this many tenths of a percent are in use.
func (d *smallDisk) fill(dir string, permille int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.others[dir] = permille*d.total/1000 - segmentBytes(dir)
}

func segmentBytes(dir string) int64 { return bytesOfFiles(dir, ".log") }

func bytesOfFiles(dir, partOfName string) (sum int64) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && strings.Contains(e.Name(), partOfName) && !e.IsDir() {
			if info, err := e.Info(); err == nil {
				sum += info.Size()
			}
		}
		return nil
	})
	return sum
}

// fixture is a broker on a smallDisk.
type fixture struct {
	*brokertest.Broker
	disk *smallDisk
	dir  string
	log  kafkatest.LogBuffer
}

func start(t testing.TB, settings ...string) *fixture {
	f := &fixture{disk: newDisk(), dir: t.TempDir()}
	f.start(t, settings...)
	return f
}

func (f *fixture) start(t testing.TB, settings ...string) {
	config := broker.Config{FS: f.disk, Logger: slog.New(slog.NewTextHandler(&f.log, nil))}
	f.Broker = brokertest.New(t, config, f.dir, settings...).MustStart()
}

func (f *fixture) guard() *diskspace.Guard { return brokertest.Part[*diskspace.Guard](f.Broker) }

// fill changes the disk, and has it measured without waiting for the clock.
func (f *fixture) fill(permille int64) {
	f.disk.fill(f.dir, permille)
	f.guard().Stopped(f.dir)
}

func (f *fixture) wantLog(count int, text string) {
	f.T.Helper()
	if got := strings.Count(f.log.String(), text); got != count {
		f.T.Errorf("%q is logged %d times, want %d:\n%s", text, got, count, f.log.String())
	}
}

func record(age time.Duration) kafkatest.Record {
	return kafkatest.NewRecord("k", strings.Repeat("v", percent), time.Now().Add(-age).UnixMilli())
}

func produce(c *kafkatest.Client, topic string, partition int32) int16 {
	return c.Produce(topic, partition, kafkatest.Batch(c.T, batch.None, record(0))).ErrorCode
}

// write adds a batch for each age in hours.
func write(c *kafkatest.Client, topic string, hours ...time.Duration) {
	c.T.Helper()
	for _, h := range hours {
		got := c.Produce(topic, 0, kafkatest.Batch(c.T, batch.None, record(h*time.Hour)))
		kafkatest.WantCode(c.T, "produce to "+topic, got.ErrorCode, nil)
	}
}

func wantRejected(c *kafkatest.Client, topic string) (message string) {
	c.T.Helper()
	got := c.Produce(topic, 0, kafkatest.Batch(c.T, batch.None, record(0)))
	kafkatest.WantCode(c.T, "produce to a full disk", got.ErrorCode, kerr.KafkaStorageError)
	return kafkatest.Text(got.ErrorMessage)
}
