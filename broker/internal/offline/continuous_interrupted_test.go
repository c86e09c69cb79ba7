package offline_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

var errInterrupted = errors.New("the upload was interrupted")

// interruptedStore is the folder of a site, with faults that a test can turn on and off.
type interruptedStore struct {
	objectstore.Store
	objectstore.Keeper
	site *site

	// While failing is set, each Put of a key with the suffix fails. The first stores the object if whole is set, and
	// otherwise leaves its unfinished file. If there is a channel hang, it waits for that before it fails.
	failing, interrupted atomic.Bool
	hang                 chan struct{}
	suffix               string
	whole                bool

	cannotList, cannotDeleteSegments atomic.Bool
}

func (s *site) interruptedStore(suffix string) *interruptedStore {
	return &interruptedStore{Store: s.store, Keeper: objectstore.KeeperOf(s.store), site: s, suffix: suffix}
}

func (f *interruptedStore) start(dir string, settings ...string) *brokertest.Broker {
	settings = append(settings, "log.initial.task.delay.ms", "0")
	b := brokertest.New(f.site.TB, broker.Config{}, dir, f.site.settings(settings...)...)
	brokertest.Replace(b, func(objectstore.Store) objectstore.Store { return f })
	return b.MustStart()
}

func (f *interruptedStore) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	if !f.failing.Load() || !strings.HasSuffix(key, f.suffix) || strings.HasPrefix(key, "gregor-check") {
		return f.Store.Put(ctx, key, body, size)
	}
	data, err := io.ReadAll(io.LimitReader(body, size))
	if err != nil || f.interrupted.Load() {
		return errInterrupted
	}
	if f.whole {
		err = objectstore.PutBytes(ctx, f.Store, key, data)
	} else {
		err = os.WriteFile(filepath.Join(f.site.folder, ".upload+"+objectstore.KeyDigest(key)+"X"), data, 0o600)
	}
	f.interrupted.Store(err == nil)
	if f.hang != nil {
		select {
		case <-f.hang:
		case <-ctx.Done():
		}
	}
	return errInterrupted
}

func (f *interruptedStore) Delete(ctx context.Context, key string) error {
	if f.cannotDeleteSegments.Load() && strings.HasSuffix(key, ".log") {
		return errInterrupted
	}
	return f.Store.Delete(ctx, key)
}

func (f *interruptedStore) ListUnfinished(ctx context.Context) ([]objectstore.Unfinished, error) {
	if f.cannotList.Load() {
		return nil, fmt.Errorf("%w: a right is missing", objectstore.ErrRejected)
	}
	return f.Keeper.ListUnfinished(ctx)
}

// filesWith searches all files of the folder, also those that are no objects.
func (s *site) filesWith(text string) (found []string) {
	s.must(filepath.WalkDir(s.folder, func(path string, _ fs.DirEntry, _ error) error {
		if data, _ := os.ReadFile(path); bytes.Contains(data, []byte(text)) {
			found = append(found, path)
		}
		return nil
	}))
	return found
}

func backupStatus(b *brokertest.Broker) backup.Status {
	return brokertest.Part[*backup.Service](b).Status()
}

func TestErasureReachesWhatAnInterruptionHasLeft(t *testing.T) {
	for _, suffix := range []string{".pack", ".index", ".log", ".indexes", ".rsm-manifest"} {
		for _, way := range []string{"unfinished", "whole", "unfinished and killed", "whole and killed"} {
			brokertest.Subtest(t, suffix+" "+way, func(t testing.TB) {
				s, dir := newContinuousSite(t), t.TempDir()
				store := s.interruptedStore(suffix)
				store.whole = strings.HasPrefix(way, "whole")
				b := store.start(dir)
				b.Dial().CreateTopic("deleted", 1, tiered()...)
				s.setDefault(b, "gregor.backup.retention.ms", "0")
				s.awaitBackup()

				store.failing.Store(true)
				s.put(b, "deleted", "secret")
				if suffix != ".pack" && suffix != ".index" {
					tieredtest.Roll(b, "deleted")
				}
				waittest.For(t, store.interrupted.Load)
				if strings.HasSuffix(way, "killed") {
					b.Kill()
					b = store.start(dir)
				}
				b.DeleteTopic("deleted")
				store.failing.Store(false)
				s.erase(b)
				s.want("files with the record", s.filesWith("secret"), "[]")
				s.drill()
			})
		}
	}
}

