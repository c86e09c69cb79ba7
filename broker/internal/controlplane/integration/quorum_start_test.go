package integration_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/logdir"
)

func wantUnhealthy(t testing.TB, b *brokertest.Broker, check, reason string) {
	t.Helper()
	resp, err := kafkatest.HTTPClient(b.T).Get("http://" + b.MetricsAddr() + "/health/" + check)
	brokertest.Must(t, err)
	body, err := io.ReadAll(resp.Body)
	brokertest.Must(t, err, resp.Body.Close())
	if resp.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(body), reason) {
		t.Errorf("/health/%s: %s, %q; want the reason %q", check, resp.Status, body, reason)
	}
}

func TestNodeWithFailedMetadataOnlyReportsIt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t, "gregor.metrics.listener", "127.0.0.1:0")
		b := q.Leader("t", 0)
		brokertest.Part[testhook.Halt](b)(errors.New("disk is gone"))
		wantUnhealthy(t, b, "live", "disk is gone")
		wantUnhealthy(t, b, "ready", "disk is gone")
		quorumProduce(t, connect(t, q), "t", "to another leader")
		if !slices.Contains(q.Running(), b) {
			t.Error("the broker has ended")
		}
	})
}

func TestWaitingStartSaysWhyAndCanBeEnded(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.NewCluster(t, 3)
		q.ClosePorts(1, 2)
		named := make(chan string, 1)
		q.Configs[0].Progress = func(step string) {
			if strings.Contains(step, q.Addrs[2]) && len(named) == 0 {
				named <- step
			}
		}
		q.Settings[0] = []string{"gregor.metrics.listener", "127.0.0.1:0"}
		b := q.New(0)
		ctx, cancel := context.WithCancel(limited(t))
		defer cancel()
		ended := make(chan error, 1)
		go func() { ended <- b.Start(ctx) }()
		select {
		case <-named:
		case err := <-ended:
			t.Fatalf("the start has ended with %v", err)
		}

		wantUnhealthy(t, b, "ready", q.Addrs[1])
		if err := brokertest.New(t, broker.Config{}, q.Dirs[0]).Start(ctx); !errors.Is(err, logdir.ErrInUse) {
			t.Errorf("second broker on the directory: %v", err)
		}

		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("cancelled start: %v", err)
		}
		brokertest.Start(t, q.Dirs[0]) // nothing ties the directory to the cluster that never was
	})
}

func TestShutdownEndsAWaitingStart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.NewCluster(t, 3)
		q.ClosePorts(1, 2)
		begun := make(chan struct{})
		signal := sync.OnceFunc(func() { close(begun) })
		q.Configs[0].Progress = func(string) { signal() }
		b, ctx, ended := q.New(0), limited(t), make(chan error, 1)
		go func() { ended <- b.Start(ctx) }()
		<-begun
		b.Stop()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
	})
}

func TestDirectoryInUseIsNotTouched(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.NewCluster(t, 3)
		brokertest.Start(t, q.Dirs[0])
		if err := q.New(0).Start(limited(t)); !errors.Is(err, logdir.ErrInUse) {
			t.Errorf("got %v", err)
		}
		if dir, err := store.Find(q.Dirs[0]); dir != "" || err != nil {
			t.Errorf("quorum directory in %q, %v", dir, err)
		}
		if conn, err := kafkatest.Connect(t, q.Addrs[0]); err == nil {
			conn.Close()
			t.Error("Config.Listener is still open")
		}
	})
}

func TestDirectoryOfANodeNeedsItsCluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		q.StopAll()
		line := "--cluster " + strings.Join(slices.Sorted(slices.Values(q.Addrs)), ",")
		brokertest.WantStartError(t, q.Dirs[1], line)
		err := brokertest.New(t, broker.Config{}, q.Dirs[1], "zookeeper.connect", q.Addrs[1]).Start(limited(t))
		if err == nil || !strings.Contains(err.Error(), line+" and without zookeeper.connect") {
			t.Errorf("with zookeeper.connect: %v", err)
		}
	})
}

func TestQuorumIsFoundInAnyLogDirectory(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		q.Brokers[1].Stop()
		home, added := q.Dirs[1], t.TempDir()
		q.Dirs[1] = added + "," + home
		q.Start(1)
		if _, err := os.Stat(added + "/" + store.DirName); q.Brokers[1].DataDir() != home || err == nil {
			t.Errorf("the metadata is in %s, want %s only", q.Brokers[1].DataDir(), home)
		}
	})
}

func TestSingleBrokerGrowsIntoACluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.NewCluster(t, 3)
		single := brokertest.Start(t, q.Dirs[0])
		single.Dial().CreateTopic("t", 1)
		single.Stop()
		q.StartAll()
		if got := q.Brokers[2].ClusterID(); got != single.ClusterID() {
			t.Errorf("cluster id %s, want %s", got, single.ClusterID())
		}
		quorumProduce(t, connect(t, q), "t", "one replica is enough for a topic that has only one")
	})
}

func TestSecretInTheClearIsNotCopiedToOtherNodes(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.NewCluster(t, 3)
		single := brokertest.Start(t, q.Dirs[0])
		secret := meta.EncodeConfig(map[string]string{"listener.name.secure.ssl.key.password": "secret"})
		brokertest.Must(t, metatree.Ensure(t.Context(), single.Tree(), controller.BrokerConfigPath("7"), secret))
		single.Stop()

		ctx, cancel := context.WithCancel(limited(t))
		defer cancel()
		endWait := func(step string) {
			if strings.Contains(step, "no answer") {
				cancel()
			}
		}
		err := brokertest.New(t, broker.Config{Progress: endWait}, q.Dirs[0], "gregor.cluster", strings.Join(q.Addrs, ","),
			"gregor.cluster.address", q.Addrs[0], "advertised.listeners", "PLAINTEXT://"+q.Addrs[0]).Start(ctx)
		if err == nil || !strings.Contains(err.Error(), "set password.encoder.secret") {
			t.Errorf("got %v, want the advice to encrypt the secret", err)
		}
	})
}

func TestReloadKeepsTheAddressThatTheNodeHasFound(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.NewCluster(t, 3)
		_, port, _ := net.SplitHostPort(q.Addrs[0])
		q.Settings[0] = []string{"listeners", "PLAINTEXT://localhost:" + port}
		q.ClosePorts(0)
		q.StartAll()
		b := q.Brokers[0]
		values := b.Settings().Static().Values
		delete(values, "gregor.cluster.address")
		values["log.retention.ms"] = "123456789"
		r, err := b.Reload(limited(t), config.Layer{Values: values})
		if err != nil || !slices.Equal(r.Applied, []string{"log.retention.ms"}) || len(r.Restart) > 0 {
			t.Errorf("reload: %+v, %v", r, err)
		}
		if got := b.Settings().Advertised; len(got) != 1 || got[0].String() != "PLAINTEXT://"+q.Addrs[0] {
			t.Errorf("advertised listeners: %v", got)
		}
	})
}

func TestInternalTopicsHaveThreeReplicasWithoutTheThirdNode(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		q.Brokers[2].Stop()
		controller := q.Controller()
		waittest.For(t, func() bool { return !controller.Exists("/brokers/ids/2") })
		client := controller.Dial()
		waittest.For(t, func() bool { _, _, code := client.Coordinator(3, 0, "g"); return code == 0 })
		wantReplicated(t, q, "__consumer_offsets")
	})
}
