package archive

import (
	"cmp"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/log/vfs"
)

// maxDepth reaches the segments from the parent of several archives, and ends loops of symbolic links.
const maxDepth = ownDepth + 2

// Found is the content of one or more archives.
type Found struct {
	Partitions []*Partition // by topic, topic id and number
	// Problems are manifests and folders that cannot be read.
	Problems []error
	// Unfinished are files of records without a manifest: a copy is running, or was interrupted.
	Unfinished []string
}

type finder struct {
	Found
	fs       vfs.FS
	topic    string
	seen     map[string]bool
	segments []*Segment
}

// Find reads the manifests in and below dirs, of one topic or, if that is empty, of all. It fails only if one of dirs
// cannot be listed.
func Find(fsys vfs.FS, dirs []string, topic string) (Found, error) {
	f := finder{fs: fsys, topic: topic, seen: map[string]bool{}}
	for _, dir := range dirs {
		if err := f.search(filepath.Clean(dir), 0); err != nil {
			return Found{}, err
		}
	}
	slices.SortStableFunc(f.segments, func(a, b *Segment) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.TopicID, b.TopicID),
			cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.From, b.From))
	})
	var p *Partition
	for _, s := range f.segments {
		if p == nil || p.Topic != s.Topic || p.TopicID != s.TopicID || p.Partition != s.Partition {
			p = &Partition{Origin: s.Origin}
			f.Partitions = append(f.Partitions, p)
		}
		p.Partitions, p.Segments = max(p.Partitions, s.Partitions), append(p.Segments, s)
	}
	return f.Found, nil
}

func (f *finder) search(dir string, depth int) error {
	entries, err := f.fs.List(dir)
	if err != nil {
		return err
	}
	wanted := !f.seen[dir] && !f.ofOtherTopic(dir)
	f.seen[dir] = true
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		var err error
		switch from, ext, ok := parseName(e.Name()); {
		case !ok:
			if depth < maxDepth && e.Name() != "lost+found" && f.isDir(path, e) {
				err = f.search(path, depth+1)
			}
		case !wanted || ext == abortedExt:
		case ext == manifestExt:
			err = f.add(dir, from)
		case !hasManifest(entries, from):
			f.Unfinished = append(f.Unfinished, path)
		}
		if ignoreMissing(err) != nil { // a broker may be expiring segments
			f.Problems = append(f.Problems, err)
		}
	}
	return nil
}

func (f *finder) add(dir string, from int64) error {
	s, err := load(f.fs, dir, from)
	if err == nil && (f.topic == "" || s.Topic == f.topic) {
		f.segments = append(f.segments, s)
	}
	return err
}

func (f *finder) isDir(path string, e fs.DirEntry) bool {
	if e.Type()&fs.ModeSymlink == 0 {
		return e.IsDir()
	}
	info, err := f.fs.Stat(path)
	return err == nil && info.IsDir()
}

// ofOtherTopic goes by the names of a partition's folder and of its topic's, so that damage there does not concern this
// search. The first alone could be any folder that segments were copied to, such as backup-2025.
func (f *finder) ofOtherTopic(dir string) bool {
	name := filepath.Base(dir)
	dash := strings.LastIndexByte(name, '-')
	_, err := strconv.Atoi(name[dash+1:])
	topic := filepath.Base(filepath.Join(dir, "..", "..", ".."))
	return f.topic != "" && dash > 0 && err == nil && name[:dash] == topic && topic != f.topic
}
