package replica_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
	"gregor/log/vfs/faultfs"
)

func (n *node) create(topics ...controller.Topic) {
	n.t.Helper()
	must(n.t, n.Create(topics))
}

// failCreation makes the creation of a partition's directory fail on both disks.
func (n *node) failCreation(partition string) (repair func()) {
	return n.fs.Add(faultfs.Rule{Kind: faultfs.MkdirAll, Path: partition, Err: syscall.ENOSPC})
}

func (n *node) observe() {
	n.Observe(replica.Observer{
		TopicAdded: func(t *replica.Topic, complete bool) {
			want(n.t, "the added topic is in the catalog", n.Catalog().ByName(t.Name), t)
			n.record("added %s complete=%v", t.Name, complete)
		},
		TopicRemoved: func(t *replica.Topic, deleted bool) {
			want(n.t, "the removed topic is in the catalog", n.Catalog().ByName(t.Name), nil)
			n.record("removed %s deleted=%v", t.Name, deleted)
		},
		PartitionsChanged: func(t *replica.Topic) { n.record("partitions %d", len(t.Partitions())) },
		LeadershipChanged: func(p *replica.Partition) { n.record("leads %s %v", p.ID(), p.Leadership().IsLeader) },
		ReplicaChanged:    func(p *replica.Partition) { n.record("replica %s epoch %d", p.ID(), p.LeaderEpoch()) },
		ConfigChanged:     func(t *replica.Topic) { n.record("config %v", t.Overrides()) },
	})
}

func TestObservers(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		n.create(topic("old", 9, alone(self)))
		n.Observe(replica.Observer{})
		n.observe()
		n.wantEvents("added old complete=true")

		p := n.leaderAndISR(state(self, 1, 1, 2))
		n.wantEvents("added t complete=true", "leads t-0 true", "replica t-0 epoch 1", "partitions 1")
		n.leaderAndISR(state(self, 1, 1, 2))
		n.wantEvents("partitions 1")
		n.leaderAndISR(state(self, 2, 1, 2))
		n.wantEvents("replica t-0 epoch 2", "partitions 1")
		n.leaderAndISR(state(2, 3, 1, 2))
		n.wantEvents("leads t-0 false", "replica t-0 epoch 3", "partitions 1")
		n.setMinISR(p, 2)
		n.wantEvents("config map[min.insync.replicas:2]")
		n.MarkDeleting("t", []int32{0})
		n.wantEvents("replica t-0 epoch 3", "removed t deleted=true")
		n.Forget(n.Catalog().ByName("old"))
		n.wantEvents("removed old deleted=false")
	})
}

// A transaction coordinator that missed this would keep its failed shard, and reject the transactional writes to all
// partitions that its broker leads.
func TestObserversLearnThatAnOfflineReplicaStopsLeading(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		n.Suspend(n.leaderAndISR(state(self, 1, 1, 2)).ID(), syscall.EIO)
		n.Observe(replica.Observer{
			LeadershipChanged: func(p *replica.Partition) { n.record("leads %v", p.Leadership().IsLeader) },
		})
		n.apply(replica.UpdateOf(new(topic("t", 1, state(self, 1, 1, 2)))))
		n.wantEvents("leads true")
		n.apply(replica.UpdateOf(new(topic("t", 1, state(2, 2, 2)))))
		n.wantEvents("leads false")
	})
}

func TestCreateAndGrowAddAllOrNothing(t *testing.T) {
	onSingleBroker(t, func(t *testing.T, n *node) {
		repair := n.failCreation("b-1")
		err := n.Create([]controller.Topic{topic("a", 1, alone(self)), topic("b", 2, alone(self), alone(self))})
		wantError(t, "creation", err, syscall.ENOSPC)
		want(t, "topics and directories", len(n.Catalog().All())+len(n.dirs.Partitions()), 0)

		n.create(topic("b", 2, alone(self)))
		b := n.Catalog().ByID([16]byte{2})
		first := b.Partition(0)
		wantError(t, "growth", n.Grow(b, new(topic("b", 2, alone(self), alone(self), alone(self)))), syscall.ENOSPC)
		want(t, "partitions after the failure", len(b.Partitions()), 1)
		repair()
		must(t, n.FinishGrow(b))
		want(t, "partitions", len(b.Announced()), 3)
		want(t, "the first partition", b.Partition(0), first)
		want(t, "offset in the last", n.write(b.Partition(2)).BaseOffset, 0)
	})
}

