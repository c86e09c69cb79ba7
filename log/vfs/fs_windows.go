package vfs

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/windows"
)

// removedPrefix begins the name of a file that was removed or replaced while it was open. Some versions of Windows keep
// the name of a deleted file until its last handle closes, and the store needs the original name at once.
const removedPrefix = ".gregor-removed-"

// windowsFS keeps the contract of FS on Windows, which neither renames a directory that has an open file nor replaces
// an open file. It closes the handles that are in the way, and opens them again where their files have gone.
type windowsFS struct {
	osFS

	mu    sync.Mutex // held while names are opened, listed or changed
	files map[*windowsFile]struct{}
}

func newOS() FS { return &windowsFS{files: make(map[*windowsFile]struct{})} }

func (w *windowsFS) Create(name string) (File, error) {
	return w.open(name, readWrite, windows.CREATE_NEW)
}

func (w *windowsFS) Open(name string) (File, error) {
	return w.open(name, readWrite, windows.OPEN_EXISTING)
}

func (w *windowsFS) OpenRead(name string) (File, error) {
	return w.open(name, windows.GENERIC_READ, windows.OPEN_EXISTING)
}

func (w *windowsFS) open(name string, access, disposition uint32) (File, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	path := nativePath(name)
	handle, err := openShared(path, access, disposition)
	if err != nil {
		return nil, pathError("open", name, err)
	}
	f := &windowsFile{fs: w, name: name, access: access, path: path, handle: handle}
	w.files[f] = struct{}{}
	return f, nil
}

// suspend closes the handles at and below path. Calls on their files wait for resume. w.mu must be held.
func (w *windowsFS) suspend(path string) (files []*windowsFile) {
	for f := range w.files {
		if within(f.path, path) {
			f.suspend()
			files = append(files, f)
		}
	}
	return files
}

func within(path, parent string) bool {
	n := len(parent)
	return (len(path) == n || len(path) > n && path[n] == filepath.Separator) && strings.EqualFold(path[:n], parent)
}

// resume reopens suspended files, which have moved from one path to another.
func resume(files []*windowsFile, from, to string) {
	for _, f := range files {
		f.resume(to + f.path[len(from):])
	}
}

func (w *windowsFS) Rename(oldName, newName string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	from, to := nativePath(oldName), nativePath(newName)
	move := func() error {
		files := w.suspend(from)
		if err := retryBusy(func() error { return os.Rename(from, to) }); err != nil {
			resume(files, from, from)
			return err
		}
		resume(files, from, to)
		return nil
	}
	if strings.EqualFold(from, to) {
		return pathError("rename", oldName, move())
	}
	return pathError("rename", oldName, w.unlink(to, move))
}

func (w *windowsFS) Remove(name string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	path := nativePath(name)
	return pathError("remove", name, w.unlink(path, func() error {
		return retryBusy(func() error { return os.Remove(path) })
	}))
}

// unlink runs change, which removes or replaces path in one step. If the file is open, its handles continue on a second
// link, which is then deleted. w.mu must be held.
func (w *windowsFS) unlink(path string, change func() error) error {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return change()
	}
	files := w.suspend(path)
	if len(files) == 0 {
		return change()
	}
	link := filepath.Join(filepath.Dir(path), removedPrefix+rand.Text())
	defer os.Remove(link) // or else List does
	err := retryBusy(func() error { return os.Link(path, link) })
	if err == nil {
		err = change()
	}
	if err != nil {
		resume(files, path, path)
		return err
	}
	for _, f := range files {
		f.removed = true
		delete(w.files, f)
	}
	resume(files, path, link)
	return nil
}

func (w *windowsFS) RemoveAll(name string) error {
	info, err := os.Lstat(nativePath(name))
	if err == nil && info.IsDir() { // neither a symbolic link nor a junction
		var entries []fs.DirEntry
		entries, err = w.List(name)
		for _, e := range entries {
			err = cmp.Or(err, w.RemoveAll(filepath.Join(name, e.Name())))
		}
	}
	if err == nil {
		err = w.Remove(name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (w *windowsFS) List(dir string) ([]fs.DirEntry, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	path := nativePath(dir)
	entries, err := os.ReadDir(path)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
		removed := strings.HasPrefix(e.Name(), removedPrefix)
		if removed {
			_ = os.Remove(filepath.Join(path, e.Name())) // in case a crash has left it
		}
		return removed
	}), pathError("open", dir, err)
}

func (w *windowsFS) MkdirAll(name string) error {
	return pathError("mkdir", name, w.osFS.MkdirAll(nativePath(name)))
}

func (w *windowsFS) Stat(name string) (fs.FileInfo, error) {
	info, err := os.Stat(nativePath(name))
	return info, pathError("stat", name, err)
}

func (w *windowsFS) SetModTime(name string, at time.Time) error {
	return pathError("chtimes", name, w.osFS.SetModTime(nativePath(name), at))
}

// SyncDir only checks that dir exists. Windows documents no way to sync a directory, and NTFS journals its entries.
func (w *windowsFS) SyncDir(dir string) error {
	_, err := w.Stat(dir)
	return err
}
