package logdir

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"

	"gregor/internal/files/textfile"
	"gregor/log"
	"gregor/log/vfs"
)

// Partition is a log of a directory, or the place of one that did not open. It does not change but by SetTopicID.
type Partition struct {
	id      TopicPartition
	dir     string
	topicID [16]byte
	hw      int64
	store   store // nil: offline
	err     error
	// storedStart is the checkpointed log start at Open, and openedStart the one that the segments gave.
	storedStart, openedStart int64
	// checked says that the log was compared with the manifest when it was opened.
	checked bool
	// retry is set while the log is closed for a reason that may pass.
	retry *reopening
	// created says that the Dir has made the partition, and not found it.
	created bool
}

// ID names the partition.
func (p *Partition) ID() TopicPartition { return p.id }

// Dir is where the partition was opened or made.
func (p *Partition) Dir() string { return p.dir }

// TopicID is the id in partition.metadata, zeros if there is none that can be read.
func (p *Partition) TopicID() [16]byte { return p.topicID }

// Log is the partition's log, nil if it did not open. It is closed by the Dir.
func (p *Partition) Log() *log.Log {
	l, _ := p.store.(*log.Log)
	return l
}

// Err says why there is no log. A log that goes offline later says so itself.
func (p *Partition) Err() error { return p.err }

// load opens the log of an existing directory. An error that affects only this partition is stored in it. A returned
// error affects the whole process, and ends the start.
func (d *Dir) load(tp TopicPartition, dir string, together *gate) (*Partition, error) {
	p := &Partition{id: tp, dir: dir}
	p.hw = d.read[highWatermarks][tp]
	topicID, err := readTopicID(d.opts.FS, p.dir)
	if err != nil {
		d.opts.Logger.Warn("topic id cannot be read", "file", filepath.Join(p.dir, topicIDFile), "error", err)
	}
	p.topicID = topicID
	d.checkTopicID(p)
	o := d.logOptions(p, together)
	o.RecoveryPoint, o.LogStart = d.read[recoveryPoints][tp], noOffset(d.read[logStarts], tp)
	o.CheckStart = true
	o.CleanBelow = d.read[cleanOffsets][tp]
	o.Replicated, o.HighWatermark = d.opts.Replicated != nil && d.opts.Replicated(tp), p.hw
	o.Clean, o.FastBoot = d.clean, d.opts.FastBoot
	o.KeepGaps, o.Link = d.lostRecoveryPoint(tp), checkLink
	d.commitLog.Partition(tp.String()).Suspect()
	d.open(p, o)
	if mayOpenLater(p.err) {
		p.retry = &reopening{options: o}
	}
	if errors.Is(p.err, fs.ErrPermission) {
		p.err = fmt.Errorf("%w; give %s to the broker's user (chown -R)", p.err, p.dir)
	}
	if errors.Is(p.err, syscall.EMFILE) || errors.Is(p.err, syscall.ENFILE) {
		return nil, fmt.Errorf("opening %s: %w; raise the limit of open files (ulimit -n)", p.dir, p.err)
	}
	if p.err != nil {
		d.opts.Logger.Error("partition is offline: its log cannot be opened", "dir", p.dir, "error", p.err)
	}
	return p, nil
}

// open gives p, which is not published yet, its log or the reason why it has none.
func (d *Dir) open(p *Partition, o log.Options) {
	o.Contents = d.expectedContents(p)
	p.checked = o.Contents != ""
	p.store, p.err = d.opts.open(o)
	if p.err != nil {
		p.err = cmp.Or(checkLink(p.dir), p.err)
	}
	if p.err == nil {
		p.openedStart = p.store.StartOffset()
		p.storedStart = min(o.LogStart, p.openedStart)
	}
	if l := p.Log(); l != nil && promisesHighWatermark(&o) && l.EndOffset() < p.hw {
		p.err = l.ReportLoss(log.Loss{From: l.EndOffset(), To: p.hw, Reason: "the log ends below its high watermark"})
		if p.err != nil {
			l.Abandon()
			p.store = nil
		}
	}
}

// startToCheckpoint is the log start, unless it rose only because the oldest segments were missing at Open. They may
// have been compressed or moved away for a while, and would be deleted when they come back below the start.
func (p *Partition) startToCheckpoint() int64 {
	if start := p.store.StartOffset(); start != p.openedStart {
		return start
	}
	return p.storedStart
}

func (d *Dir) logOptions(p *Partition, together *gate) log.Options {
	return log.Options{
		FS: d.opts.FS, Dir: p.dir, Config: d.opts.Config(p.id.Topic), Handles: d.handles, Committer: d.committerOf(p, together),
		Logger: d.opts.Logger, Now: d.opts.Now, Earliest: d.opts.Earliest, Offline: d.opts.Offline, LogStart: -1,
	}
}

func noOffset(o offsets, tp TopicPartition) int64 {
	if offset, ok := o[tp]; ok {
		return offset
	}
	return -1
}

// SetTopicID writes partition.metadata, durably, for a partition that was found without one.
func (d *Dir) SetTopicID(p *Partition, id [16]byte) error {
	if err := d.begin(); err != nil {
		return err
	}
	defer d.end()
	if err := replaceFile(d.opts.FS, p.dir, topicIDFile, formatTopicID(id)); err != nil {
		return err
	}
	if err := d.opts.FS.SyncDir(p.dir); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.partitions[p.id] == p {
		fresh := *p
		fresh.topicID = id
		d.mu.partitions[p.id] = &fresh
		d.commitLog.Partition(p.id.String()).SetTopicID(id)
	}
	return nil
}

const (
	topicIDFile    = "partition.metadata"
	maxTopicIDSize = 4 << 10
)

// parseTopicID reads partition.metadata: "version: 0" and "topic_id: " with the id in base64url.
func parseTopicID(b []byte) (id [16]byte, err error) {
	content, err := textfile.Decode(b)
	if err != nil {
		return id, err
	}
	lines := strings.Split(strings.TrimRight(content, "\n"), "\n")
	if len(lines) != 2 {
		return id, fmt.Errorf("%d lines, want 2", len(lines))
	}
	version, ok1 := strings.CutPrefix(strings.TrimSpace(lines[0]), "version:")
	text, ok2 := strings.CutPrefix(strings.TrimSpace(lines[1]), "topic_id:")
	if !ok1 || !ok2 || strings.TrimSpace(version) != "0" {
		return id, errors.New("not version 0 with a topic_id")
	}
	raw, err := base64.RawURLEncoding.DecodeString(strings.TrimSpace(text))
	if err != nil || len(raw) != len(id) {
		return id, errors.New("topic_id is not 16 bytes in base64url")
	}
	copy(id[:], raw)
	return id, nil
}

func formatTopicID(id [16]byte) []byte {
	return []byte("version: 0\ntopic_id: " + base64.RawURLEncoding.EncodeToString(id[:]))
}

// readTopicID returns the topic id of a partition's directory, zeros if there is none.
func readTopicID(fsys vfs.FS, dir string) (id [16]byte, err error) {
	b, ok, err := readIfThere(fsys, filepath.Join(dir, topicIDFile), maxTopicIDSize)
	if err != nil || !ok {
		return id, err
	}
	return parseTopicID(b)
}