func TestClientsAreToldOfPartitionsOnlyWhenAllAreKnown(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		all := replica.UpdateOf(new(topic("t", 1, alone(2), alone(self), alone(3))))
		own := all
		own.Complete, own.Partitions = false, map[int32]replica.PartitionUpdate{1: all.Partitions[1]}
		n.apply(own)
		p := n.partition("t", 1)
		want(t, "announced after LeaderAndIsr", len(p.Topic.Announced()), 0)
		all.Complete, all.Lead = false, false
		n.apply(all)
		want(t, "announced after UpdateMetadata", len(p.Topic.Announced()), 3)
		wantError(t, "the local replica", p.CheckLeader(), nil)
		want(t, "directories", len(n.dirs.Partitions()), 1)
	})
}

func TestDeletedTopicComesBackEmpty(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		n.create(topic("t", 1, alone(self), alone(self)))
		first, second := n.partition("t", 0), n.partition("t", 1)
		n.write(first)
		n.MarkDeleting("t", []int32{0})
		want(t, "topic while a partition remains", n.Catalog().ByName("t"), first.Topic)
		wantError(t, "the marked partition", first.CheckLeader(), kerr.NotLeaderForPartition)
		n.MarkDeleting("t", []int32{1})
		want(t, "topic by id", n.Catalog().ByID([16]byte{1}), nil)
		want(t, "deleted", first.Topic.Deleted(), true)
		want(t, "directory before StopReplica", n.hasDirectory("t", 0), true)
		n.delete(first)
		n.delete(second)
		n.delete(second) // repeated
		want(t, "directories", len(n.dirs.Partitions()), 0)

		want(t, "failures", len(n.apply(replica.UpdateOf(new(topic("t", 2, alone(self)))))), 0)
		want(t, "first offset", n.write(n.partition("t", 0)).BaseOffset, 0)
		want(t, "deleted", n.Catalog().ByID([16]byte{2}).Deleted(), false)
	})
}

func TestReassignedReplicaLosesOnlyItsLog(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1, 2))
		n.write(p)
		must(t, n.StopReplicas([]replica.Stop{{TopicPartition: p.ID(), Epoch: 2}})[0])
		want(t, "active", p.Leadership().Active(), false)
		want(t, "directory after a stop", n.hasDirectory("t", 0), true)
		must(t, n.StopReplicas([]replica.Stop{{TopicPartition: p.ID(), Epoch: 2, Delete: true}})[0])
		want(t, "replica or directory", n.partition("t", 0).IsLocal() || n.hasDirectory("t", 0), false)
		want(t, "topic is deleted", p.Topic.Deleted(), false)
		want(t, "end after it has come back", n.leaderAndISR(state(2, 3, 2)).Log.EndOffset(), 0)
	})
}

func TestTopicWithAnotherIDNeverGetsTheOldRecords(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		n.create(topic("t", 1, alone(self)))
		old, successor := n.partition("t", 0), topic("t", 2, alone(self))
		n.write(old)
		wantError(t, "while the old one is open", n.apply(replica.UpdateOf(&successor))[old.ID()], kerr.InconsistentTopicID)
		want(t, "partition", n.partition("t", 0), old)

		n.start(successor)
		p := n.partition("t", 0)
		wantError(t, "after a restart", p.CheckLeader(), replica.ErrOtherTopic, "move it away")
		want(t, "logs of the new topic", len(n.LogsOf("t", successor.ID, 1)), 0)
		n.delete(p)
		n.start(topic("t", 1, alone(self)))
		want(t, "records after the deletion of the other topic", n.partition("t", 0).Log.EndOffset(), 1)
	})
}

