package bootstrap

import (
	"math"
	"slices"
	"sync/atomic"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/dynconfig"
	"gregor/internal/config"
	"gregor/log"
	"gregor/log/logdir"
)

// logPlan answers what the log directories need to know from the metadata. The embedded metadata can be opened only
// once they are locked, so logdir.OpenSet gets an empty plan, and Store.planLogs fills it before the first log opens.
type logPlan struct {
	settings *dynconfig.Manager
	cluster  bool // other brokers may hold replicas
	// lastRun is set while the start opens the logs.
	lastRun atomic.Pointer[lostend.LastRun]

	topics           []controller.Topic
	replicas         []logdir.TopicPartition        // those that exist only on this broker
	unreplicated     map[logdir.TopicPartition]bool // this broker has the only replica
	ids              map[string][16]byte
	configs          map[string]config.Topic
	kafkaMetadataDir string // gets no partitions
}

func (p *logPlan) setTopics(topics []controller.Topic, nodeID int32) (err error) {
	p.topics = topics
	p.ids, p.configs = map[string][16]byte{}, map[string]config.Topic{}
	p.unreplicated = map[logdir.TopicPartition]bool{}
	for _, t := range topics {
		p.ids[t.Name] = t.ID
		for n, partition := range t.Partitions {
			if p.cluster && slices.Equal(partition.Replicas, []int32{nodeID}) {
				p.unreplicated[logdir.TopicPartition{Topic: t.Name, Partition: int32(n)}] = true
			}
		}
		if p.configs[t.Name], err = replica.EffectiveConfig(p.settings.Current(), t.Config); err != nil {
			return err
		}
	}
	// A missing replica that has others is copied from its leader, so it is no reason to wait for a disk.
	p.replicas = slices.DeleteFunc(replicasOn(nodeID, topics), p.replicated)
	return nil
}

func (p *logPlan) expected() []logdir.TopicPartition { return p.replicas }
func (p *logPlan) topicID(name string) [16]byte      { return p.ids[name] }
func (p *logPlan) moveRate() int64                   { return p.settings.Current().AlterLogDirsBytesPerSecond }
func (p *logPlan) cordoned(dir string) bool {
	return p.settings.Cordoned(dir) || dir == p.kafkaMetadataDir
}

// replicated reports whether a log may hold uncommitted records. In a cluster, that includes unknown partitions.
func (p *logPlan) replicated(tp logdir.TopicPartition) bool { return p.cluster && !p.unreplicated[tp] }

func (p *logPlan) hasTopicOf(tp logdir.TopicPartition) bool {
	_, ok := p.ids[tp.Topic]
	return ok
}

// logConfig returns the configuration that a log is opened with. The replica manager keeps it current from then on.
func (p *logPlan) logConfig(topic string) log.Config {
	current := p.settings.Current()
	c, ok := p.configs[topic]
	if !ok {
		c = current.Defaults
	}
	if last := p.lastRun.Load(); last != nil {
		// What a recovery may conclude from the files depends on how they were written.
		switch unsynced, known := last.Unsynced(topic); {
		case unsynced:
			c.FlushMessages = math.MaxInt64
		case known:
			c.FlushMessages = 1
		}
	}
	return replica.LogConfig(c, current.ProducerIDExpiration.Milliseconds())
}

// soleReplicas returns the partitions that only this broker has, and that may have had records.
func (p *logPlan) soleReplicas(nodeID int32) (all []logdir.Spec) {
	for _, t := range p.topics {
		for n, state := range t.Partitions {
			id := logdir.TopicPartition{Topic: t.Name, Partition: int32(n)}
			if !t.Deleting && slices.Contains(state.Replicas, nodeID) && !p.replicated(id) && state.LeaderEpoch >= 0 {
				all = append(all, logdir.Spec{TopicPartition: id, TopicID: t.ID})
			}
		}
	}
	return all
}

// replicasOn returns a broker's replicas of the topics that are not being deleted.
func replicasOn(nodeID int32, topics []controller.Topic) (all []logdir.TopicPartition) {
	for _, t := range topics {
		for n, p := range t.Partitions {
			if !t.Deleting && slices.Contains(p.Replicas, nodeID) {
				all = append(all, logdir.TopicPartition{Topic: t.Name, Partition: int32(n)})
			}
		}
	}
	return all
}
