package admin

import (
	"context"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/placement"
)

// The keys of a broker that concern moves between its log directories.
const (
	CordonKey      = "cordoned.log.dirs"
	DirMoveRateKey = "replica.alter.log.dirs.io.max.bytes.per.second"
)

// LogDir is one log directory of a broker.
type LogDir struct {
	Path              string
	Offline, Cordoned bool
	Disk              placement.Disk
	// Replicas has the size of each open log, and Futures that of each unfinished copy from another directory.
	Replicas, Futures map[placement.ID]int64
}

// ReadLogDirs returns the log directories of a broker.
func ReadLogDirs(ctx context.Context, c Cluster, broker int32) ([]LogDir, error) {
	to := Target{Role: ExactBroker, Broker: broker}
	resp, err := request[*kmsg.DescribeLogDirsResponse](ctx, c, to, kmsg.NewPtrDescribeLogDirsRequest())
	if err != nil {
		return nil, err
	}
	var dirs []LogDir
	for _, d := range resp.Dirs {
		dir := LogDir{
			Path: d.Dir, Offline: d.ErrorCode != 0, Cordoned: d.IsCordoned,
			Disk:     placement.Disk{Total: d.TotalBytes, Free: d.UsableBytes},
			Replicas: map[placement.ID]int64{}, Futures: map[placement.ID]int64{},
		}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				sizes := dir.Replicas
				if p.IsFuture {
					sizes = dir.Futures
				}
				sizes[placement.ID{Topic: t.Topic, Partition: p.Partition}] = p.Size
			}
		}
		dirs = append(dirs, dir)
	}
	return dirs, kerr.ErrorForCode(resp.ErrorCode)
}

// ChangeBrokerSettings sets keys of one broker, and removes those whose value is nil.
func ChangeBrokerSettings(ctx context.Context, c Cluster, broker int32, values map[string]*string) error {
	change := NewSettingsChange(kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(broker)), values)
	return alterSettings(ctx, c, Target{Role: ExactBroker, Broker: broker}, change)
}

// StartDirMove has a broker move its replica to another of its log directories. It ignores a topic that has just been
// deleted.
func StartDirMove(ctx context.Context, c Cluster, broker int32, id placement.ID, dir string) error {
	topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: id.Topic, Partitions: []int32{id.Partition}}}
	req := &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{Dir: dir, Topics: topics}}}
	resp, err := request[*kmsg.AlterReplicaLogDirsResponse](ctx, c, Target{Role: ExactBroker, Broker: broker}, req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 && p.ErrorCode != kerr.UnknownTopicOrPartition.Code {
				return fmt.Errorf("moving %v to %s: %w", id, dir, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	return nil
}
