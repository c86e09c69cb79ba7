package logdir

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"slices"

	"gregor/log"
	"gregor/log/internal/commitlog"
	"gregor/log/internal/syncpoint"
	"gregor/log/vfs"
)

// Replay moves the records in the commit logs of a broker's directories into their segments, and removes the commit
// logs. The caller holds the locks, and the directories are not open. Checkpoints stay as they are and no marker is
// written, so the next start of any broker is still one after a crash. A nil logger discards.
func Replay(fsys vfs.FS, dirs []string, logger *slog.Logger) error {
	due := func(dir string) bool { return hasCommitLog(fsys, dir) || syncpoint.Read(fsys, dir).CommitLog().InUse }
	if !slices.ContainsFunc(dirs, due) {
		return nil
	}
	// The settings are not known here, so no producer may expire before the longest that they allow.
	config := func(string) log.Config { return log.Config{ProducerExpiryMs: math.MaxInt32} }
	all := make([]*Dir, len(dirs))
	for i, path := range dirs {
		d := &Dir{opts: Options{FS: fsys, Dir: path, Logger: logger, Config: config}.withDefaults(), siblings: all}
		if err := d.readState(); err != nil {
			return advise(err)
		}
		all[i] = d
	}
	homes, err := findHomes(all)
	if err != nil {
		return advise(err)
	}
	for _, d := range all {
		if err := d.replayAll(homes); err != nil {
			return advise(err)
		}
	}
	return nil
}

// readState reads the checkpoints, the manifest and the marker of a directory that is not going to be opened.
func (d *Dir) readState() (err error) {
	if d.read, err = readCheckpoints(d.opts.FS, d.Path(), func(string, error) {}); err != nil {
		return err
	}
	if err := d.readManifest(); err != nil {
		return err
	}
	d.lookForMarker()
	return nil
}

func hasCommitLog(fsys vfs.FS, dir string) bool {
	return slices.ContainsFunc([]string{commitlog.FileName, commitlog.DamagedName}, func(name string) bool {
		_, err := fsys.Stat(filepath.Join(dir, name))
		return err == nil
	})
}

// homes are the directories in which each partition is.
type homes map[TopicPartition][]*Dir

// findHomes lists the directories. It leaves out those that cannot be listed, and returns their errors.
func findHomes(dirs []*Dir) (found homes, err error) {
	found = homes{}
	for _, d := range dirs {
		entries, listErr := d.opts.FS.List(d.Path())
		err = errors.Join(err, listErr)
		for _, e := range entries {
			if tp, kind := parseName(e.Name()); kind == live && isDirectory(e) && !d.isAlias(e) {
				found[tp] = append(found[tp], d)
			}
		}
	}
	return found, err
}

// movedFrom returns where a partition is that may have been moved out of d by hand, or nil. A directory with a recovery
// point for the partition has had it for longer, so its log is not the one that d wrote to.
func (h homes) movedFrom(d *Dir, tp TopicPartition) *Dir {
	if slices.Contains(h[tp], d) {
		return nil
	}
	for _, other := range h[tp] {
		if _, known := other.read[recoveryPoints][tp]; !known {
			return other
		}
	}
	return nil
}

// hasTopicOf reports whether the partition in d may belong to the topic that entries were written for.
func (d *Dir) hasTopicOf(tp TopicPartition, entries []commitlog.Entry) bool {
	var none [16]byte
	id, _ := readTopicID(d.opts.FS, filepath.Join(d.Path(), tp.String()))
	written := entries[len(entries)-1].TopicID
	return id == written || id == none || written == none
}

