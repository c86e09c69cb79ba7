package unblock

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"time"

	"gregor/broker/internal/backup/refill"
	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/log"
	"gregor/log/atomicfile"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const maxLossFileSize = 16 << 20

// oldLogs finds the logs that a start could not continue from the backup, and so keep it from being used.
func (n *Node) oldLogs(context.Context) (items []decision.Item, failure error) {
	for _, dir := range metadatadir.Existing(n.fs, n.conf.LogDirs) {
		survey, err := logdir.Look(n.fs, dir)
		if err != nil {
			failure = errors.Join(failure, err)
			continue
		}
		for _, p := range survey.Partitions {
			losses, _ := vfs.ReadFile(n.fs, filepath.Join(p.Path, log.LossFile), maxLossFileSize) // most have none
			if !bytes.Contains(losses, []byte(refill.NotConnected)) {
				continue
			}
			items = append(items, decision.Item{
				Topic: p.Topic, Partition: &p.Partition, State: p.Path + string(losses),
				Stake: "the log is an old copy that does not connect to its backup, which has newer records",
				Choices: []decision.Choice{
					decision.Advice("keep serving this log, without those records"),
					choice("use-backup", "set this log aside, with any records that the backup lacks; the next start "+
						"fills the partition from the backup", func() error { return n.setLogAside(p) }),
				},
			})
		}
	}
	return items, failure
}

func (n *Node) setLogAside(p logdir.Found) error {
	if err := logdir.Replay(n.fs, metadatadir.Existing(n.fs, n.conf.LogDirs), nil); err != nil {
		return err
	}
	dir := filepath.Dir(p.Path)
	aside := filepath.Join(dir, setaside.Name(p.TopicPartition, time.Now().String()))
	if err := atomicfile.RenameDir(n.fs, p.Path, aside); err != nil {
		return err
	}
	return n.fs.SyncDir(dir)
}
