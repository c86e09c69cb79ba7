package topics

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
)

type silentPeers struct{ cluster.Client }

func (silentPeers) Request(ctx context.Context, _ int32, _ kmsg.Request) (kmsg.Response, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestEnsureWithSilentController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache := new(cluster.Cache)
		cache.Set(&cluster.Snapshot{Controller: 2})
		a := New(Config{
			Replicas: new(replica.Manager), Controller: new(controller.Controller), Cluster: cache, Peers: silentPeers{},
		})
		topic, began := controller.NewTopic{Name: replica.OffsetsTopic}, time.Now()
		err := a.Ensure(t.Context(), topic)
		if took := time.Since(began); kafkaerr.Of(err) != kerr.CoordinatorNotAvailable || took != cluster.RequestTimeout {
			t.Errorf("error %v after %v", err, took)
		}
		// The coordinators take this error as the sign that the next waiting client should try.
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := a.Ensure(ctx, topic); !errors.Is(err, context.Canceled) {
			t.Errorf("the client has left: error %v", err)
		}
	})
}
