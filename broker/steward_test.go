package broker

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/controller"
	"gregor/broker/internal/kafkatest"
	"gregor/broker/meta"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// goneTree is a tree that answers nothing, and says what it is asked.
type goneTree struct {
	sharedTree
	mu    sync.Mutex
	asked []string
}

var errGone = errors.New("away")

func (g *goneTree) Get(_ context.Context, path string) ([]byte, int32, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.asked = append(g.asked, path)
	return nil, 0, errGone
}

func (g *goneTree) Owns(ctx context.Context, path string) (bool, error) {
	_, _, err := g.Get(ctx, path)
	return false, err
}

// since returns what was asked since the last call.
func (g *goneTree) since() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	asked := g.asked
	g.asked = nil
	slices.Sort(asked)
	return asked
}

// TestFailedLookKeepsNobodyWaiting: what failed is looked at again a second later, and what changes meanwhile at once.
func TestFailedLookKeepsNobodyWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
		if err != nil {
			t.Fatal(err)
		}
		defer local.Close()
		gone := &goneTree{sharedTree: localShared{local}}
		b := &Broker{logger: slog.New(slog.DiscardHandler), nodeID: 1}
		opened := &switchedTree{Tree: local}
		if b.control, err = controller.Open(t.Context(), opened, controller.Config{BrokerID: 1, Shared: true}); err != nil {
			t.Fatal(err)
		}
		opened.Tree = gone
		s := newSteward(b, gone)
		s.running.Go(func() { s.run(nil) })
		defer s.end()
		own := meta.BrokerPath(1)
		for _, step := range []struct {
			look []string
			wait time.Duration
			want []string
		}{
			{look: []string{own}, want: []string{own}},
			{look: []string{meta.ConfigChangesPath}, want: []string{meta.ClusterIDPath}},
			{wait: lookAgain, want: []string{own, meta.ClusterIDPath}},
			{wait: lookAgain / 2},
			{look: []string{own}, want: []string{own}}, // asked for again meanwhile: the others' turn stays
			{wait: lookAgain / 2, want: []string{own, meta.ClusterIDPath}},
		} {
			time.Sleep(step.wait)
			if step.look != nil {
				s.look(step.look...)
			}
			synctest.Wait()
			slices.Sort(step.want)
			if got := gone.since(); !slices.Equal(got, step.want) {
				t.Errorf("look at %v, after %v: asked for %v, want %v", step.look, step.wait, got, step.want)
			}
		}
	})
}

// switchedTree is a tree that can be exchanged for another.
type switchedTree struct{ meta.Tree }

// TestNoWatchAfterClose: a request that is answered while the broker stops may watch what it made; nothing runs on then.
func TestNoWatchAfterClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSteward(&Broker{logger: slog.New(slog.DiscardHandler)}, hearingTree{})
		s.end()
		s.running.Wait()
		if err := s.watch(context.Background(), "/a"); !errors.Is(err, context.Canceled) {
			t.Errorf("watched: %v", err)
		}
	})
}

// TestLostLogIsToldToTheController: a broker on a shared tree leaves word when one of its logs fails, as Kafka does of its directories.
func TestLostLogIsToldToTheController(t *testing.T) {
	faults := faultfs.New(vfs.OS())
	b := startShared(t, Config{FS: faults}, t.TempDir())
	c := b.dial()
	c.CreateTopic("a", 1)
	s := b.seated()
	b.steward = s
	for _, kind := range []faultfs.Kind{faultfs.Sync, faultfs.SyncAll} {
		faults.Add(faultfs.Rule{Kind: kind, Err: syscall.EIO})
	}
	if got := c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "x"})); got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Fatalf("produced with code %d", got.ErrorCode)
	}
	if asked := s.asked(); !slices.Contains(asked, ownLogs) {
		t.Fatalf("looks at %v", asked)
	}
	if err := s.lookAt(ownLogs); err != nil {
		t.Fatal(err)
	}
	data, _, err := b.tree.Get(t.Context(), meta.LogDirEventPrefix+"0000000000")
	if want := `{"version":1,"broker":0,"event":1}`; err != nil || string(data) != want {
		t.Errorf("%s left, %v; want %s", data, err, want)
	}
	if err := s.lookAt(meta.LogDirEventsPath); err != nil { // the controller takes it away
		t.Fatal(err)
	}
	if left, err := b.tree.Children(t.Context(), meta.LogDirEventsPath); err != nil || len(left) > 0 {
		t.Errorf("%v left, %v", left, err)
	}
	b.abandon() // a stop says that the log could not be written out
}

// TestTopicOfAToolWhileNotRegistered: the session has ended and the seat is not given up yet when a tool's topic is found. It is led when the broker is back.
func TestTopicOfAToolWhileNotRegistered(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	s := b.seated()
	own := meta.BrokerPath(b.nodeID)
	for _, op := range []meta.Op{
		meta.DeleteOp(own, meta.AnyVersion), meta.CreateOp(meta.TopicPath("a"), []byte(`{"version":2,"partitions":{"0":[0]}}`), meta.Persistent),
	} {
		if err := b.tree.Multi(t.Context(), op); err != nil {
			t.Fatal(err)
		}
	}
	c := b.dial()
	if err := s.lookAt(meta.TopicsPath); !errors.Is(err, errNotRegistered) {
		t.Errorf("the look ends with %v", err)
	}
	for _, path := range []string{own, meta.TopicsPath} {
		if err := s.lookAt(path); err != nil {
			t.Fatal(err)
		}
	}
	if got := c.TopicMetadata("a"); got != "0:0:0" {
		t.Errorf("the topic is %s", got)
	}
	if got := c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "x"})); got.ErrorCode != 0 {
		t.Errorf("produced with code %d", got.ErrorCode)
	}
}
