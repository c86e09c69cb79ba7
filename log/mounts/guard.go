package mounts

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"gregor/log/vfs"
)

// Guard returns the file system for a broker with these data directories. In it, an unused directory whose disk is
// absent cannot be opened, so the broker keeps it offline until the mount. Guard fails if no other directory has been
// used, because the broker would start a new cluster.
func Guard(dirs []string, logger *slog.Logger) (vfs.FS, error) {
	return guard(os.DirFS("/"), dirs, logger)
}

func guard(root fs.FS, dirs []string, logger *slog.Logger) (vfs.FS, error) {
	var refusal error
	anyUsed := false
	for _, dir := range dirs {
		err := checkMounted(root, dir)
		if !used(root, dir) {
			refusal = cmp.Or(refusal, err)
			continue
		}
		anyUsed = true
		if err != nil { // the entry may be stale, so data that is there is served
			logger.Warn("a mount would hide the records in a log directory; move them before you mount it", "reason", err)
		}
	}
	if refusal == nil {
		return vfs.OS(), nil
	}
	inner, ok := vfs.OS().(osFS)
	if !ok || !anyUsed {
		return nil, refusal
	}
	return guardedFS{inner, root}, nil
}

// Check is Guard for commands on a stopped broker. They cannot keep a directory offline, so they need every disk.
func Check(dirs ...string) error { return check(os.DirFS("/"), dirs...) }

func check(root fs.FS, dirs ...string) error {
	for _, dir := range dirs {
		if err := checkMounted(root, dir); err != nil && !used(root, dir) {
			return err
		}
	}
	return nil
}

// CheckBackup fails if unused data directories are to be restored from a folder whose disk is absent. The broker would
// find no backup there, and start a new cluster.
func CheckBackup(dirs []string, folder string) error { return checkBackup(os.DirFS("/"), dirs, folder) }

func checkBackup(root fs.FS, dirs []string, folder string) error {
	if slices.ContainsFunc(dirs, func(dir string) bool { return used(root, dir) }) {
		return nil
	}
	return checkMounted(root, folder)
}

func absolute(root fs.FS, dir string) string {
	dir, _ = filepath.Abs(dir) // without a working directory, the broker reports the error
	return resolve(root, dir)
}

// used reports whether dir has a broker's data. What lies below the mount point of a disk that the service has run on
// does not count: it is a copy from before that disk.
func used(root fs.FS, dir string) bool {
	isRemembered := func(m Mount) bool { return m.File == rememberedFile }
	return hasData(root, dir) && !slices.ContainsFunc(absentAbove(root, dir), isRemembered)
}

func hasData(root fs.FS, dir string) bool {
	_, err := fs.Stat(root, path.Join(absolute(root, dir), "meta.properties")[1:])
	return !errors.Is(err, fs.ErrNotExist)
}

func isBelow(dir, point string) bool { return strings.HasPrefix(dir+"/", point+"/") }

// absentAbove returns the absent mounts that dir should be on. One above the mount that holds dir is not among them.
func absentAbove(root fs.FS, dir string) []Mount {
	dir = absolute(root, dir)
	mounted := readMounts(root)
	return slices.DeleteFunc(absent(root, mounted), func(m Mount) bool {
		point := resolve(root, m.Point)
		return !isBelow(dir, point) || isBelow(mounted.holder(dir).point, point)
	})
}

func checkMounted(root fs.FS, dir string) error {
	missing := absentAbove(root, dir)
	if len(missing) == 0 {
		return nil
	}
	var files []string
	for _, m := range missing {
		if m.Point == missing[0].Point {
			files = append(files, m.File)
		}
	}
	err := fmt.Errorf("the disk of %s is not mounted; mount %s, or take it out of %s if it is gone for good",
		dir, missing[0].Point, strings.Join(files, " and "))
	if hasData(root, dir) && slices.Contains(files, rememberedFile) {
		return fmt.Errorf("%w; unless you have copied it from that disk, the data that is there now is outdated, "+
			"so move it away first", err)
	}
	return err
}

// osFS has the optional methods of vfs.OS that a broker uses.
type osFS interface {
	vfs.FS
	vfs.SyncOpener
	vfs.DeviceTeller
	vfs.ModTimeSetter
}

// guardedFS refuses the lock that a broker takes before it stores anything in a directory.
type guardedFS struct {
	osFS
	root fs.FS
}

func (g guardedFS) Lock(name string) (io.Closer, error) {
	if err := check(g.root, filepath.Dir(name)); err != nil {
		return nil, err
	}
	return g.osFS.Lock(name)
}
