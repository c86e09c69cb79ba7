package integration_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/server/features"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/internal/testkit/waittest"
)

// Each change reaches its write while all other writes are stalled, so none holds a lock that another needs.
func TestStalledChangesDoNotBlockOthers(t *testing.T) {
	b, session := startMember(t, brokertest.NewZooKeeper(t))
	upgradeTransactions(b)
	changes := map[string]func(*kafkatest.Client){
		"/config/brokers/0": alter(kafkatest.BrokerResource, "0", kafkatest.Set("log.roll.ms", "60000")),
		features.Path:       (*kafkatest.Client).DowngradeTransactions,
	}
	for _, name := range []string{"a", "b"} {
		b.Dial().CreateTopic(name, 1)
		changes["/config/topics/"+name] = alter(kafkatest.TopicResource, name, kafkatest.Set("flush.ms", "5"))
		changes["/config/groups/"+name] = alter(kafkatest.GroupResource, name, kafkatest.Set(groupKey, "50000"))
		changes["/config/client-metrics/"+name] = alter(kafkatest.ClientMetricsResource, name,
			kafkatest.Set("metrics", "*"))
		changes["/config/clients/"+name] = func(c *kafkatest.Client) { c.SetQuota(name, quota.Produce, 5) }
		changes["/config/users/"+name] = func(c *kafkatest.Client) { c.SetScram(name) }
	}
	gates := map[string]chan struct{}{}
	for path := range changes {
		gates[path] = make(chan struct{})
	}
	var stalled atomic.Int32
	session.Intercept(func(c brokertest.Call) error {
		for path, gate := range gates {
			if c.Writes(path) {
				stalled.Add(1)
				select {
				case <-gate:
				case <-t.Context().Done():
				}
			}
		}
		return nil
	})
	running := map[string]*sync.WaitGroup{}
	for path, change := range changes {
		c := b.Dial()
		running[path] = new(sync.WaitGroup)
		running[path].Go(func() { change(c) })
		t.Cleanup(running[path].Wait)
	}
	waittest.For(t, func() bool { return int(stalled.Load()) == len(changes) })
	b.Dial().CreateTopic("c", 1)
	// The broker's settings finish first, and are applied to topics whose own changes are still stalled.
	for _, path := range slices.Sorted(maps.Keys(changes)) {
		close(gates[path])
		running[path].Wait()
	}
	if got := b.Topic("a").Config(); got.FlushMs != 5 || got.SegmentMs != 60000 {
		t.Errorf("flush.ms is %d and segment.ms %d", got.FlushMs, got.SegmentMs)
	}
}

const groupKey = "consumer.session.timeout.ms"

// Clients of two brokers change the same keys, so each broker's requests race with the other's notifications.
func TestConcurrentChangesEndAsStored(t *testing.T) {
	zk := brokertest.NewZooKeeper(t)
	first, _ := startMember(t, zk)
	second, _ := startMember(t, zk, "broker.id", "1")
	first.Dial().CreateTopic("a", 1)
	waittest.For(t, func() bool { return second.Topic("a") != nil })
	resources := []struct {
		kind            kmsg.ConfigResourceType
		name, key, path string
	}{
		{kafkatest.TopicResource, "a", "flush.ms", "/config/topics/a"},
		{kafkatest.BrokerResource, "", "log.roll.ms", "/config/brokers/<default>"},
		{kafkatest.GroupResource, "g", groupKey, "/config/groups/g"},
		{kafkatest.ClientMetricsResource, "m", "interval.ms", "/config/client-metrics/m"},
	}
	const rounds, writers = 3, 4
	brokers := []*brokertest.Broker{first, second}
	for round := range rounds {
		var wg sync.WaitGroup
		for i := range writers {
			b, value := brokers[i%2], 50_000+round*writers+i
			for _, r := range resources {
				wg.Go(func() { b.Dial().MustAlter(r.kind, r.name, kafkatest.Set(r.key, strconv.Itoa(value))) })
			}
			wg.Go(func() { b.Dial().SetQuota("0", quota.Produce, float64(value)) })
			wg.Go(func() { b.Dial().SetQuota(strconv.Itoa(i), quota.Produce, float64(value)) })
			wg.Go(func() { b.MustReload() })
		}
		wg.Wait()
		for _, b := range brokers {
			c := b.Dial()
			for _, r := range resources {
				want := b.StoredConfig(r.path)[r.key]
				waittest.For(t, func() bool {
					if r.kind == kafkatest.BrokerResource { // DescribeConfigs would read the defaults from the metadata
						return fmt.Sprint(b.Topic("a").Config().SegmentMs) == want
					}
					return strings.HasPrefix(c.Config(r.kind, r.name, r.key), want+" ")
				})
			}
			for i := range writers {
				rate := b.StoredConfig(fmt.Sprint("/config/clients/", i))["producer_byte_rate"]
				want := fmt.Sprintf("client-id=%d producer_byte_rate %s", i, rate)
				waittest.For(t, func() bool { return slices.Contains(c.Quotas(), want) })
			}
		}
	}
}
