package zookeeper

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// testConcurrentConfigUpdates has two brokers append to one list at the same time.
func testConcurrentConfigUpdates(t *testing.T, zk string) {
	const topic, key, each = "shared", "leader.replication.throttled.replicas", 50
	p := &pair{t: t, zk: zk}
	p.other = harness.Start(t, harness.Config{Set: onZooKeeper(p.zk, 1)})
	p.gregor = harness.Start(t, harness.Config{Set: onZooKeeper(p.zk, ourID)})
	p.create(topic, 1)
	p.leaders(topic, 1)
	client := p.client(p.gregor.Addr())
	defer client.Close()
	var writers sync.WaitGroup
	for _, id := range []int{1, ourID} {
		writers.Go(func() {
			for n := range each {
				r := kmsg.NewPtrIncrementalAlterConfigsRequest()
				r.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
					ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
					Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
						{Name: key, Op: kmsg.IncrementalAlterConfigOpAppend, Value: new(fmt.Sprintf("%d:%d", n, id))},
					},
				}}
				if resp, err := r.RequestWith(t.Context(), client.Broker(id)); err != nil || resp.Resources[0].ErrorCode != 0 {
					t.Errorf("append %d at broker %d: %+v, %v", n, id, resp, err)
					return
				}
			}
		})
	}
	writers.Wait()
	describe := kmsg.NewPtrDescribeConfigsRequest()
	describe.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{key}},
	}
	for _, id := range []int{1, ourID} {
		poll.For(p.t, fmt.Sprint("the whole list at broker ", id), func(ctx context.Context) error {
			resp, err := describe.RequestWith(ctx, client.Broker(id))
			if err != nil {
				return err
			}
			if got := strings.Count(*resp.Resources[0].Configs[0].Value, ":"); got != 2*each {
				return fmt.Errorf("%d items, want %d", got, 2*each)
			}
			return nil
		})
	}
}
