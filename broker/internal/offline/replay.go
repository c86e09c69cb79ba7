package offline

import (
	"log/slog"

	"gregor/broker/internal/storage/metadatadir"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Replay moves the records that a crash has left in the commit logs of dirs into their segments, for those who read the
// segments without opening the logs. The caller must not hold the locks. A nil logger discards.
func Replay(fsys vfs.FS, dirs []string, logger *slog.Logger) error {
	dirs = metadatadir.Existing(fsys, dirs)
	for _, dir := range dirs {
		lock, err := logdir.LockForLook(fsys, dir)
		if err != nil {
			return err
		}
		defer lock.Close()
	}
	return logdir.Replay(fsys, dirs, logger)
}
