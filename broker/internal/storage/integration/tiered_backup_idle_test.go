package integration_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/simnet"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/log/batch"
)

func TestRewritesDoNotMakeAnIdleBrokerListItsBackup(t *testing.T) {
	const partitions, retention, interval = 12, 20 * time.Minute, 5 * time.Second
	synctest.Test(t, func(t *testing.T) {
		store, host := memstore.New(), simnet.New(1).Boot("node")
		b := tieredtest.New(t, broker.Config{}, t.TempDir(), store,
			"listeners", "PLAINTEXT://:9092", "advertised.listeners", "PLAINTEXT://node:9092",
			"remote.log.manager.task.interval.ms", "30000",
			"gregor.remote.backup", "true", "gregor.backup.retention.ms", fmt.Sprint(retention.Milliseconds()))
		brokertest.Replace(b, func(network.Network) network.Network { return host })
		b.MustStart()
		conn, err := host.DialContext(t.Context(), "tcp", "node:9092")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		c := &kafkatest.Client{T: t, Conn: conn}
		c.CreateTopic("t", partitions)
		// Logs that grow at different rates are merged at different times, which leaves packs partly used.
		for round := range int32(retention / interval) {
			for p := range int32(partitions) {
				if round%(1+p*p) == 0 {
					c.Produce("t", p, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "v", kafkatest.NowMillis())))
				}
			}
			time.Sleep(interval)
		}
		time.Sleep(2 * time.Minute)
		before := store.Calls(memstore.List)
		time.Sleep(retention)
		if listings := store.Calls(memstore.List) - before; listings != 2 {
			t.Errorf("%d listings, want one of the indexes and one of the packs", listings)
		}
	})
}
