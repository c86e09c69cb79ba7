package activecontroller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
)

// A replica is offline if its broker is live but responds to LeaderAndIsr with KAFKA_STORAGE_ERROR, as after the
// failure of a log directory (KIP-112). Its partition gets another leader or none, it leaves the ISR, and all brokers
// are told. It counts again when its broker has restarted, or accepts a later LeaderAndIsr for it.

// offlineFunc returns the offline replicas of a partition.
type offlineFunc func(topic *controller.Topic, partition int32) []int32

// offline is the offlineFunc of the catalog.
func (t *term) offline(topic *controller.Topic, n int32) []int32 {
	known := t.catalog.ByName(topic.Name)
	if known == nil || !replica.SameID(known.ID, topic.ID) || known.Partition(n) == nil {
		return nil
	}
	return known.Partition(n).Leadership().Offline
}

// nextOffline is offline with the backlog applied, for the event goroutine only.
func (t *term) nextOffline(topic *controller.Topic, n int32) (ids []int32) {
	before := t.offline(topic, n)
	for _, id := range topic.Partitions[n].Replicas {
		if t.backlog[topic.Name].isOffline(replicaID{n, id}, before) {
			ids = append(ids, id)
		}
	}
	return ids
}

// isOffline reports whether a replica is offline after w, which may be nil, given those that were before.
func (w *work) isOffline(r replicaID, before []int32) bool {
	if w == nil {
		return slices.Contains(before, r.broker)
	}
	if offline, reported := w.offline[r]; reported {
		return offline
	}
	return slices.Contains(before, r.broker) && !slices.Contains(w.reset, r.broker)
}

// unusable returns the offline replicas in a response to LeaderAndIsr. Unlike in Kafka, those include a replica whose
// directory belongs to an earlier topic of the same name, which would otherwise stay the leader and serve nothing.
func unusable(a *peers.Answer) []peers.PartitionError {
	all := a.Unusable()
	for _, p := range a.Partitions {
		if p.Code == kerr.InconsistentTopicID.Code {
			all = append(all, p)
		}
	}
	return all
}

// reportReplicas passes a broker's response to LeaderAndIsr on to the event goroutine.
func (t *term) reportReplicas(a *peers.Answer, offline []peers.PartitionError) {
	if len(offline) > 0 {
		t.sawOffline.Store(true)
	} else if !t.sawOffline.Load() {
		return // no replica can have come back
	}
	t.post(func() {
		if !isRegistered(t.live.Load(), a.Broker, a.Epoch) {
			return // it is asked again when it is back
		}
		var failed, usable []logdir.TopicPartition
		for _, p := range offline {
			failed = append(failed, logdir.TopicPartition{Topic: p.Topic, Partition: p.Partition})
		}
		for _, p := range a.Partitions {
			if !p.Failed() { // a stale epoch means that it has accepted the request before, and that response was lost
				usable = append(usable, logdir.TopicPartition{Topic: p.Topic, Partition: p.Partition})
			}
		}
		t.setOffline(a.Broker, true, failed...)
		t.setOffline(a.Broker, false, usable...)
	})
}

// reportOwnReplica stands in for this broker's response to LeaderAndIsr. The only replica of a partition keeps its
// leadership, so that consumers can read what was synced.
func (t *term) reportOwnReplica(p *replica.Partition) {
	l := p.Leadership()
	offline := len(l.Replicas) > 1 && (p.Err != nil || p.Log != nil && p.Log.Err() != nil)
	if offline {
		t.sawOffline.Store(true)
	}
	if t.sawOffline.Load() && slices.Contains(l.Replicas, t.nodeID) && offline != slices.Contains(l.Offline, t.nodeID) {
		t.post(func() { t.setOffline(t.nodeID, offline, p.ID()) })
	}
}

// setOffline puts those of a broker's replicas into the backlog that have gone offline or come back.
func (t *term) setOffline(broker int32, offline bool, partitions ...logdir.TopicPartition) {
	var changed []logdir.TopicPartition
	for _, id := range partitions {
		r := replicaID{id.Partition, broker}
		p, ok := t.lookUp(id, nil)
		if ok && slices.Contains(p.state.Replicas, broker) && t.backlog[id.Topic].isOffline(r, p.conditions.Offline) != offline {
			t.addToBacklog(id.Topic).offline[r] = offline
			changed = append(changed, id)
		}
	}
	if len(changed) == 0 {
		return
	}
	attrs := []any{"broker", broker, "partitions", len(changed), "first", changed[0].String()}
	if offline {
		t.logger.Error("broker cannot use its replicas of partitions, which have another leader or none until the broker "+
			"has rebuilt them or can open them; look at its log", attrs...)
	} else {
		t.logger.Info("broker can use its replicas of partitions again", attrs...)
	}
}