// replayAll empties the commit log of d, which is not open.
func (d *Dir) replayAll(h homes) error {
	found, err := d.readCommitLog()
	if err != nil || found.Path == "" {
		return err
	}
	if found.NeedsStart() {
		return found.Missing // the directory may go to Kafka next, which reads no report
	}
	r := d.newReplayer(found)
	defer r.release()
	var orphans []string
	for name, entries := range found.Entries {
		tp, _ := parseName(name)
		if slices.Contains(h[tp], d) {
			r.add(tp, d)
		} else if to := h.movedFrom(d, tp); to != nil && to.hasTopicOf(tp, entries) {
			r.add(tp, to)
		} else {
			orphans = append(orphans, name)
		}
	}
	for tp, dirs := range h {
		if found.Missing != nil && slices.Contains(dirs, d) && len(found.Entries[tp.String()]) == 0 {
			r.add(tp, d) // all its entries may be lost, which its log has to report
		}
	}
	r.dropRecords(orphans)
	if err := r.run(); err != nil {
		return err
	}
	if removed, err := r.commitLog.Close(); err != nil || removed {
		return err
	}
	return fmt.Errorf("the segments in %s were not synced, so its commit log is kept; check the disk", d.Path())
}

// replayMoved replays the records of partitions that were moved by hand to another directory after a crash. No
// directory is open yet, and none may be opened after an error: the partition would take new records at the same
// offsets.
func (s *Set) replayMoved() error {
	crashed := func(d *Dir) bool { return d != nil && !d.clean && hasCommitLog(d.opts.FS, d.Path()) }
	if dirs := s.live(); len(dirs) < 2 || !slices.ContainsFunc(dirs, crashed) {
		return nil
	}
	h, _ := findHomes(s.live()) // a directory that cannot be listed fails to open
	for _, d := range s.live() {
		if !crashed(d) {
			continue
		}
		if err := d.replayMoved(h); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dir) replayMoved(h homes) error {
	moved := map[TopicPartition]*Dir{}
	for tp := range h {
		if to := h.movedFrom(d, tp); to != nil {
			moved[tp] = to
		}
	}
	if len(moved) == 0 {
		return nil
	}
	found, err := d.readCommitLog()
	if errors.Is(err, commitlog.ErrDamaged) {
		return nil // d reports the loss when it fails to open, and the other directories can be served
	} else if err != nil {
		return err
	}
	r := d.newReplayer(found)
	defer r.release()
	for tp, to := range moved {
		if entries := found.Entries[tp.String()]; len(entries) > 0 && to.hasTopicOf(tp, entries) {
			r.add(tp, to)
			d.replayedElsewhere = append(d.replayedElsewhere, tp)
		}
	}
	return r.run()
}

// replayer stands in for a Dir that is not open. Its commit log takes no appends and is not written.
type replayer struct {
	*Dir
	partitions []Found
}

func (d *Dir) newReplayer(found *commitlog.Contents) *replayer {
	r := &replayer{Dir: &Dir{
		opts: d.opts, read: d.read, siblings: d.siblings, syncPoints: d.syncPoints, manifest: d.manifest, lock: noLock{},
	}}
	r.opts.CommitLogBytes, r.opts.Handles, r.opts.Committer, r.opts.Offline = -1, nil, nil, nil
	r.SetParallel(r.opts.Parallel)
	r.share(found)
	return r
}

func (r *replayer) add(tp TopicPartition, home *Dir) {
	r.partitions = append(r.partitions, Found{TopicPartition: tp, Path: filepath.Join(home.Path(), tp.String())})
}

// run opens each log, which replays its records, and closes it, which syncs them.
func (r *replayer) run() error {
	open := &gate{dir: r.Dir}
	open.release()
	return r.parallel(len(r.partitions), func(i int) error {
		f := r.partitions[i]
		p, err := r.load(f.TopicPartition, f.Path, open)
		if err != nil {
			return err
		}
		if err = p.err; err == nil {
			err = p.store.Close()
		}
		if err != nil {
			return fmt.Errorf("the commit log in %s has records of %s that cannot be replayed: %w; repair that partition, "+
				"or give up those records by moving its directory out of the log directories", r.Path(), f.Path, err)
		}
		return nil
	})
}
