package logdir

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/log/internal/manifest"
)

// The manifest repeats the checkpoints and the topic ids under a checksum, and has the contents of each log. It is
// written before the checkpoints, and overrules them. Dir.checkpoints guards it.

// readManifest corrects d.read, and has the files that differ written again.
func (d *Dir) readManifest() (err error) {
	if d.manifest, err = manifest.Read(d.opts.FS, d.Path()); err != nil {
		return fmt.Errorf("reading the manifest of the log directory: %w", err)
	}
	for key, e := range d.manifest.All() {
		tp := TopicPartition(key)
		for file, offset := range e.Offsets {
			if noOffset(d.read[file], tp) == offset {
				continue
			}
			d.checkpoints.unsure[file] = true
			if d.read[file] == nil {
				d.read[file] = offsets{}
			}
			if d.read[file][tp] = offset; offset == manifest.NoOffset {
				delete(d.read[file], tp)
			}
		}
	}
	return nil
}

// updateManifest follows the opening of the logs. It writes nothing if everything was as expected.
func (d *Dir) updateManifest() {
	const unchecked = "the manifest is not used, so files that were removed since the last run may go unnoticed"
	switch doubt := d.manifest.Doubt(); {
	case errors.Is(doubt, manifest.ErrDamaged):
		d.opts.Logger.Warn(unchecked, "dir", d.Path(), "reason", doubt)
	case errors.Is(doubt, manifest.ErrForeign):
		d.opts.Logger.Info(unchecked, "dir", d.Path(), "reason", doubt)
	}
	for file, name := range checkpointNames() {
		if d.checkpoints.unsure[file] && d.clean { // a crash may have come between the two writes
			d.opts.Logger.Warn("checkpoint differs from "+manifest.FileName+" and is written again",
				"file", filepath.Join(d.Path(), name))
		}
	}
	due := slices.Contains(d.checkpoints.unsure[:], true)
	for _, p := range d.mu.partitions {
		if l := p.Log(); l != nil {
			due = due || !p.checked || len(l.Losses()) > 0
		}
		// After a crash, a partition without a recovery point would look new.
		due = due || p.store != nil && d.lostRecoveryPoint(p.id)
	}
	if !due {
		return
	}
	err := d.Sync(context.Background())
	if err == nil {
		err = d.checkpoint()
	}
	d.retryCheckpoints(err)
}

// recorded returns the entry of a partition.
func (d *Dir) recorded(tp TopicPartition) manifest.Entry {
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	return d.manifest.Get(manifest.Key(tp))
}

// checkTopicID corrects a partition.metadata that has a wrong character. Topic ids are random, so that of another topic
// differs almost everywhere.
func (d *Dir) checkTopicID(p *Partition) {
	want, wrong := d.recorded(p.id).TopicID, 0
	for i := range want {
		if want[i] != p.topicID[i] {
			wrong++
		}
	}
	const bytesPerCharacter = 2 // in base64
	if wrong == 0 || wrong > bytesPerCharacter || want == [16]byte{} || p.topicID == [16]byte{} {
		return
	}
	p.topicID = want
	logger := d.opts.Logger.With("file", filepath.Join(p.dir, topicIDFile))
	logger.Warn("topic id is damaged and is restored from " + manifest.FileName)
	if err := replaceFile(d.opts.FS, p.dir, topicIDFile, formatTopicID(want)); err != nil {
		logger.Warn("topic id cannot be written, the next start tries again", "error", err)
	}
}

// expectedContents returns log.Options.Contents for p. Nothing is known about the directory of another topic.
func (d *Dir) expectedContents(p *Partition) string {
	if e := d.recorded(p.id); sameTopic(e.TopicID, p.topicID) {
		return e.Contents
	}
	return ""
}

func sameTopic(a, b [16]byte) bool { return a == b || a == [16]byte{} || b == [16]byte{} }

// noteContents brings the entry of p up to date, in memory. The caller holds checkpoints.
func (d *Dir) noteContents(p *Partition) {
	if l := p.Log(); l != nil {
		e := d.manifest.Get(manifest.Key(p.id))
		e.TopicID, e.Contents = p.topicID, l.Contents()
		for file, listed := range d.checkpoints.onDisk { // a new entry would otherwise overrule them with nothing
			if e.Offsets[file] == manifest.NoOffset {
				e.Offsets[file] = noOffset(listed, p.id)
			}
		}
		d.manifest.Set(manifest.Key(p.id), e)
	}
}

