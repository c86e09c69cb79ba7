package offline_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/bucket"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// site is a folder that serves as the bucket of one cluster after another.
type site struct {
	testing.TB
	folder string
	scope  string
	store  objectstore.Store
	report strings.Builder
}

func newSite(t testing.TB) *site {
	s := &site{TB: t, folder: t.TempDir(), scope: config.ScopeTiered}
	store, err := bucket.Open(t.Context(), config.Store{Dir: s.folder})
	s.must(err)
	t.Cleanup(func() { store.Close() })
	s.store = store
	return s
}

func (s *site) must(errs ...error) { s.Helper(); brokertest.Must(s, errs...) }

func (s *site) want(what string, got, want any) {
	s.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (s *site) wantText(got any, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			s.Errorf("%q is missing from: %v", part, got)
		}
	}
}

func (s *site) settings(more ...string) []string {
	return append(kafkatest.QuickGroups("gregor.remote.url", "file://"+s.folder, "gregor.remote.backup.interval.ms", "100",
		"remote.log.manager.task.interval.ms", "20", "rlmm.config.remote.log.metadata.topic.num.partitions", "2",
		"transaction.state.log.num.partitions", "1", "share.coordinator.state.topic.num.partitions", "1",
		"log.retention.ms", "-1", "gregor.backup.scope", s.scope), more...)
}

func (s *site) start(dir string, more ...string) *brokertest.Broker {
	return brokertest.Start(s.TB, dir, s.settings(more...)...)
}

func (s *site) config(dir string, more ...string) restore.Config {
	values := map[string]string{"log.dirs": dir}
	for pair := range slices.Chunk(s.settings(more...), 2) {
		values[pair[0]] = pair[1]
	}
	settings, _, err := config.NewServer(config.Layer{Values: values})
	s.must(err)
	s.report.Reset()
	c := restore.Config{Settings: settings, Out: &s.report, Confirm: func() error { return nil }}
	c.Force = true
	return c
}

// restore restores and starts a single broker.
func (s *site) restore(more ...string) *brokertest.Broker {
	s.Helper()
	dir := s.TempDir()
	c := s.config(dir, more...)
	tools := broker.MetadataTools{Layers: []config.Layer{c.Settings.Static()}}
	s.must(tools.Restore(s.Context(), c.Options, c.Out, c.Confirm))
	return s.start(dir, more...)
}

// tiered is the configuration of a topic in which each padded record fills a segment.
func tiered() []string { return []string{"remote.storage.enable", "true", "segment.bytes", "1048576"} }

func padded(value string) string { return value + strings.Repeat(" ", 550_000) }

// startWith starts a new broker whose topic t has the given values. All but the last are copied.
func (s *site) startWith(dir, values string, more ...string) *brokertest.Broker {
	b := s.start(dir, more...)
	s.want("creation", b.Dial().CreateTopic("t", 1, tiered()...).ErrorCode, 0)
	s.write(b, values)
	return b
}

// write appends a record for each letter, and waits until all but the last are copied.
func (s *site) write(b *brokertest.Broker, values string) {
	s.Helper()
	for _, v := range values {
		record := kafkatest.NewRecord("", padded(string(v)), kafkatest.NowMillis())
		s.want("produce", b.Dial().Produce("t", 0, kafkatest.Batch(s.TB, batch.None, record)).ErrorCode, 0)
	}
	tieredtest.AwaitCopied(b, "t", b.Partition("t", 0).Log.EndOffset()-1)
}

func (s *site) client(b *brokertest.Broker, options ...kgo.Opt) *kgo.Client {
	return brokertest.NewClient(s, append(options, kgo.SeedBrokers(b.Addr()), kgo.MetadataMinAge(10*time.Millisecond))...)
}

// read appends a full stop to topic t, and returns the committed values up to it.
func (s *site) read(b *brokertest.Broker, options ...kgo.Opt) (values string) {
	s.Helper()
	c := s.client(b, append([]kgo.Opt{kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted())}, options...)...)
	defer c.Close()
	ctx, cancel := context.WithTimeout(s.Context(), kafkatest.Timeout)
	defer cancel()
	stop, err := c.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte(".")}).First()
	s.must(err)
	for {
		fetches := c.PollFetches(ctx)
		s.must(fetches.Err())
		for _, r := range fetches.Records() {
			if r.Offset == stop.Offset {
				return values
			}
			values += strings.TrimSpace(string(r.Value))
		}
	}
}

func (s *site) commit(b *brokertest.Broker, group, topic string, offset int64) {
	s.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	s.must(kadm.NewClient(s.client(b)).CommitAllOffsets(s.Context(), group, offsets))
}

func (s *site) committed(b *brokertest.Broker, group, topic string) int64 {
	s.Helper()
	offsets, err := kadm.NewClient(s.client(b)).FetchOffsets(s.Context(), group)
	s.must(err)
	if o, ok := offsets.Lookup(topic, 0); ok {
		return o.At
	}
	return -1
}

// awaitBackup returns a backup that has all changes so far.
func (s *site) awaitBackup() (b *backup.Backup) {
	s.Helper()
	now := time.Now()
	waittest.For(s.TB, func() bool {
		var err error
		b, _, err = backup.Load(s.Context(), s.store)
		return err == nil && b.Time.After(now) && (b.Moment == nil || b.Moment.Behind == nil)
	})
	return b
}

func (s *site) keys(prefix string) (keys []string) {
	for object, err := range s.store.List(s.Context(), prefix) {
		s.must(err)
		keys = append(keys, object.Key)
	}
	slices.Sort(keys)
	return keys
}

// lose deletes the batches of the segment that starts at an offset.
func (s *site) lose(offset int64) (bringBack func()) {
	for _, key := range s.keys("") {
		if name, ok := layout.ParseKey(key); ok && name.StartOffset == offset {
			data, err := objectstore.ReadAll(s.Context(), s.store, name.Log(), 1<<20)
			s.must(err, s.store.Delete(s.Context(), name.Log()))
			return func() { s.must(objectstore.PutBytes(s.Context(), s.store, name.Log(), data)) }
		}
	}
	s.Fatalf("no segment starts at offset %d", offset)
	return nil
}

func (s *site) awaitProblem(b *brokertest.Broker, text string) {
	s.Helper()
	checks := brokertest.Part[*health.Checks](b)
	waittest.For(s.TB, func() bool { return strings.Contains(fmt.Sprint(checks.Problems()), text) })
}
