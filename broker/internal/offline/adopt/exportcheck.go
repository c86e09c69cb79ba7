package adopt

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/storage/handover"
	"gregor/internal/meta/kraft"
	"gregor/log/logdir"
)

// checkPartitions rejects an export that leaves out a log directory.
func (l *Leave) checkPartitions(ctx context.Context, surveys []*logdir.Survey, node int32) error {
	topics, err := controller.ReadTopics(ctx, l.Tree)
	if err != nil {
		return fmt.Errorf("reading the topics: %w", err)
	}
	found := map[logdir.TopicPartition]bool{}
	for _, s := range surveys {
		for _, p := range s.Partitions {
			found[p.TopicPartition] = true
		}
	}
	for _, t := range topics {
		for n, p := range t.Partitions {
			if id := (logdir.TopicPartition{Topic: t.Name, Partition: int32(n)}); !found[id] && slices.Contains(p.Replicas, node) {
				return fmt.Errorf("partition %s is in none of %s: name all of log.dirs; if it is lost, start and stop gregor "+
					"once to create it empty", id, strings.Join(l.Dirs, ","))
			}
		}
	}
	return nil
}

// checkKRaft rejects an export that might write another __cluster_metadata than the one that Kafka reads.
func (l *Leave) checkKRaft(dirs *handover.Dirs, surveys []*logdir.Survey) error {
	switch {
	case len(dirs.KRaft) > 1:
		return fmt.Errorf("%s is in both %s and %s: keep the one in Kafka's metadata.log.dir and move the other away",
			kraft.DirName, dirs.KRaft[0], dirs.KRaft[1])
	case len(dirs.KRaft) == 0 && slices.ContainsFunc(surveys, isKRaft) && !dirs.NeverHadKRaft():
		return fmt.Errorf("%s is in none of %s, which are formatted for KRaft: add Kafka's metadata.log.dir to --data-dir; "+
			"if it is lost, first run gregor data export-zookeeper to reset the format", kraft.DirName, strings.Join(l.Dirs, ","))
	}
	return nil
}
