package simulation

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"gregor/internal/problem"
	"gregor/log/vfs"
)

// noticeTime is how long a node may take to notice that a file in use is gone.
const noticeTime = 2 * time.Second

// storedFile is a file or a directory of a node, as it was at one moment.
type storedFile struct {
	disk    vfs.FS
	path    string
	isDir   bool
	content []byte
}

// kind is equal for files that differ only in their partition or their numbers.
func (f storedFile) kind() string {
	return strings.Join(strings.FieldsFunc(filepath.Base(f.path), unicode.IsDigit), "")
}

// write replaces the content durably.
func (f storedFile) write(content []byte) error {
	file, err := f.disk.Open(f.path)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(content, 0)
	return errors.Join(err, file.Truncate(int64(len(content))), file.Sync(), file.Close())
}

// remove removes it durably.
func (f storedFile) remove() error {
	return errors.Join(f.disk.RemoveAll(f.path), f.disk.SyncDir(filepath.Dir(f.path)))
}

// files returns everything in a node's log directories, on the simulated disk and on the real one.
func (r *run) files(n *node) (files []storedFile) {
	for _, dir := range n.logDirs {
		files = slices.Concat(files, r.filesBelow(n.disk.stored, dir), r.filesBelow(vfs.OS(), dir))
	}
	return files
}

func (r *run) filesBelow(disk vfs.FS, dir string) (files []storedFile) {
	// A running broker may remove what has just been listed.
	exists := func(err error) bool { return !errors.Is(err, fs.ErrNotExist) && r.check(err) }
	entries, err := disk.List(dir)
	if !exists(err) {
		return nil
	}
	for _, e := range entries {
		f := storedFile{disk: disk, path: filepath.Join(dir, e.Name()), isDir: e.IsDir()}
		if f.isDir {
			files = append(append(files, f), r.filesBelow(disk, f.path)...)
		} else if f.content, err = vfs.ReadFile(disk, f.path, math.MaxInt32); exists(err) {
			files = append(files, f)
		}
	}
	return files
}

// pickFile picks a segment one time in three. Otherwise all kinds of files have the same chance, however many there
// are of each.
func pickFile(random *rand.Rand, files []storedFile) storedFile {
	byKind := map[string][]storedFile{}
	for _, f := range files {
		byKind[f.kind()] = append(byKind[f.kind()], f)
	}
	kinds := slices.Sorted(maps.Keys(byKind))
	candidates := byKind[kinds[random.IntN(len(kinds))]]
	if segments := byKind[".log"]; random.IntN(3) == 0 && len(segments) > 0 {
		candidates = segments
	}
	return candidates[random.IntN(len(candidates))]
}

func (r *run) stopAndDamage(n *node, stop func()) {
	earlier := map[string][]byte{}
	for _, f := range r.files(n) {
		earlier[f.path] = f.content
	}
	r.sleep(r.between(time.Second, 10*time.Second))
	r.rushWriters()
	stop()
	random := r.fork()
	f := pickFile(random, r.files(n))
	r.declareDamage(n, f.path)
	r.check(r.damage(random, f, earlier[f.path]))
}

// declareDamage tells the checker of responses if a file that is about to be damaged is a segment.
func (r *run) declareDamage(n *node, path string) {
	if filepath.Ext(path) == ".log" {
		r.responses.Damage(n.id, filepath.Base(filepath.Dir(path)))
	}
}

// damage removes, empties, shortens, outdates or changes a file. earlier is what it once held, or nil.
func (r *run) damage(random *rand.Rand, f storedFile, earlier []byte) error {
	// The commit log and raft's log end in unused zeros, where damage would show nothing.
	used := len(bytes.TrimRight(f.content, "\x00"))
	switch how, position := random.IntN(5), random.IntN(max(used, 1)); {
	case how == 0 || used == 0:
		r.journal.printf("damage: remove %s", f.path)
		return f.remove()
	case how == 1:
		r.journal.printf("damage: empty %s", f.path)
		return f.write(nil)
	case how == 2:
		r.journal.printf("damage: shorten %s from %d to %d bytes", f.path, len(f.content), position)
		return f.write(f.content[:position])
	case how == 3 && earlier != nil && !slices.Equal(earlier, f.content):
		r.journal.printf("damage: put back an earlier %s", f.path)
		return f.write(earlier)
	default:
		bit := random.IntN(8)
		r.journal.printf("damage: flip bit %d of byte %d of %s", bit, position, f.path)
		f.content[position] ^= 1 << bit
		return f.write(f.content)
	}
}

func (r *run) flipBitIn(f storedFile, n *node) {
	position, bit := r.random.Uint64()%uint64(len(f.content)), r.random.IntN(8)
	r.journal.printf("flip bit %d of byte %d of %s", bit, position, f.path)
	r.declareDamage(n, f.path)
	file, err := f.disk.Open(f.path)
	if !r.check(err) {
		return
	}
	_, err = file.WriteAt([]byte{f.content[position] ^ 1<<bit}, int64(position))
	r.check(errors.Join(err, file.Sync(), file.Close()))
}

func (r *run) removeAnyFile(n *node) {
	f := pickFile(r.fork(), r.files(n))
	r.journal.printf("damage: remove %s while it is in use", f.path)
	r.check(f.remove())
}

func (n *node) asksForRestart() bool {
	return slices.ContainsFunc(n.process.checks.Problems(), func(p problem.Problem) bool {
		return p.Fails && p.Kind == problem.FilesVanished
	})
}
