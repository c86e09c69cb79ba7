package logdirapi

import (
	"context"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/log/logdir"
)

// DescribeLogDirs (key 35), versions 0 to 5, lists the log directories and the size of each partition (KIP-113).
//
//   - Null topics mean all partitions, an empty list none. Partitions that are not on this broker are left out.
//   - An offline directory has only KAFKA_STORAGE_ERROR.
//   - v4 adds the disk space (KIP-827), v5 whether a directory is cordoned.

func (h *handler) handleDescribeLogDirs(
	_ context.Context, req api.Request, r *kmsg.DescribeLogDirsRequest,
) kmsg.Response {
	if err := req.Check(api.Describe, api.Cluster()); err != nil {
		resp := kmsg.NewPtrDescribeLogDirsResponse()
		resp.ErrorCode = kafkaerr.Code(err) // before v3 the client gets only the empty list
		return resp
	}
	return h.describe(r)
}

// Describer returns DescribeLogDirs for the broker's own use, which needs no rights.
func Describer(dirs *logdir.Set, cordoned func(path string) bool) func(*kmsg.DescribeLogDirsRequest) kmsg.Response {
	return (&handler{dirs: dirs, cordoned: cordoned}).describe
}

func (h *handler) describe(r *kmsg.DescribeLogDirsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	wanted := wantedPartitions(r)
	for _, st := range h.dirs.Status() {
		out := kmsg.NewDescribeLogDirsResponseDir()
		out.Dir = absolute(st.Path)
		if st.Err != nil {
			out.ErrorCode = kerr.KafkaStorageError.Code
			resp.Dirs = append(resp.Dirs, out)
			continue
		}
		out.IsCordoned = h.cordoned(st.Path)
		out.TotalBytes, out.UsableBytes = st.Usage.Total, st.Usage.Free
		for _, p := range st.Partitions {
			if l := p.Log(); l != nil && wanted.has(p.ID()) {
				out.Topics = addDescribed(out.Topics, p.ID(), kmsg.DescribeLogDirsResponseDirTopicPartition{
					Partition: p.ID().Partition, Size: l.Size(), OffsetLag: max(0, l.HighWatermark()-l.EndOffset())})
			}
		}
		for _, f := range st.Futures {
			if wanted.has(f.ID) {
				out.Topics = addDescribed(out.Topics, f.ID, kmsg.DescribeLogDirsResponseDirTopicPartition{
					Partition: f.ID.Partition, Size: f.Size, OffsetLag: f.Lag, IsFuture: true})
			}
		}
		resp.Dirs = append(resp.Dirs, out)
	}
	return resp
}

// absolute is the path as Kafka shows it.
func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// partitionSet holds the partitions that a request names; nil means all.
type partitionSet map[logdir.TopicPartition]struct{}

func (s partitionSet) has(tp logdir.TopicPartition) bool {
	if s == nil {
		return true
	}
	_, ok := s[tp]
	return ok
}

func wantedPartitions(r *kmsg.DescribeLogDirsRequest) partitionSet {
	if r.Topics == nil {
		return nil
	}
	wanted := make(partitionSet)
	for i := range r.Topics {
		for _, n := range r.Topics[i].Partitions {
			wanted[logdir.TopicPartition{Topic: r.Topics[i].Topic, Partition: n}] = struct{}{}
		}
	}
	return wanted
}

// addDescribed adds a partition to the topics of a directory. A topic's partitions must be added consecutively.
func addDescribed(
	topics []kmsg.DescribeLogDirsResponseDirTopic, tp logdir.TopicPartition,
	one kmsg.DescribeLogDirsResponseDirTopicPartition,
) []kmsg.DescribeLogDirsResponseDirTopic {
	if n := len(topics); n == 0 || topics[n-1].Topic != tp.Topic {
		t := kmsg.NewDescribeLogDirsResponseDirTopic()
		t.Topic = tp.Topic
		topics = append(topics, t)
	}
	last := &topics[len(topics)-1]
	last.Partitions = append(last.Partitions, one)
	return topics
}
