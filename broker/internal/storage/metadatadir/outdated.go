package metadatadir

import (
	"context"
	"fmt"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/storage/handover"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
	"gregor/log/vfs"
)

// CheckCurrent rejects embedded metadata that lacks what Apache Kafka has changed since.
func (l Location) CheckCurrent(ctx context.Context, fsys vfs.FS, tree meta.Tree) error {
	if isNew, err := controller.IsNew(ctx, tree); isNew || err != nil {
		return err
	}
	dirs := handover.Read(fsys, l.Searched)
	if file := dirs.Damaged(); file != "" {
		cause := file + " is damaged, so it is not known whether Kafka has run here since gregor"
		return &OutdatedError{cause, []string{handover.FileName}, l.Searched}
	}
	if dirs.KafkaRan() || dirs.Undecided() && kafkaElectedLeaders(ctx, fsys, dirs.KRaft[0], tree) {
		cause := fmt.Sprintf("%s is out of date, and its retention settings could delete records: Kafka has run on %s since",
			l.File(), strings.Join(l.Searched, ","))
		return &OutdatedError{cause, []string{handover.ShutdownFile, handover.FileName}, l.Searched}
	}
	return nil
}

// kafkaElectedLeaders reports whether __cluster_metadata has a leader epoch that no import or export can have left.
func kafkaElectedLeaders(ctx context.Context, fsys vfs.FS, dir string, tree meta.Tree) bool {
	theirs, errTheirs := kraft.Read(fsys, kraft.Path(dir))
	ours, errOurs := controller.ReadTopics(ctx, tree)
	if errTheirs != nil || errOurs != nil {
		return false // reported by the step that needs them
	}
	for _, t := range ours {
		for n, p := range t.Partitions {
			if same := theirs.Image.Topics[t.ID]; same != nil && same.Partitions[int32(n)].LeaderEpoch > max(p.LeaderEpoch, 0) {
				return true
			}
		}
	}
	return false
}