func TestTopicWithoutLocalReplicasIsReplaced(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		old := n.updateMetadata(alone(2)).Topic
		n.observe()
		n.apply(replica.UpdateOf(new(topic("t", 2, alone(3)))))
		n.wantEvents("added t complete=true", "removed t deleted=true", "added t complete=true", "partitions 1")
		want(t, "topic with the old id", n.Catalog().ByID(old.ID), nil)
		want(t, "leader", n.Catalog().ByID([16]byte{2}).Partition(0).Leadership().Leader, 3)
	})
}

func TestFailedCreationTakesOnlyItsReplicaOffline(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		repair, update := n.failCreation("t-1"), replica.UpdateOf(new(topic("t", 1, alone(self), alone(self))))
		failures := n.apply(update)
		want(t, "failures", len(failures), 1)
		p := n.partition("t", 1)
		wantError(t, "failure", failures[p.ID()], kerr.KafkaStorageError)
		wantError(t, "the other partition", n.partition("t", 0).CheckLeader(), nil)
		m := p.Metadata(&cluster.Snapshot{Self: self, Brokers: []cluster.Broker{{ID: self}}})
		wantError(t, "metadata", m.Err, kerr.LeaderNotAvailable)
		wantIDs(t, "offline replicas", m.Offline, self)

		repair()
		want(t, "failures of the repeated request", len(n.apply(update)), 0)
		wantError(t, "the repaired partition", n.partition("t", 1).CheckLeader(), nil)
	})
}

func TestLogOnAnOfflineDiskDoesNotStartEmpty(t *testing.T) {
	onSingleBroker(t, func(t *testing.T, n *node) {
		stored := topic("t", 1, alone(self), alone(self))
		n.create(stored)
		n.write(n.partition("t", 1))
		repair := n.fs.Add(faultfs.Rule{Kind: faultfs.Lock, Path: "/b/", Err: syscall.EIO})
		n.start(stored)
		wantError(t, "partition on the good disk", n.partition("t", 0).CheckLeader(), nil)
		wantError(t, "partition on the bad disk", n.partition("t", 1).CheckLeader(), kerr.KafkaStorageError)
		want(t, "failures of a later update", len(n.apply(replica.UpdateOf(&stored))), 1)
		want(t, "a second directory", n.hasDirectory("t", 1), false)

		repair()
		n.start(stored)
		want(t, "records when the disk is back", n.partition("t", 1).Log.EndOffset(), 1)
	})
}

func TestOpenCompletesCreationsAndSkipsDeletions(t *testing.T) {
	onSingleBroker(t, func(t *testing.T, n *node) {
		deleting := topic("deleting", 2, alone(self))
		n.create(deleting)
		deleting.Deleting = true
		n.start(topic("new", 1, alone(self)), deleting)
		wantError(t, "partition without a directory", n.partition("new", 0).CheckLeader(), nil)
		strays := n.StrayLogs(func(id logdir.TopicPartition) bool { return n.Catalog().ByName(id.Topic) != nil })
		want(t, "logs outside the catalog", fmt.Sprint(strays), "[deleting-0]")
		must(t, n.DeleteLogs(strays))
		must(t, n.DeleteLogs(strays)) // gone already
		want(t, "directory", n.hasDirectory("deleting", 0), false)
	})
}

func TestSuspendedReplicaKeepsItsRecords(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		decision, cause := state(self, 1, 1), errors.New("being compared")
		p := n.leaderAndISR(decision)
		n.write(p)
		n.Suspend(p.ID(), cause)
		wantError(t, "the old partition", p.CheckLeader(), kerr.NotLeaderForPartition)
		wantError(t, "a decision meanwhile", n.apply(replica.UpdateOf(new(topic("t", 1, decision))))[p.ID()], cause)
		n.Resume(p.ID())
		want(t, "next offset", n.write(n.leaderAndISR(decision)).BaseOffset, 1)
	})
}

