package broker

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/controller"
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
)

// mute is a cluster whose controller takes ten seconds to say nothing.
type mute struct {
	cluster.Client
	asked int
}

func (m *mute) Request(ctx context.Context, _ int32, _ kmsg.Request) (kmsg.Response, error) {
	m.asked++
	select {
	case <-time.After(10 * time.Second):
		return nil, context.DeadlineExceeded
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// TestOneMakesTheTopic: many clients look for a coordinator whose topic the controller does not make. One request is under way for all, and they are
// told when it has failed; when the client that it is for leaves, it is made for another.
func TestOneMakesTheTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
		if err != nil {
			t.Fatal(err)
		}
		defer local.Close()
		controllers := &mute{}
		b := &Broker{cluster: new(cluster.Cache), logger: slog.New(slog.DiscardHandler), nodeID: 1, peers: controllers, catalog: replica.NewCatalog(), coordinatorsParts: coordinatorsParts{groups: &coordinator{}}}
		if b.control, err = controller.Open(t.Context(), local, controller.Config{BrokerID: 1, Shared: true}); err != nil {
			t.Fatal(err)
		}
		b.cluster.Set(&cluster.Snapshot{Self: 1, Controller: 2})
		b.groups.stateTopic.init(b, nil, replica.OffsetsTopic, func() controller.NewTopic { return controller.NewTopic{Name: replica.OffsetsTopic} }, nil)
		began := time.Now()
		first, leave := context.WithCancel(t.Context())
		gone := make(chan error)
		go func() { gone <- b.groups.ensure(first) }()
		synctest.Wait()
		told := make(chan error)
		const clients = 20
		for range clients {
			go func() { told <- b.groups.ensure(t.Context()) }()
		}
		synctest.Wait()
		if controllers.asked != 1 {
			t.Errorf("asked %d times", controllers.asked)
		}
		time.Sleep(4 * time.Second)
		leave()
		if err := <-gone; !errors.Is(err, context.Canceled) {
			t.Errorf("who left is told %v", err)
		}
		for range clients {
			if err := <-told; kafkaerr.Of(err) != kerr.CoordinatorNotAvailable {
				t.Errorf("told %v", err)
			}
		}
		if took := time.Since(began); took > 15*time.Second || controllers.asked != 2 {
			t.Errorf("asked %d times in %v", controllers.asked, took)
		}
	})
}
