package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/core/prose"
	"gregor/internal/protocol/mirrorapi"
)

// checkSpace follows checkTopics, which finds out what is tiered on each side.
func (p *plan) checkSpace(ctx context.Context) error {
	onDisk := p.source.Sizes(ctx, p.added)
	sizes := maps.Clone(onDisk)
	maps.Copy(sizes, p.source.TieredSizes(ctx, p.tiered, onDisk))
	replicas := min(int(p.manager.Settings().DefaultReplicationFactor), len(p.manager.Self().Cluster().Brokers))
	needed, unknown := int64(0), false
	var unmeasured []string
	for _, name := range slices.Sorted(maps.Keys(p.added)) {
		_, adopted := p.adopted[name]
		p.Topics = append(p.Topics,
			mirrorapi.PlannedTopic{Name: name, Partitions: len(p.added[name].Leaders), Bytes: sizes[name], Adopted: adopted})
		switch {
		case adopted:
			continue
		case onDisk[name] < 0:
			unknown = true
			continue
		case sizes[name] < 0:
			unmeasured = append(unmeasured, name)
		}
		needed += p.localBytes(name, max(sizes[name], onDisk[name]), onDisk[name]) * int64(replicas)
	}
	if unknown {
		p.warn("the disk space was not checked, because the source does not tell its sizes; that takes " +
			"DescribeLogDirs and DESCRIBE on the cluster")
	}
	if len(unmeasured) > 0 {
		p.warn("the check of the disk space leaves out what these topics have in the source's remote store, because the "+
			"source does not tell: %s", listed(unmeasured))
	}
	if p.room < 0 || needed <= p.room {
		return nil
	}
	lack := fmt.Sprintf("the topics need %s of disk space with %s, and %s is free below the watermark",
		prose.Bytes(needed), prose.Count(replicas, "replica"), prose.Bytes(p.room))
	if !p.request.IgnoreSpace {
		return errors.New(lack + "; add space, narrow --topics, or use --ignore-space")
	}
	p.warn("%s", lack)
	return nil
}

// localBytes returns how much of a topic stays on the disks of one replica. A topic that is tiered here too has the
// source's local retention, and needs a segment more while it is copied.
func (p *plan) localBytes(name string, total, onSourceDisk int64) int64 {
	conf, err := p.manager.Settings().Topic(p.keys[name])
	if err != nil || !conf.RemoteStorageEnable || conf.RemoteCopyDisable {
		return total
	}
	return min(total, onSourceDisk+int64(conf.SegmentBytes)*int64(len(p.added[name].Leaders)))
}