// wantErasureToWait asks for an erasure, and checks that it is not reported for many rounds of the backup.
func (s *site) wantErasureToWait(b *brokertest.Broker) {
	s.Helper()
	deleted := time.Now()
	s.setDefault(b, "gregor.backup.retention.ms", "0")
	for range 30 {
		s.awaitBackup()
	}
	s.want("reported as erased", backupStatus(b).Erased.After(deleted), false)
}

func TestErasureWaitsForARunningUpload(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		store := s.interruptedStore(".log")
		store.hang = make(chan struct{})
		b := store.start(t.TempDir())
		b.Dial().CreateTopic("t", 1, tiered()...)
		store.failing.Store(true)
		s.put(b, "t", "kept")
		tieredtest.Roll(b, "t")
		waittest.For(t, store.interrupted.Load)
		s.wantErasureToWait(b)
		running, err := store.ListUnfinished(t.Context())
		s.must(err)
		s.want("uploads that were left alone", len(running), 1)

		store.failing.Store(false)
		close(store.hang)
		s.erase(b)
		s.want("records", s.values(s.drill(), "t"), "[kept]")
	})
}

func TestErasureWaitsForADeletionThatIsNotAnnouncedYet(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		store := s.interruptedStore("")
		b := store.start(t.TempDir(), "remote.log.manager.task.interval.ms", "30000")
		s.setDefault(b, "gregor.backup.retention.ms", "0")
		for i := range 3 { // at different distances from the next announcement
			topic := fmt.Sprint("deleted", i)
			b.Dial().CreateTopic(topic, 1, tiered()...)
			s.put(b, topic, "secret")
			tieredtest.Roll(b, topic)
			tieredtest.AwaitCopied(b, topic, 1)
			store.cannotDeleteSegments.Store(true)
			b.DeleteTopic(topic)
			s.wantErasureToWait(b)

			store.cannotDeleteSegments.Store(false)
			s.erase(b)
			s.want("files with the record", s.filesWith("secret"), "[]")
		}
	})
}

func TestErasureWaitsForSegmentRecordsThatAreNotLoaded(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newContinuousSite(t), t.TempDir()
		store := s.interruptedStore("")
		b := store.start(dir)
		b.Dial().CreateTopic("deleted", 1, tiered()...)
		s.put(b, "deleted", "secret")
		tieredtest.Roll(b, "deleted")
		tieredtest.AwaitCopied(b, "deleted", 1)
		store.cannotDeleteSegments.Store(true)
		b.DeleteTopic("deleted")
		s.wantErasureToWait(b)

		for _, p := range b.Topic(replica.RemoteMetadataTopic).Partitions() {
			var w batch.Builder
			w.Reset(batch.Options{})
			w.Append(kafkatest.NowMillis(), nil, []byte("a record that fails the load"))
			stored, err := w.Finish(nil)
			s.must(err)
			header, err := batch.ReadHeader(stored)
			s.must(err)
			_, err = p.Log.Append(stored, header, log.AppendOptions{LeaderEpoch: p.Leadership().Epoch})
			s.must(err)
		}
		b.Stop()
		s.wantErasureToWait(store.start(dir))
	})
}

func TestErasureSaysWhatItWaitsFor(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		store := s.interruptedStore("")
		store.cannotList.Store(true)
		b := store.start(t.TempDir())
		b.Dial().CreateTopic("deleted", 1, tiered()...)
		s.put(b, "deleted", "secret")
		s.awaitBackup()
		tieredtest.Roll(b, "deleted")
		tieredtest.AwaitCopied(b, "deleted", 1)
		store.cannotDeleteSegments.Store(true)
		b.DeleteTopic("deleted")
		s.wantErasureToWait(b)
		s.wantText(backupStatus(b).NotErased, "a right is missing")
		s.want("files with the record, of which the pack has expired", len(s.filesWith("secret")), 1)

		store.cannotList.Store(false)
		s.wantErasureToWait(b)
		s.wantText(backupStatus(b).NotErased, "has yet to delete tiered segments")

		store.cannotDeleteSegments.Store(false)
		s.erase(b)
		s.want("files with the record", s.filesWith("secret"), "[]")
		s.want("reasons", backupStatus(b).NotErased, "[]")
	})
}
