package offline

import (
	"context"
	"errors"
	"time"

	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Leave locks the directories and calls do to hand them over to the given release of Apache Kafka. It refuses metadata
// that is not current. A nil fsys is the real file system.
func Leave(ctx context.Context, fsys vfs.FS, dirs []string, kafka string, do func(*adopt.Leave) error) error {
	if fsys == nil {
		fsys = vfs.OS()
	}
	if len(dirs) == 0 {
		return errors.New("no directory is named")
	}
	if err := CheckNotNode(dirs); err != nil {
		return err
	}
	location, err := metadatadir.Require(fsys, dirs)
	if err != nil {
		return err
	}
	file := location.File()
	release, err := metadatadir.Lock(fsys, dirs, logdir.Lock)
	if err != nil {
		return err
	}
	defer release()
	tree, err := meta.OpenLocal(file)
	if err != nil {
		return err
	}
	if err = metadatadir.CheckSingle(ctx, tree, file); err == nil {
		err = location.CheckCurrent(ctx, fsys, tree)
	}
	leave := &adopt.Leave{FS: fsys, Dirs: dirs, Tree: tree, Now: time.Now(), Release: kafka}
	if err == nil {
		err = do(leave)
	}
	if err == nil && !leave.DryRun {
		err = saveClaim(ctx, fsys, location.Dir, tree)
	}
	return errors.Join(err, tree.Close())
}
