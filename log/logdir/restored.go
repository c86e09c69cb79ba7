package logdir

import (
	"errors"

	"gregor/log/vfs"
)

// syncAtStart makes the files that Open has found durable. A directory that was just unpacked or copied may be only in
// the page cache, although its checkpoints call it synced, and no later sync would cover its old segments. Nothing in
// the files tells a copy from the original, so this syncfs is made whatever it costs.
func (d *Dir) syncAtStart() {
	if len(d.mu.partitions) == 0 {
		return
	}
	err := d.opts.FS.SyncAll(d.opts.Dir)
	if err == nil || errors.Is(err, vfs.ErrUnsupported) {
		return
	}
	d.opts.Logger.Warn("the file system reports a failed write; check the disk, and if this directory was just copied, "+
		"copy it again", "dir", d.opts.Dir, "error", err)
}
