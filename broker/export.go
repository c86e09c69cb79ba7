package broker

import (
	"context"
	"io"

	"gregor/broker/internal/offline"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/offline/recall"
	"gregor/internal/protocol/kafkaversion"
	"gregor/log/vfs"
)

// Export hands the directories of a stopped broker over to Apache Kafka.
type Export struct {
	Dirs []string // log.dirs in Kafka's order, and metadata.log.dir if that is another directory
	// Release is the Apache Kafka for ExportKRaft, such as "3.9". Empty means the newest that gregor knows.
	Release string
	// FS is the file system, nil for the real one.
	FS vfs.FS
	// DryRun only reports what Kafka would not get.
	DryRun bool
}

// Exported says what an export has handed over, and what Kafka does not get.
type Exported = adopt.Left

// ExportKRaft makes the directories ready for an Apache Kafka in KRaft mode that is broker and controller in one.
func ExportKRaft(ctx context.Context, e Export) (left Exported, err error) {
	if e.Release == "" {
		e.Release = kafkaversion.Release
	}
	err = offline.Leave(ctx, e.FS, e.Dirs, e.Release, func(l *adopt.Leave) error {
		l.DryRun = e.DryRun
		left, err = l.ToKRaft(ctx)
		return err
	})
	return left, err
}

// ExportZooKeeper makes the directories ready for an Apache Kafka with ZooKeeper and writes commands for its zookeeper-shell.
func ExportZooKeeper(ctx context.Context, e Export, script io.Writer) (left Exported, err error) {
	err = offline.Leave(ctx, e.FS, e.Dirs, e.Release, func(l *adopt.Leave) error {
		l.DryRun = e.DryRun
		left, err = l.ToZooKeeper(ctx, script)
		return err
	})
	return left, err
}

// RecallOptions has the field Topics, which is empty for all tiered topics, and the optional functions Progress and
// Waiting.
type RecallOptions = recall.Options

// Recall downloads the records that a stopped single broker has only in its remote store, and turns tiering off for their
// topics (gregor data recall). It writes the result to out. After an interruption, call it again.
func (m *MetadataTools) Recall(ctx context.Context, options RecallOptions, out io.Writer) error {
	return m.tools().Recall(ctx, options, out)
}
