package integration_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

// settle handles the controller's events until none is left.
func settle(b *brokertest.Paused) {
	b.Until("no event is left", func() bool {
		pending := b.Events().Take()
		for _, path := range pending {
			b.Events().Notify(path)
		}
		return len(pending) == 0
	})
}

// recordTopicCalls returns a function that lists the nodes of topic a that the broker has read or written since.
func recordTopicCalls(b *brokertest.Paused) func() []string {
	var mu sync.Mutex
	var paths []string
	b.Session.Intercept(func(c brokertest.Call) error {
		mu.Lock()
		defer mu.Unlock()
		paths = append(paths, c.Path)
		for _, op := range c.Ops {
			paths = append(paths, op.Path())
		}
		return nil
	})
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		all := slices.Compact(slices.Sorted(slices.Values(paths)))
		return slices.DeleteFunc(all, func(path string) bool { return !strings.HasPrefix(path, meta.TopicPath("a")) })
	}
}

func TestISRChangeTouchesOnlyItsPartition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		here.Change(brokertest.ToolTopic("a", `"0":[7,0],"1":[7,0],"2":[7,0]`))
		here.Until("the topic is led", func() bool { return there.Topic("a") != nil && len(there.Topic("a").Announced()) == 3 })
		// Announcements of the whole topic may still be in flight. Requests arrive in order, so they have been applied
		// when two later ones have arrived.
		for _, later := range []string{"y", "z"} {
			settle(here)
			here.Change(brokertest.ToolTopic(later, `"0":[7]`))
			here.Until("a later topic is announced", func() bool { return there.Topic(later) != nil })
		}
		active := brokertest.Part[*activecontroller.Controller](here.Broker)

		for n, change := range []func(){
			func() {
				r := inSyncRequest(3, here.Topic("a").ID, 0, 0, 7)
				if p := active.AlterPartition(t.Context(), r).Topics[0].Partitions[0]; p.ErrorCode != 0 || p.PartitionEpoch != 1 {
					t.Fatalf("the response is %+v", p)
				}
			},
			func() { // as a leader does that cannot reach the controller
				state := meta.PartitionState{Leader: 7, ISR: []int32{7}, ControllerEpoch: here.Controller().Epoch()}
				here.Change(meta.SetOp(meta.PartitionStatePath("a", 1), state.Encode(), 0),
					meta.SequentialOp(meta.ISRChangePrefix, meta.EncodeISRChange([]meta.TopicPartition{{Topic: "a", Partition: 1}})))
			},
		} {
			untouched := there.Partition("a", 2).Leadership()
			calls := recordTopicCalls(here)
			change()
			here.Until("both brokers know of it", func() bool {
				return here.Partition("a", int32(n)).Leadership().PartitionEpoch > 0 &&
					there.Partition("a", int32(n)).Leadership().PartitionEpoch > 0
			})
			settle(here)
			if !slices.Contains(calls(), meta.PartitionStatePath("a", int32(n))) {
				t.Errorf("change %d: the controller has not read the state", n)
			}
			for _, path := range calls() {
				if !strings.HasSuffix(path, "/state") || path == meta.PartitionStatePath("a", 2) {
					t.Errorf("change %d: the controller has used %s", n, path)
				}
			}
			if there.Partition("a", 2).Leadership() != untouched {
				t.Errorf("change %d: another partition was announced", n)
			}
		}
	})
}