func TestNewTopicNeverRunsOnDefaultsByMistake(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		update := replica.UpdateOf(new(topic("t", 1, alone(self))))
		update.Config = nil
		var stored map[string]string
		behind := errors.New("no quorum")
		n.readConfig = func(context.Context, string) (map[string]string, error) { return stored, nil }
		n.SetCatchUp(func(context.Context) error { return behind })
		_, err := n.Apply(t.Context(), []replica.Update{update})
		wantError(t, "with old metadata", err, behind)
		want(t, "topics", len(n.Catalog().All()), 0)

		n.SetCatchUp(func(context.Context) error {
			stored = map[string]string{"retention.ms": "forever", "segment.ms": "5000"}
			return nil
		})
		n.apply(update)
		conf := n.Catalog().ByName("t").Config()
		want(t, "the valid key", conf.SegmentMs, 5000)
		want(t, "cleanup with an invalid key", conf.CleanupPolicy.Delete || conf.CleanupPolicy.Compact, false)
	})
}

func TestOverridesOutlastChangesOfTheDefaults(t *testing.T) {
	onSingleBroker(t, func(t *testing.T, n *node) {
		n.create(topic("t", 1, alone(self)))
		topic := n.Catalog().ByName("t")
		must(t, n.Configure(topic, map[string]string{"segment.ms": "5000"}))
		want(t, "an invalid value is rejected", n.Configure(topic, map[string]string{"segment.ms": "soon"}) != nil, true)
		n.setSettings("log.roll.ms=7000", "log.retention.ms=9000")
		n.ApplySettings()
		want(t, "own value", topic.Config().SegmentMs, 5000)
		want(t, "default value", topic.Config().RetentionMs, 9000)
	})
}

func TestDifferentTopicsChangeConcurrently(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		const topics, generations = 4, 5
		var running sync.WaitGroup
		for i := range byte(topics) {
			name := fmt.Sprint("t", i)
			running.Go(func() {
				for generation := range byte(generations) {
					unlock := n.Locks().Lock(name)
					if old := n.Catalog().ByName(name); old != nil {
						n.Delete(old)
						want(t, "deletion", n.DeleteLogs(n.LogsOf(name, old.ID, 1)), nil)
					}
					next := topic(name, 1+i*generations+generation, alone(self))
					want(t, "creation", n.Create([]controller.Topic{next}), nil)
					unlock()
				}
			})
			running.Go(func() {
				for range generations {
					n.ApplySettings()
					for _, found := range n.Catalog().All() {
						want(t, "a published partition is ready", found.Partition(0).CheckLeader(), nil)
					}
				}
			})
		}
		running.Wait()
		want(t, "directories", len(n.dirs.Partitions()), topics)
		for i := range byte(topics) {
			want(t, "id of the last generation", n.KnownID(fmt.Sprint("t", i), 1), [16]byte{(i + 1) * generations})
		}
	})
}

func TestChangeOfAnISRLeavesTheTopicAlone(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		apply := func(lead bool, version int32, replicas []int32, isr ...int32) {
			next := controller.Partition{Leader: 2, LeaderEpoch: 1, Version: version, Replicas: replicas, ISR: isr}
			_, err := n.Apply(t.Context(), []replica.Update{{
				Name: "t", ID: [16]byte{1}, Lead: lead, Partitions: map[int32]replica.PartitionUpdate{0: {Partition: next}},
			}})
			must(t, err)
			want(t, "the size of the ISR", len(n.Catalog().ByName("t").Partition(0).Leadership().ISR), len(isr))
		}
		replicas := []int32{2, 3, self}
		apply(true, 1, replicas, 2, 3, self)
		n.observe()
		apply(false, 1, replicas, 2, 3, self)
		n.wantEvents("added t complete=true", "partitions 1") // clients are told of it
		list := n.Catalog().ByName("t").Partitions()

		apply(false, 2, replicas, 2, 3)
		apply(true, 3, replicas, 2)
		n.wantEvents()
		want(t, "the list of partitions", &n.Catalog().ByName("t").Partitions()[0], &list[0])

		apply(false, 4, []int32{2, 4, self}, 2)
		n.wantEvents("partitions 1")
	})
}
