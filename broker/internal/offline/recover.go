package offline

import (
	"context"
	"fmt"
	"io"
	"strings"

	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/offline/unblock"
	"gregor/broker/internal/quorum/recovery"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Recover makes a stopped node the only voter of its cluster. It writes to out what may be lost, and goes on only if
// confirm returns nil.
func (t Tools) Recover(ctx context.Context, out io.Writer, confirm func() error) error {
	conf, err := t.settings()
	if err != nil {
		return err
	}
	fsys, dirs := vfs.OS(), metadatadir.SearchPath(conf)
	dir, err := store.Find(dirs...)
	if err != nil {
		return err
	}
	if dir == "" {
		return fmt.Errorf("%s has no %s directory that this user can read; run this command on a node of the "+
			"cluster that still has its data, with that node's --data-dir or --config",
			strings.Join(dirs, ","), store.DirName)
	}
	release, err := metadatadir.Lock(fsys, metadatadir.Existing(fsys, dirs), logdir.Lock)
	if err != nil {
		return err
	}
	defer release()
	plan, err := recovery.Prepare(ctx, recovery.Disk{FS: fsys, MetadataDir: dir, LogDirs: conf.LogDirs})
	if err != nil {
		return err
	}
	compared, err := compareWithBackup(ctx, conf, plan)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintln(out, compared.verdict+plan.Describe()); err != nil {
		return err
	}
	if err := confirm(); err != nil {
		return err
	}
	aside, err := plan.Execute()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "This node is now the only voter. Its old metadata is kept in %s. Next:\n%s",
		aside, plan.NextSteps()+compared.steps)
	return err
}

// OpenForRepair locks the directories of a stopped node, to find what keeps it from starting.
func (t Tools) OpenForRepair() (*unblock.Node, error) {
	conf, err := t.settings()
	if err != nil {
		return nil, err
	}
	return unblock.Open(conf)
}

// Restore fills an empty data directory from the bucket that the settings name. It uses out and confirm like Recover.
func (t Tools) Restore(ctx context.Context, options restore.Options, out io.Writer, confirm func() error) error {
	conf, err := t.settings()
	if err != nil {
		return err
	}
	return restore.Run(ctx, restore.Config{Options: options, Settings: conf, Logger: t.Logger, Out: out, Confirm: confirm})
}
