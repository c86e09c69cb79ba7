package setaside

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/relay"
	"gregor/internal/protocol"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// place is where a kind of kept data is found.
type place int8

const (
	fileOfPartition place = iota
	fileOfLogDir
	dirOfLogDir
)

// kind is a kind of file or directory that a broker keeps but does not use.
type kind struct {
	place   place
	pattern string // of its name, for filepath.Match
	records bool   // it has the format of a segment, or holds segments
	reason  string
}

// asideSuffix and a number end the name that File gives.
const asideSuffix = ".aside"

// kinds lists what is set aside in a log directory itself. log.KeptKindOf has the files of a partition.
var kinds = []kind{
	{fileOfLogDir, "*" + log.UnreplayedExt, true, "the newest records of a partition that was gone after a crash"},
	{fileOfLogDir, "gregor-commitlog.stale", false, "a commit log that was damaged or out of date"},
	{fileOfLogDir, "*" + asideSuffix + "[0-9]*", false, "a file that kept the broker from starting, or was out of date"},
	{dirOfLogDir, "*-stray", true, "a replica that was replaced; after an accepted loss, an unclean election or two " +
		"histories, it may have the only copy of some records"},
	{dirOfLogDir, "gregor-quorum.old[0-9]*", false, "metadata that this node had before it joined its cluster again"},
}

var (
	strayName = regexp.MustCompile(`^(.+)-(0|[1-9]\d{0,8})\.[0-9a-fA-F]{32}-stray$`)
	noteText  = regexp.MustCompile(`^This directory was set aside because (.*)\.\n`)
)

// kindOf matches no symbolic link.
func kindOf(e fs.DirEntry, places ...place) (kind, bool) {
	if slices.Contains(places, fileOfPartition) {
		k, ok := log.KeptKindOf(e.Name())
		return kind{place: fileOfPartition, records: true, reason: k.Reason}, ok && e.Type().IsRegular()
	}
	for _, k := range kinds {
		isRightType := e.Type().IsRegular()
		if k.place == dirOfLogDir {
			isRightType = e.IsDir() && (!k.records || strayName.MatchString(e.Name()))
		}
		matches, _ := filepath.Match(k.pattern, e.Name()) // the patterns are valid
		if matches && isRightType && slices.Contains(places, k.place) {
			return k, true
		}
	}
	return kind{}, false
}

// File durably sets a file of a log directory aside. It replaces none that was set aside before.
func File(fsys vfs.FS, path string) error {
	for n := 1; ; n++ {
		aside := path + asideSuffix + strconv.Itoa(n)
		if _, err := os.Lstat(aside); err == nil {
			continue
		}
		if err := fsys.Rename(path, aside); err != nil {
			return err
		}
		return fsys.SyncDir(filepath.Dir(path))
	}
}

// Kept returns the source of all that is set aside in the given directories and in the partitions of logs. It lists
// each directory once, and reads no records.
func Kept(fsys vfs.FS, dirs []string, logs *logdir.Set) decision.Source {
	return func(ctx context.Context) ([]decision.Item, error) {
		s := search{fs: fsys}
		for _, dir := range dirs {
			s.add(dir, nil, fileOfLogDir, dirOfLogDir)
		}
		for _, p := range logs.Partitions() {
			if ctx.Err() != nil {
				return s.items, ctx.Err()
			}
			s.add(p.Dir(), new(p.ID()), fileOfPartition)
		}
		return s.items, cmp.Or(s.failure, logs.Offline())
	}
}

// KeptOffline is Kept for a stopped node. It offers no deletion, because the next start may need what was set aside.
func KeptOffline(fsys vfs.FS, dirs []string) decision.Source {
	return func(context.Context) ([]decision.Item, error) {
		s := search{fs: fsys}
		for _, dir := range dirs {
			s.add(dir, nil, fileOfLogDir, dirOfLogDir)
			survey, err := logdir.Look(fsys, dir)
			if s.failure = cmp.Or(s.failure, err); err != nil {
				continue
			}
			for _, p := range survey.Partitions {
				s.add(p.Path, &p.TopicPartition, fileOfPartition)
			}
		}
		for i := range s.items {
			s.items[i].Choices = s.items[i].Choices[:1]
		}
		return s.items, s.failure
	}
}

