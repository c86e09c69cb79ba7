package state

import (
	"fmt"
	"runtime"
	"testing"

	"gregor/internal/meta"
)

// withTopics returns a machine with topics of one partition each, which is the shape with the most nodes: five each.
func withTopics(b *testing.B, topics int) *Machine {
	tree := begin(New(), 1)
	if err := meta.EnsureRoot(b.Context(), tree); err != nil {
		b.Fatal(err)
	}
	config, assignment := meta.EncodeConfig(nil), meta.TopicNode{ID: [16]byte{1}, Replicas: meta.Replicas{0: {1, 2, 3}}}.Encode()
	partition := meta.PartitionState{ISR: []int32{1, 2, 3}}.Encode()
	for n := range topics {
		name := fmt.Sprint("topic-", n)
		must(b, tree,
			meta.CreateOp(meta.TopicConfigPath(name), config, meta.Persistent),
			meta.CreateOp(meta.TopicPath(name), assignment, meta.Persistent),
			meta.CreateOp(meta.PartitionsPath(name), nil, meta.Persistent),
			meta.CreateOp(meta.PartitionPath(name, 0), nil, meta.Persistent),
			meta.CreateOp(meta.PartitionStatePath(name, 0), partition, meta.Persistent))
	}
	return tree.Machine
}

func heapInUse() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

func BenchmarkCreateTopics(b *testing.B) {
	for _, topics := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(topics), func(b *testing.B) {
			var m *Machine
			before := heapInUse()
			for b.Loop() {
				m = withTopics(b, topics)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*topics), "ns/topic")
			b.ReportMetric((heapInUse()-before)/float64(5*topics), "B/node")
			runtime.KeepAlive(m)
		})
	}
}

func BenchmarkSnapshotAndRestore(b *testing.B) {
	m := withTopics(b, 100_000)
	for b.Loop() {
		snapshot := encode(b, m)
		restore(b, snapshot)
		b.SetBytes(int64(len(snapshot)))
	}
}
