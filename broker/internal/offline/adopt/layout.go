package adopt

import (
	"fmt"
	"path/filepath"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/storage/handover"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

func isKRaft(s *logdir.Survey) bool { return s.Identity.Version == 1 }

// isMetadataOnly recognizes a metadata.log.dir that is named after log.dirs. Kafka writes no clean-shutdown marker
// there.
func isMetadataOnly(fsys vfs.FS, dirs []string, s *logdir.Survey) bool {
	if s.Path == dirs[0] || len(s.Partitions) > 0 {
		return false
	}
	_, err := fsys.Stat(filepath.Join(s.Path, meta.FileName))
	return err == nil || metadatadir.HasKRaftLog(s)
}

// isMetadataLogDir recognizes a separate metadata.log.dir in any position: Kafka writes checkpoints only in log.dirs.
// gregor may have added them since an earlier import.
func (in *inspection) isMetadataLogDir(s *logdir.Survey) bool {
	if len(in.Dirs) == 1 || !metadatadir.HasKRaftLog(s) || len(s.Partitions) > 0 {
		return false
	}
	_, err := in.FS.Stat(filepath.Join(s.Path, "recovery-point-offset-checkpoint"))
	return err != nil || handover.Read(in.FS, in.Dirs).Import().MetadataLogDir == s.Path
}

// checkCopies blocks the import of a copied partition whose name, such as orders.bak-0, reads as another topic.
func (in *inspection) checkCopies() {
	names := map[[16]byte]string{}
	for _, t := range in.plan.Topics {
		if other, ok := names[t.ID]; ok {
			in.plan.block(fmt.Sprintf("topics %s and %s have the same id %s, so one is a copy; move the copy out of log.dirs",
				other, t.Name, controller.FormatID(t.ID)))
		}
		names[t.ID] = t.Name
	}
}

// checkpointedCounts returns how many partitions each topic has at least, judging by those that had records. This
// reveals a topic's last partition when its directory was moved away.
func (in *inspection) checkpointedCounts() map[string]int32 {
	counts := map[string]int32{}
	for _, s := range in.surveys {
		for tp, offset := range s.RecoveryPoints {
			// After an unclean stop the checkpoint may describe a deleted topic of the same name.
			if s.Clean && offset > 0 && tp.Partition < maxPartitions {
				counts[tp.Topic] = max(counts[tp.Topic], tp.Partition+1)
			}
		}
	}
	return counts
}

// mayBeElsewhere reports whether a partition without a directory may have records: a checkpoint says so, or the broker
// registered more log directories than were named.
func (in *inspection) mayBeElsewhere(topic string, partition int32) bool {
	tp := logdir.TopicPartition{Topic: topic, Partition: partition}
	named := map[string]bool{}
	for _, s := range in.surveys {
		if s.RecoveryPoints[tp] > 0 || s.HighWatermarks[tp] > 0 {
			return true
		}
		named[s.Identity.DirectoryID] = true
	}
	return slices.ContainsFunc(in.image.Brokers[in.plan.NodeID].LogDirs, func(id [16]byte) bool {
		return !named[controller.FormatID(id)]
	})
}
