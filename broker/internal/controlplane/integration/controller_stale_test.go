package integration_test

import (
	"context"
	"errors"
	"testing"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

// startPair returns the controller of a cluster and another broker's view of it, with their sessions.
func startPair(t testing.TB) (active, other *controller.Controller, activeSession, otherSession *brokertest.Lagging) {
	t.Helper()
	z := brokertest.NewZooKeeper(t)
	activeSession, otherSession = z.Lagging(), z.Lagging()
	endpoints := []controller.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1"}}
	active, err := controller.Start(t.Context(), activeSession, controller.Config{Shared: true, Endpoints: endpoints})
	brokertest.Must(t, err)
	other, err = controller.Open(t.Context(), otherSession, controller.Config{BrokerID: 1, Shared: true})
	brokertest.Must(t, err)
	return active, other, activeSession, otherSession
}

// storeTopic creates a topic with one partition in the metadata alone.
func storeTopic(ctx context.Context, c *controller.Controller, name string, replication int16) (controller.Topic, error) {
	wanted := []controller.NewTopic{{Name: name, Partitions: 1, Replication: replication}}
	results, err := topics.NewPlanner(c, topics.Placement{}).CreateTopics(ctx, wanted, false)
	if err != nil {
		return controller.Topic{}, err
	}
	return results[0].Topic, results[0].Err
}

// Coordinators drop the committed offsets and the transaction markers of a partition that is not counted.
func TestPartitionCountIsCurrent(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		active, other, _, session := startPair(t)
		want := func(count int) {
			t.Helper()
			if got, err := other.PartitionCount(t.Context(), "a"); got != count || err != nil {
				t.Errorf("got %d partitions, %v; want %d", got, err, count)
			}
		}
		session.Lag(t)
		_, err := storeTopic(t.Context(), active, "a", 1)
		brokertest.Must(t, err)
		want(1)

		session.Lag(t)
		_, err = topics.NewPlanner(active, topics.Placement{}).CreatePartitions(t.Context(), "a", 2, nil, false)
		brokertest.Must(t, err)
		want(2)

		session.Intercept(func(brokertest.Call) error { return context.DeadlineExceeded })
		session.Lag(t)
		if _, err := other.PartitionCount(t.Context(), "b"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("without a majority: %v", err)
		}
	})
}

func TestDeletingConfigThatHasNotArrivedYet(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		active, other, _, session := startPair(t)
		path := "/config/groups/g"
		session.Lag(t)
		brokertest.EditConfig(t, active, path, "share.auto.offset.reset", "earliest")
		brokertest.EditConfig(t, other, path, "share.auto.offset.reset", "")
		if keys, err := active.EntityConfig(t.Context(), path); len(keys) > 0 || err != nil {
			t.Errorf("the deletion has succeeded, and left %v, %v", keys, err)
		}
	})
}

// No watch covers partition states, so a controller that missed its own write would never announce it.
func TestLoadSeesWriteThatTimedOut(t *testing.T) {
	ctx := context.Background() // a channel from outside would stop the virtual time of the subtests
	for name, load := range map[string]func(*controller.Controller) ([]controller.Topic, error){
		"Load":       func(c *controller.Controller) ([]controller.Topic, error) { return c.Load(ctx) },
		"LoadTopics": func(c *controller.Controller) ([]controller.Topic, error) { return c.LoadTopics(ctx, "a") },
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			active, _, session, _ := startPair(t)
			topic, err := storeTopic(ctx, active, "a", 1)
			brokertest.Must(t, err)
			session.TimeOutWrite(t, meta.PartitionStatePath("a", 0))
			if err := active.BumpLeaderEpochs(ctx, []controller.Topic{topic}); err == nil {
				t.Fatal("the write has not timed out")
			}
			stored, err := load(active)
			brokertest.Must(t, err)
			if epoch := stored[0].Partitions[0].LeaderEpoch; epoch != 1 {
				t.Errorf("the leader epoch is %d, want 1", epoch)
			}

			session.Intercept(func(c brokertest.Call) error {
				if c.Method == "Sync" {
					t.Error("Sync is called although no write is in doubt")
				}
				return nil
			})
			_, err = load(active)
			brokertest.Must(t, err)
		})
	}
}
