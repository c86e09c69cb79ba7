package maintenance

import (
	"io/fs"
	"log/slog"
	"testing"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log/logdir"
	"gregor/log/vfs/crashfs"
)

// A topic can lose its files and its configuration in the middle of a check, and a replica can move away.
func TestFailureOfADeletedTopicIsNotReported(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	settings, _, err := config.NewServer()
	must(err)
	dirs, err := logdir.OpenSet(logdir.SetOptions{Options: logdir.Options{FS: crashfs.New()}, Dirs: []string{"/a"}})
	must(err)
	defer dirs.Abandon()
	m := replica.NewManager(replica.NewCatalog(), func() *config.Server { return settings }, slog.New(slog.DiscardHandler))
	must(m.Open(t.Context(), 0, dirs, nil, nil))
	state := controller.Partition{Replicas: []int32{0}, ISR: []int32{0}}
	_, err = m.Apply(t.Context(), []replica.Update{{
		Name: "a", ID: [16]byte{1}, Config: map[string]string{}, Lead: true,
		Partitions: map[int32]replica.PartitionUpdate{0: {Partition: state}, 1: {Partition: state}},
	}})
	must(err)
	topic := m.Catalog().ByName("a")
	failures := map[*replica.Partition]error{topic.Partition(0): fs.ErrNotExist}
	if firstFailure(failures) == nil {
		t.Error("the failure of a live topic is not reported")
	}
	moved := topic.Partition(1)
	must(m.StopReplicas([]replica.Stop{{TopicPartition: moved.ID(), Epoch: replica.NoEpoch, Delete: true}})[0])
	if err := firstFailure(map[*replica.Partition]error{moved: fs.ErrNotExist}); err != nil {
		t.Errorf("the failure of a replica that has moved away is reported: %v", err)
	}
	supervisor := jobs.NewSupervisor(slog.New(slog.DiscardHandler))
	defer supervisor.Stop()
	trim := &trimmed{partition: moved}
	(&trims{supervisor: supervisor}).report(trim, fs.ErrNotExist)
	if trim.failing != nil {
		t.Error("the failed erasure of a replica that has moved away is reported")
	}
	m.Delete(topic)
	must(firstFailure(failures))
}
