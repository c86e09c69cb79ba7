package tiered

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/deps"
	"gregor/compat/harness"
	"gregor/compat/internal/poll"
	"gregor/compat/internal/seaweed"
)

const (
	topic     = "events"
	valueSize = 10_000
	// hangLimit catches a step that never ends; it measures nothing.
	hangLimit = 2 * time.Minute
)

// server is shared by the tests, because it is slow to start.
var server *seaweed.Server

func TestMain(m *testing.M) {
	weed, errInstall := deps.SeaweedFS(context.Background())
	dir, err := os.MkdirTemp("", "gregor-seaweed-")
	if err = errors.Join(errInstall, err); err == nil {
		server, err = seaweed.Start(context.Background(), weed, dir)
	}
	defer os.RemoveAll(dir)
	if err != nil {
		panic(err)
	}
	defer server.Stop()
	m.Run()
}

// site is a test with its own prefix in the bucket.
type site struct {
	*testing.T
	proxy *seaweed.Proxy
	url   string
}

func newSite(t *testing.T) *site {
	t.Parallel()
	s := &site{T: t, proxy: server.StartProxy()}
	t.Cleanup(s.proxy.Stop)
	s.url = seaweed.URL(s.proxy.Addr, harness.Topic("cluster"))
	return s
}

func (s *site) must(errs ...error) {
	s.Helper()
	if err := errors.Join(errs...); err != nil {
		s.Fatal(err)
	}
}

func (s *site) config(more ...string) harness.Config {
	return harness.Config{Dir: s.TempDir(), Listen: harness.FreeAddr(s), Env: server.Env(), Set: append([]string{
		"gregor.remote.url=" + s.url, "gregor.remote.backup.interval.ms=500", "remote.log.manager.task.interval.ms=100",
		"remote.log.manager.task.retry.backoff.max.ms=1000", "log.retention.check.interval.ms=200",
		"log.initial.task.delay.ms=0", "offsets.topic.num.partitions=3",
		"rlmm.config.remote.log.metadata.topic.num.partitions=3", "gregor.backup.scope=tiered",
	}, more...)}
}

// create creates the topic, which keeps two segments on the disk.
func (s *site) create(b *harness.Broker, segmentBytes int) {
	s.gregor("topic", "create", topic, "-b", b.Addr(), "--config", "remote.storage.enable=true",
		"--config", fmt.Sprint("segment.bytes=", segmentBytes), "--config", fmt.Sprint("local.retention.bytes=", segmentBytes))
}

func (s *site) command(args ...string) *exec.Cmd {
	binary := harness.Binary(s)
	ctx, cancel := context.WithTimeout(s.Context(), hangLimit)
	s.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env, cmd.Dir = server.Env(), s.TempDir()
	return cmd
}

func (s *site) gregor(args ...string) string {
	s.Helper()
	out, err := s.command(args...).CombinedOutput()
	if err != nil {
		s.Fatalf("gregor %v: %v\n%s", args, err, out)
	}
	return string(out)
}

// awaitRemote waits until the offsets below end are only in the bucket.
func (s *site) awaitRemote(b *harness.Broker, end int) {
	s.Helper()
	admin := kadm.NewClient(b.Client(s))
	poll.True(s, "segments to leave the disk", func() bool {
		starts, _ := admin.ListLocalLogStartOffsets(s.Context(), topic) // an error leaves the offset at 0
		return starts[topic][0].Offset >= int64(end)
	})
}

// value returns the value of the n-th record, which does not compress.
func value(n int) []byte {
	v := make([]byte, valueSize)
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(n >> 16), byte(n >> 24)}).Read(v) // never fails
	return v
}

func (s *site) producer(b *harness.Broker) *kgo.Client {
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(200_000), kgo.MetadataMinAge(100*time.Millisecond))
	s.must(err)
	s.Cleanup(c.Close)
	return c
}

// produce writes the records with the numbers from from up to to.
func (s *site) produce(c *kgo.Client, from, to int) error {
	for from < to {
		var records []*kgo.Record
		for ; from < to && len(records) < 500; from++ {
			records = append(records, &kgo.Record{Topic: topic, Key: []byte(strconv.Itoa(from)), Value: value(from)})
		}
		hang := time.AfterFunc(hangLimit, c.Close) // a context does not end an idempotent write
		err := c.ProduceSync(s.Context(), records...).FirstErr()
		if hang.Stop(); err != nil {
			return err
		}
	}
	return nil
}

// verify requires that a consumer gets the records with the numbers from from up to to, once and in order.
func (s *site) verify(b *harness.Broker, from, to int, options ...kgo.Opt) {
	s.Helper()
	c := b.Client(s, append(options, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	defer c.Close()
	for from < to {
		ctx, cancel := context.WithTimeout(s.Context(), hangLimit)
		fetches := c.PollFetches(ctx)
		cancel()
		s.must(fetches.Err())
		for _, r := range fetches.Records() {
			if !bytes.Equal(r.Value, value(from)) {
				s.Fatalf("offset %d has the key %s, and not the value of record %d", r.Offset, r.Key, from)
			}
			from++
		}
	}
}
