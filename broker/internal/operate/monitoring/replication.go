package monitoring

import (
	"strconv"
	"time"

	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/replication/follower"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/replica"
)

// writeReplication writes the state of replication. Only its leader counts a partition, so that the sum over all
// brokers is the figure of the cluster.
func writeReplication(p *page, topics []*replica.Topic, src *Sources) {
	var underReplicated, underMinISR int64
	for _, t := range topics {
		for _, part := range t.Partitions() {
			underReplicated += oneIf(part.UnderReplicated())
			underMinISR += oneIf(part.UnderMinISR())
		}
	}
	p.gauge("gregor_partitions_under_replicated", "Led partitions with a replica that is not in sync.").
		set(underReplicated)
	p.gauge("gregor_partitions_under_min_isr", "Led partitions with fewer in-sync replicas than min.insync.replicas.").
		set(underMinISR)

	shrinks, expands := src.ISRChanges()
	p.counter("gregor_isr_shrinks_total", "Followers that have left the ISR of a led partition.").set(shrinks)
	p.counter("gregor_isr_expands_total", "Followers that have joined the ISR of a led partition.").set(expands)

	brokers := make(map[liveness.State]int64)
	for _, id := range src.Cluster.Snapshot().IDs() {
		brokers[src.Liveness.State(id)]++
	}
	suspected := p.gauge("gregor_cluster_brokers_suspected", "Registered brokers that do not respond to this one.")
	for _, state := range []liveness.State{liveness.Silent, liveness.Down} {
		suspected.add(labels("state", state.String()), brokers[state])
	}
}

func writeController(p *page, st activecontroller.Stats) {
	p.counter("gregor_leader_elections_total", "Leaders that this broker has elected as the controller.").
		set(int64(st.Elections))
	p.counter("gregor_unclean_leader_elections_total", "Elections of a leader that was not in sync.").
		set(int64(st.UncleanElections))
	p.gauge("gregor_partitions_reassigning", "On the controller, partitions with a reassignment in progress.").
		set(int64(st.Reassigning))
	p.gauge("gregor_partitions_imbalanced", "On the controller, partitions that their preferred replica does not lead.").
		set(int64(st.PreferredImbalance))
}

func writeFollowing(p *page, st follower.Stats) {
	p.gauge("gregor_follower_max_lag", "Most offsets that a replica here is behind its leader's high watermark.").
		set(st.MaxLag)
	p.gauge("gregor_follower_failed_partitions", "Replicas here whose last fetch has failed.").
		set(int64(st.FailedPartitions))
	p.gauge("gregor_follower_disputed_partitions", "Replicas here that keep committed records which their leader lacks.").
		set(int64(st.Disputed))
	p.counter("gregor_follower_fetched_bytes_total", "Bytes of batches copied from leaders.").set(st.FetchedBytes)
	p.counter("gregor_follower_truncations_total", "Truncations of replicas here.").set(st.Truncations)
}

// replicaLag is how far a follower is behind its leader's log end.
type replicaLag struct {
	labels  labelSet
	records int64         // negative until the follower has fetched from this leader
	behind  time.Duration // negative until it has been in sync with this leader
}

func readReplicaLags(topics []*replica.Topic) (lags []replicaLag) {
	for _, t := range topics {
		for _, part := range t.Partitions() {
			if l := part.Leadership(); !l.IsLeader || !l.Replicated() || part.Log == nil {
				continue
			}
			end := part.Log.EndOffset()
			for _, f := range part.Followers() {
				lag := lagOf(f, end, time.Now()) // not Config.Now: the ISR is kept by the monotonic clock
				lag.labels = labels(
					"topic", t.Name, "partition", strconv.Itoa(int(part.Index)), "replica", strconv.Itoa(int(f.ID)))
				lags = append(lags, lag)
			}
		}
	}
	return lags
}

func lagOf(f isr.Follower, leaderEnd int64, now time.Time) replicaLag {
	if f.End >= leaderEnd {
		return replicaLag{}
	}
	lag := replicaLag{records: -1, behind: -1}
	if f.End != isr.Unknown {
		lag.records = leaderEnd - f.End
	}
	if !f.CaughtUp.IsZero() {
		lag.behind = now.Sub(f.CaughtUp)
	}
	return lag
}

func writeMaxReplicaLag(p *page, lags []replicaLag) {
	var records int64
	var behind time.Duration
	for _, l := range lags {
		records, behind = max(records, l.records), max(behind, l.behind)
	}
	p.gauge("gregor_replica_max_lag", "Largest gregor_replica_lag on this broker.").set(records)
	p.gauge("gregor_replica_max_lag_seconds", "Largest gregor_replica_lag_seconds on this broker.").
		addFloat("", behind.Seconds())
}

func writeReplicaLags(p *page, lags []replicaLag) {
	lags = admit(p, lags, 2)
	records := p.gauge("gregor_replica_lag", "Offsets that a follower of a led partition has not synced yet.")
	for _, l := range lags {
		if l.records >= 0 {
			records.add(l.labels, l.records)
		}
	}
	seconds := p.gauge("gregor_replica_lag_seconds", "Time since a follower last had all records, or 0 if it has.")
	for _, l := range lags {
		if l.behind >= 0 {
			seconds.addFloat(l.labels, l.behind.Seconds())
		}
	}
}