// noteOffsets copies checkpoints to the manifest, in memory. The caller holds checkpoints.
func (d *Dir) noteOffsets(set, old checkpointSet) {
	note := func(tp TopicPartition) {
		e := d.manifest.Get(manifest.Key(tp))
		for file, listed := range set {
			e.Offsets[file] = noOffset(listed, tp)
		}
		d.manifest.Set(manifest.Key(tp), e)
	}
	for file, listed := range set {
		if listed.equal(old[file]) {
			continue
		}
		for tp, offset := range listed {
			if d.manifest.Get(manifest.Key(tp)).Offsets[file] != offset {
				note(tp)
			}
		}
		if !d.checkpoints.unsure[file] { // then the manifest has no offset that the file lacks
			for tp := range old[file] {
				if _, stays := listed[tp]; !stays {
					note(tp)
				}
			}
			continue
		}
		for key, e := range d.manifest.All() {
			if tp := TopicPartition(key); e.Offsets[file] != noOffset(listed, tp) {
				note(tp)
			}
		}
	}
}

// dropContents notes that the directory is no longer meant to have a partition. The caller holds checkpoints.
func (d *Dir) dropContents(tp TopicPartition) {
	d.manifest.Set(manifest.Key(tp), manifest.Entry{Offsets: d.manifest.Get(manifest.Key(tp)).Offsets})
}

// findVanished returns the partitions that the directory is meant to have, and lacks. The checkpoints cannot tell,
// because they list a deleted partition until they are written again.
func (d *Dir) findVanished() map[TopicPartition]bool {
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	vanished := map[TopicPartition]bool{}
	for key, e := range d.manifest.All() {
		isOwned := e != manifest.Entry{Offsets: e.Offsets}
		if _, found := d.Get(TopicPartition(key)); isOwned && !found {
			vanished[TopicPartition(key)] = true
		}
	}
	return vanished
}

// announceDeletion disowns partitions durably before their directories go, so that they do not count as vanished after
// a crash. The next checkpoint notes the contents of one that stays.
func (d *Dir) announceDeletion(tps []TopicPartition) {
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	for _, tp := range tps {
		d.dropContents(tp)
	}
	_ = d.manifest.Commit(true) // a full disk must not prevent a deletion
	d.Touch()
}

// disown is dropContents for a caller that does not hold checkpoints.
func (d *Dir) disown(tp TopicPartition) {
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	d.dropContents(tp)
}

// recordContents stores what the logs hold now.
func (d *Dir) recordContents(durably bool, all ...*Partition) error {
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	for _, p := range all {
		d.noteContents(p)
	}
	err := d.manifest.Commit(durably)
	if err != nil {
		d.Touch()
	}
	if err != nil && durably {
		// Only deleting frees a full disk, and no manifest is better than a wrong one. The next checkpoint writes it
		// again.
		return d.manifest.Remove()
	}
	return err
}

// recordContentsOf is log.Committer.RecordContents.
func (d *Dir) recordContentsOf(id TopicPartition, durably bool) error {
	p, ok := d.Get(id)
	if !ok {
		return nil // it is being deleted
	}
	return d.recordContents(durably, p)
}

// replaceVanished gives each expected partition whose directory is gone an empty one, so that its log reports what it
// had and does not start again at offset 0. It comes before the logs are opened.
func (s *Set) replaceVanished() error {
	if s.opts.Expected == nil || s.Offline() != nil {
		return nil // they may have been moved to the directory that is offline
	}
	for _, tp := range s.missing() {
		for _, d := range s.live() {
			e := d.recorded(tp)
			if e.Contents == "" || s.opts.TopicID != nil && !sameTopic(e.TopicID, s.opts.TopicID(tp.Topic)) {
				continue
			}
			dir := filepath.Join(d.Path(), tp.String())
			if err := makeDurable(d.opts.FS, dir); err != nil {
				return err
			}
			if err := replaceFile(d.opts.FS, dir, topicIDFile, formatTopicID(e.TopicID)); err != nil {
				return err
			}
			break
		}
	}
	return nil
}

// dropAbsent forgets the partitions that are elsewhere, or that replaceVanished has not wanted back. Of a replica that
// is nowhere it keeps the topic id, so that no later start takes it for one that was never created.
func (s *Set) dropAbsent() {
	if s.opts.Expected == nil || s.Offline() != nil {
		return
	}
	live := s.live()
	for _, d := range live {
		d.checkpoints.Lock()
		for key, e := range d.manifest.All() {
			tp := TopicPartition(key)
			has := func(dir *Dir) bool {
				_, found := dir.Get(tp)
				return found
			}
			switch {
			case has(d):
			case !slices.ContainsFunc(live, has) && d.opts.Replicated != nil && d.opts.Replicated(tp):
				d.manifest.Set(key, manifest.Entry{TopicID: e.TopicID, Offsets: e.Offsets})
			default:
				d.dropContents(tp)
			}
		}
		d.checkpoints.Unlock()
	}
}
