package monitoring

import (
	"slices"
	"strconv"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
)

func writeCluster(p *page, topics []*replica.Topic, live *cluster.Snapshot) {
	var local, led, offline, leaderless, producers int64
	for _, t := range topics {
		for _, part := range t.Partitions() {
			leaderless += oneIf(part.Metadata(live).Leader == replica.NoLeader)
			if part.Log != nil {
				producers += part.Log.ProducerCount()
			}
			if l := part.Leadership(); slices.Contains(l.Replicas, live.Self) {
				local++
				led += oneIf(l.IsLeader)
				offline += oneIf(part.Log == nil || part.Log.Err() != nil)
			}
		}
	}
	p.gauge("gregor_topics", "Topics in the cluster.").set(int64(len(topics)))
	p.gauge("gregor_partitions", "Partitions with a replica on this broker.").set(local)
	p.gauge("gregor_partitions_led", "Partitions that this broker leads.").set(led)
	p.gauge("gregor_partitions_offline", "Partitions on this broker that cannot be used.").set(offline)
	p.gauge("gregor_producer_ids", "Producer ids that the replicas on this broker remember, counted for each replica.").
		set(producers)
	p.gauge("gregor_cluster_partitions_leaderless", "Partitions in the cluster without a leader.").set(leaderless)
	p.gauge("gregor_cluster_brokers", "Live brokers.").set(int64(len(live.Brokers)))
}

func writeTraffic(p *page, topics []*replica.Topic) {
	var local []labeled[*replica.Traffic]
	for _, t := range topics {
		if slices.ContainsFunc(t.Partitions(), func(part *replica.Partition) bool { return part.Log != nil }) {
			local = append(local, labeled[*replica.Traffic]{labels("topic", t.Name), &t.Traffic})
		}
	}
	local = admit(p, local, 3)
	addEach(p.counter("gregor_topic_produced_records_total", "Records appended by producers."),
		local, func(t *replica.Traffic) int64 { return t.ProducedRecords.Load() })
	addEach(p.counter("gregor_topic_produced_bytes_total", "Bytes of the appended batches, as producers sent them."),
		local, func(t *replica.Traffic) int64 { return t.ProducedBytes.Load() })
	addEach(p.counter("gregor_topic_fetched_bytes_total", "Bytes of batches in Fetch responses."),
		local, func(t *replica.Traffic) int64 { return t.FetchedBytes.Load() })
}

func writeLogs(p *page, topics []*replica.Topic) {
	var logs []labeled[*log.Log]
	for _, t := range topics {
		for _, part := range t.Partitions() {
			if part.Log != nil {
				l := labels("topic", t.Name, "partition", strconv.Itoa(int(part.Index)))
				logs = append(logs, labeled[*log.Log]{l, part.Log})
			}
		}
	}
	logs = admit(p, logs, 4)
	addEach(p.gauge("gregor_log_start_offset", "First offset of a partition."), logs, (*log.Log).StartOffset)
	addEach(p.gauge("gregor_log_high_watermark", "End of what consumers can read."), logs, (*log.Log).HighWatermark)
	addEach(p.gauge("gregor_log_end_offset", "Offset of the next record to be appended."), logs, (*log.Log).EndOffset)
	addEach(p.gauge("gregor_log_bytes", "Size of the segments of a partition."), logs, (*log.Log).Size)
}
