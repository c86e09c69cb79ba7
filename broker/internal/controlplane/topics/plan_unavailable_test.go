package topics

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
)

func TestReplicasOnUnavailableBrokers(t *testing.T) {
	for name, c := range map[string]struct {
		up, down    []int32
		racks       string // one letter for each broker, from 0
		replication int16
		used        []int32 // of those that are down
	}{
		"one of three":                   {[]int32{0, 1}, []int32{2}, "", 3, []int32{2}},
		"the others suffice":             {[]int32{0, 1, 2}, []int32{3}, "", 3, nil},
		"only as many as needed":         {[]int32{0, 1}, []int32{2, 3}, "", 3, []int32{2}},
		"the missing rack comes first":   {[]int32{0, 1}, []int32{2, 3}, "abac", 3, []int32{3}},
		"a whole rack is down":           {[]int32{0, 1, 2, 3}, []int32{4, 5}, "aabbcc", 3, []int32{4}},
		"most replicas stay available":   {[]int32{0, 1, 2}, []int32{3, 4}, "aaabc", 3, []int32{3}},
		"two replicas are never at risk": {[]int32{0, 1}, []int32{2}, "aab", 2, nil},
		"its rack is not known":          {[]int32{0, 1}, []int32{2}, "ab", 3, []int32{2}},
	} {
		t.Run(name, func(t *testing.T) {
			cl := testCluster(c.up...)
			cl.unavailable, cl.racks = c.down, map[int32]string{}
			for id, rack := range c.racks {
				cl.racks[int32(id)] = string(rack)
			}
			brokers := len(c.up) + len(c.used)
			p := planTopics(cl, []controller.NewTopic{auto("n", int32(2*brokers), c.replication)})[0]
			if p.Err == nil {
				p.Err = grow(cl, &p.Topic, 2*brokers, nil)
			}
			if p.Err != nil {
				t.Fatal(p.Err)
			}
			preferred := map[int32]int{}
			isDown := func(id int32) bool { return slices.Contains(c.down, id) }
			for _, part := range p.Topic.Partitions {
				preferred[part.Replicas[0]]++
				up := slices.DeleteFunc(slices.Clone(part.Replicas), isDown)
				if len(part.Replicas) != int(c.replication) || len(up) != int(c.replication)-len(c.used) ||
					!slices.Equal(part.ISR, up) || part.Leader != up[0] {
					t.Errorf("got %+v", part)
				}
			}
			if got := slices.Sorted(maps.Keys(preferred)); !slices.Equal(got, slices.Concat(c.up, c.used)) ||
				slices.Max(slices.Collect(maps.Values(preferred))) != 4 {
				t.Errorf("preferred leaders: %v", preferred)
			}
		})
	}
}

// A broker that is not registered may be gone for good, and could not be removed with replicas.
func TestSuspectedBrokerGetsReplicasBeforeAMissingOne(t *testing.T) {
	for _, racks := range []map[int32]string{{}, {0: "a", 1: "b", 2: "a", 3: "c"}} {
		cl := testCluster(1, 3)
		cl.unavailable, cl.suspected, cl.racks = []int32{0, 2}, []int32{2}, racks
		p := planTopics(cl, []controller.NewTopic{auto("n", 3, 3)})[0]
		if p.Err == nil {
			p.Err = grow(cl, &p.Topic, 3, nil)
		}
		if p.Err != nil {
			t.Fatal(p.Err)
		}
		for _, part := range p.Topic.Partitions {
			if !slices.Equal(slices.Sorted(slices.Values(part.Replicas)), []int32{1, 2, 3}) {
				t.Errorf("with the racks %v, a partition has the replicas %v", racks, part.Replicas)
			}
		}
	}
}

func TestChosenReplicasOnUnavailableBrokers(t *testing.T) {
	cl := testCluster(0, 1)
	cl.unavailable, cl.suspected = []int32{2, 3}, []int32{3}
	plans := planTopics(cl, []controller.NewTopic{manual("a", "0:2,1"), manual("b", "0:2"), auto("c", 1, 5), manual("d", "0:2,3")})
	if p := plans[3]; p.Err != nil || p.Topic.Partitions[0].Leader != 3 {
		t.Errorf("one replica is only suspected: %+v", p)
	}
	if p := plans[0]; p.Err != nil || p.Topic.Partitions[0].Leader != 1 {
		t.Errorf("one replica is available: %+v", p)
	}
	if err := plans[1].Err; !errors.Is(err, kerr.InvalidReplicaAssignment) {
		t.Errorf("no replica is available: %v", err)
	}
	if err := plans[2].Err; !errors.Is(err, kerr.InvalidReplicationFactor) {
		t.Errorf("more replicas than brokers: %v", err)
	}
}
