package offline

import (
	"context"
	"fmt"
	"io"
	"strings"

	"gregor/broker/adopt"
	"gregor/broker/internal/offline/restore"
	"gregor/broker/internal/quorum/recovery"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/restoreapi"
	"gregor/log/vfs"
)

// Recover makes a stopped node the only voter of its cluster. It writes to out what may be lost, and goes on only if
// confirm returns nil. If ctx asks for a restore from a bucket, it does that instead.
func (t Tools) Recover(ctx context.Context, out io.Writer, confirm func() error) error {
	conf, err := t.settings()
	if err != nil {
		return err
	}
	if request, ok := restoreapi.From(ctx); ok {
		return restore.Run(ctx, restore.Config{Request: request, Settings: conf, Logger: t.Logger, Out: out, Confirm: confirm})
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
	release, err := adopt.Lock(adopt.Options{FS: fsys, Dirs: metadatadir.Existing(fsys, dirs)})
	if err != nil {
		return err
	}
	defer release()
	plan, err := recovery.Prepare(ctx, recovery.Disk{FS: fsys, MetadataDir: dir, LogDirs: conf.LogDirs})
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintln(out, plan.Describe()); err != nil {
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
		aside, plan.NextSteps())
	return err
}