// search collects items, and the first error.
type search struct {
	fs      vfs.FS
	items   []decision.Item
	failure error
}

func (s *search) add(dir string, of *logdir.TopicPartition, places ...place) {
	entries, err := s.fs.List(dir)
	for _, e := range entries {
		if k, ok := kindOf(e, places...); ok {
			item, failed := describe(s.fs, filepath.Join(dir, e.Name()), k, of)
			if err = cmp.Or(err, failed); failed == nil {
				s.items = append(s.items, item)
			}
		}
	}
	if !errors.Is(err, fs.ErrNotExist) { // it has just been deleted
		s.failure = cmp.Or(s.failure, err)
	}
}

func describe(fsys vfs.FS, path string, k kind, of *logdir.TopicPartition) (item decision.Item, err error) {
	if k.place == dirOfLogDir {
		item, err = Directory(fsys, path)
		of = partitionOfStray(filepath.Base(path))
	} else {
		item, err = file(fsys, path)
	}
	if err != nil {
		return item, err
	}
	item.Stake = k.reason
	if k.place == dirOfLogDir {
		note, _ := vfs.ReadFile(fsys, filepath.Join(path, NoteFile), maxNoteSize) // most have none
		if m := noteText.FindSubmatch(note); m != nil {
			item.Stake = fmt.Sprintf("a log that was set aside because %s; it may be the only copy", m[1])
		}
	}
	if of != nil {
		item.Topic, item.Partition = of.Topic, &of.Partition
	}
	if !k.records {
		item.Files = nil
	}
	item.Choices = Choices(&item, func(context.Context, relay.Caller) error {
		if err := fsys.RemoveAll(path); err != nil {
			return err
		}
		return fsys.SyncDir(filepath.Dir(path))
	})
	return item, nil
}

// partitionOfStray returns nil if the name may lack the end of the topic's, which would then be that of another topic.
func partitionOfStray(name string) *logdir.TopicPartition {
	m := strayName.FindStringSubmatch(name)
	if m == nil || len(name) >= maxNameLength {
		return nil
	}
	n, _ := strconv.Atoi(m[2]) // the pattern has checked it
	return &logdir.TopicPartition{Topic: m[1], Partition: int32(n)}
}

// Choices returns the choices for data that is kept but not served.
func Choices(item *decision.Item, remove func(context.Context, relay.Caller) error) []decision.Choice {
	first := decision.Advice("keep it")
	if len(item.Files) > 0 {
		first = decision.Print()
	}
	return []decision.Choice{first, {Name: "delete", Effect: "delete it for good", Do: remove}}
}

func file(fsys vfs.FS, path string) (decision.Item, error) {
	info, err := fsys.Stat(path)
	if err != nil {
		return decision.Item{}, err
	}
	return decision.Item{
		Path: path, Bytes: info.Size(), Dir: filepath.Dir(path),
		Files: []protocol.SetAsideFile{{Name: filepath.Base(path), Bytes: info.Size()}},
	}, nil
}

// Directory returns an item with the size of a directory, and with its segments as files.
func Directory(fsys vfs.FS, path string) (decision.Item, error) {
	item := decision.Item{Path: path, Dir: path}
	entries, err := fsys.List(path)
	if err != nil {
		return item, err
	}
	for _, e := range entries {
		var inner decision.Item
		if e.IsDir() {
			inner, err = Directory(fsys, filepath.Join(path, e.Name()))
		} else if e.Type().IsRegular() {
			inner, err = file(fsys, filepath.Join(path, e.Name()))
		}
		if err != nil {
			return item, err
		}
		item.Bytes += inner.Bytes
		if e.Type().IsRegular() && strings.HasSuffix(e.Name(), ".log") && inner.Bytes > 0 {
			item.Files = append(item.Files, inner.Files...)
		}
	}
	return item, nil
}
