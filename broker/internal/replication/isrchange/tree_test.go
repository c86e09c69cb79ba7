package isrchange

import (
	"context"
	"sync/atomic"
	"testing"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// nodes is a tree that can only be read, and counts the reads.
type nodes struct {
	meta.Tree
	data  map[string][]byte
	reads atomic.Int64
}

func (n *nodes) Get(_ context.Context, path string) ([]byte, int32, error) {
	n.reads.Add(1)
	if data, ok := n.data[path]; ok {
		return data, 0, nil
	}
	return nil, 0, meta.ErrNoNode
}

func TestEachTopicIsReadOnce(t *testing.T) {
	const partitions, stateless = 20, 7
	replicas := meta.Replicas{0: {0, 1}}
	tree := &nodes{data: map[string][]byte{
		meta.TopicPath("same"):      meta.TopicNode{ID: [16]byte{1}, Replicas: replicas}.Encode(),
		meta.TopicPath("recreated"): meta.TopicNode{ID: [16]byte{2}, Replicas: replicas}.Encode(),
	}}
	topics := []*replica.Topic{
		{Name: "same", ID: [16]byte{1}}, {Name: "recreated", ID: [16]byte{3}}, {Name: "deleted", ID: [16]byte{4}},
	}
	var visits []visit
	for n := range int32(partitions) {
		for _, topic := range topics {
			c := change{partition: &replica.Partition{Topic: topic, Index: n}}
			visits = append(visits, visit{change: c})
			if n != stateless {
				tree.data[c.path()] = meta.PartitionState{LeaderEpoch: n, ISR: []int32{0}}.Encode()
			}
		}
	}
	s := &Sender{config: Config{Tree: tree}}
	states, err := s.read(t.Context(), visits)
	if err != nil {
		t.Fatal(err)
	}
	for i, v := range visits {
		p, got := v.partition, states[i]
		if want := p.Topic.Name == "same" && p.Index != stateless; got.found != want || want && got.LeaderEpoch != p.Index {
			t.Errorf("state of %s is %+v", p.ID(), got)
		}
	}
	if got, want := tree.reads.Load(), int64(len(visits)+len(topics)); got != want {
		t.Errorf("read %d nodes, want %d", got, want)
	}
}
