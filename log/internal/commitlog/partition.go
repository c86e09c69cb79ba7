package commitlog

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/invariants"
)

const (
	// MaxAppend is the size of the largest append that Add takes. It leaves room in a frame for the longest name.
	MaxAppend = chunkSize - blockSize
	// bulkSyncs is for how many syncs a partition stays with its own files. Its backlog is small after each, and if the
	// next appends went to the commit log, they would be written twice and still wait for the sync of earlier ones.
	bulkSyncs = 3
	// settlingSyncs is how many syncs after an entry are not measured. They also pay for what the commit log has left
	// unwritten, and would make every change to the segment look like a mistake.
	settlingSyncs = 2
)

// Owner is the open log of a partition.
type Owner interface {
	// Committed reports that the appends up to r are in the commit log, or that some since the last call are not. Calls
	// come in order, and delay those for later frames.
	Committed(r Receipt, durable bool)
	// Announce follows when all owners in the frame have been told, so that a request for many logs is woken once.
	Announce()
	// SyncSegments asks for a sync, which must end with Partition.EndSync or Partition.Detach. It does not wait.
	SyncSegments()
}

// Receipt is the end of an append.
type Receipt struct {
	Offset, Segment, Position int64
	// Tag is the owner's own.
	Tag uint64
}

// Partition is what the commit log knows of one directory name. It outlives the logs that have that name.
type Partition struct {
	log  *Log
	name string

	// The rest is guarded by Log.mu.
	topicID [16]byte
	owner   Owner
	// first is at most the sequence number of the oldest frame with records that the segments may lack, or 0 if they
	// have all. end is the log end offset after the newest of those records.
	first uint64
	end   int64
	// newest is the last frame with entries that are not void, or 0. frame is the last one that is still to be
	// written, and receipt the place of the partition in it.
	newest  uint64
	frame   *frame
	receipt int
	// inherited are the entries that Open found, until a log is attached.
	inherited []Entry
	missing   *MissingFrames // see Suspect; it lasts as long
	// stale says that some of them were not replayed.
	stale bool
	// forgotten says that nobody has asked for the name since Forget, so that it can go with its last entry.
	forgotten bool
	deleting  bool // see SetDeleting

	// bulk counts the syncs that have yet to begin before appends go to the commit log again.
	bulk int
	// bypassing is the partition's part of Log.bypassing, and syncing the part of that which the running sync covers.
	bypassing, syncing int64
	// bypassedAt is the time of the oldest such append that no sync covers, and syncingSince that of the running sync.
	bypassedAt, syncingSince time.Time

	begun, ended  uint64 // counts of the syncs of the segments
	lastEntrySync uint64 // begun, when the newest entry was added
	syncingBelow  uint64 // the frames below it are covered by the sync that has begun last
}

func (p *Partition) unsynced() bool { return p.first != 0 }

// inFile reports whether a replay might find entries of p.
func (p *Partition) inFile() bool { return p.frame != nil || p.newest >= p.log.tail }

// InFile reports whether Forget or Void would have anything to do.
func (p *Partition) InFile() bool {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return p.inFile() || p.missing != nil
}

// SetTopicID sets the id that new entries have, and that those of a replay must have. Zeros match any id.
func (p *Partition) SetTopicID(id [16]byte) {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	p.topicID = id
}

// Replay returns the records that the segments may lack, for a log that is being opened. The caller closes it.
func (p *Partition) Replay() (*Replay, error) {
	l := p.log
	l.mu.Lock()
	entries, unsynced, path, id := p.inherited, p.unsynced(), l.path, p.topicID
	r := &Replay{Incomplete: p.inFile()} // an earlier attempt may have left stale entries
	if unsynced {
		r.End, r.Missing = p.end, p.missing
	}
	l.mu.Unlock()
	if !unsynced {
		return r, nil
	}
	var err error
	if entries == nil { // the log has failed while this process ran
		if entries, err = l.reread(p); err != nil {
			return nil, err
		}
	}
	r.Entries = slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return !sameTopic(e.TopicID, id) })
	r.Incomplete = len(r.Entries) < len(entries)
	if len(r.Entries) == 0 {
		return r, nil
	}
	if r.file, err = l.opts.FS.OpenRead(path); err != nil {
		return nil, err
	}
	return r, nil
}

// Attach makes owner the log of p. It ends at the given offset, and everything that it lacks is given up.
func (p *Partition) Attach(owner Owner, end int64) {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	p.owner, p.inherited, p.missing, p.end = owner, nil, nil, min(p.end, end)
	p.forgotten, p.deleting, l.partitions[p.name] = false, false, p
	l.unstick()
}

// MarkStale says that the replay has left entries out. Settle must follow before the log takes appends.
func (p *Partition) MarkStale() {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	p.stale = true
}

// Settle makes stale entries void, if there are any.
func (p *Partition) Settle() error {
	p.log.mu.Lock()
	stale := p.stale
	p.stale = false
	p.log.mu.Unlock()
	if !stale {
		return nil
	}
	<-p.log.Drain(true)
	return p.Void()
}

// Detach says that owner syncs nothing any more. Records that it has not synced stay in the commit log.
func (p *Partition) Detach(owner Owner) {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.owner == owner {
		p.owner = nil
		p.endBypass(p.bypassing)
		l.changed.Broadcast()
	}
}

// Admit reports whether the next size bytes should be added. If not, the log must sync its segment. backlog is how many
// bytes of the log are not durable, with these.
func (p *Partition) Admit(size int, backlog int64) bool {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.disk.prefersSync(backlog, l.queued+l.bypassing+int64(size)) {
		p.bulk = bulkSyncs
	}
	if p.bulk > 0 {
		p.bypass(size)
	}
	return p.bulk == 0
}

// bypass counts bytes that wait for a sync of the segment. Log.mu must be held.
func (p *Partition) bypass(size int) {
	if p.owner == nil {
		return
	}
	if p.bypassing == p.syncing {
		p.bypassedAt = time.Now()
	}
	p.bypassing += int64(size)
	p.log.bypassing += int64(size)
}

// endBypass is called when that many of those bytes no longer wait. Log.mu must be held.
func (p *Partition) endBypass(size int64) {
	p.bypassing -= size
	p.log.bypassing -= size
	p.syncing = 0
	if invariants.Enabled {
		p.assertBypassing()
	}
}

// Add puts an append into the next frame, or reports that it cannot. With start, the frame is written as soon as
// possible. Otherwise the caller must call Commit.
func (p *Partition) Add(at Place, data []byte, tag uint64, start bool) bool {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(data) > MaxAppend {
		p.bypass(len(data))
		return false
	}
	var f *frame
	if p.owner != nil && l.accepting() {
		f = l.frameWithRoom(entryPrefixSize + len(p.name) + appendFixedSize + len(data))
	}
	if f == nil {
		p.bypass(len(data))
		l.declined()
		return false
	}
	if invariants.Enabled {
		p.assertNamed()
		p.assertContinues(at)
	}
	l.extend(f, appendEntry(f.data, p.name, p.topicID, at, data))
	l.entries++
	p.lastEntrySync = p.begun
	if p.frame != f {
		p.frame, p.receipt = f, len(f.receipts)
		f.receipts = append(f.receipts, receipt{})
	}
	f.receipts[p.receipt] = receipt{p, p.owner, Receipt{at.End, at.Segment, at.Position + int64(len(data)), tag}}
	if p.end = at.End; !p.unsynced() {
		p.first = l.next
		l.present[p] = struct{}{}
		l.opts.InUse()
	}
	if full := len(l.pending) > 1; start || full {
		l.startWriter()
	}
	return true
}

// Commit starts the write of the pending frames as soon as possible. With wait, the caller offers its goroutine for
// that, and holds no lock. The offer is taken only if the disk is idle and fast, since the caller may get more to do.
func (p *Partition) Commit(wait bool) {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if wait && l.noneInFlight() && !l.disk.isSlow() && l.mayStart() {
		l.writeNext()
	}
	l.startWriter()
}

// BeginSync says that a sync of the segments starts, which covers everything that has been added.
func (p *Partition) BeginSync() {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	p.begun++
	p.syncingBelow, p.syncing = p.log.next, p.bypassing
	p.bulk, p.syncingSince = max(p.bulk-1, 0), p.bypassedAt
}

// EndSync says that this sync has succeeded, and that the segments are durable up to offset.
func (p *Partition) EndSync(offset int64) {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	p.ended = p.begun
	if p.syncing > 0 && p.ended > p.lastEntrySync+settlingSyncs {
		l.disk.noteSync(time.Since(p.syncingSince))
	}
	p.endBypass(p.syncing)
	if !p.unsynced() {
		return
	}
	if p.first = max(p.first, p.syncingBelow); offset >= p.end {
		p.first = 0
	}
	l.changed.Broadcast()
}

// SetDeleting says whether the partition's log is detached only because Forget is about to follow.
func (p *Partition) SetDeleting(deleting bool) {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	p.deleting = deleting
	p.log.unstick()
}

// Forget gives up the records of a partition whose directory is durably gone. Void must be called before another
// directory gets the name.
func (p *Partition) Forget() {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.owner != nil { // the name has a new log already
		return
	}
	p.first, p.inherited, p.missing, p.deleting = 0, nil, nil, false
	p.forgotten = true
	l.requestErasure()
	if !p.inFile() {
		p.releaseName()
	}
	l.changed.Broadcast()
	l.unstick()
}

// releaseName does nothing if the name leads to a later partition already. Log.mu must be held.
func (p *Partition) releaseName() {
	if p.log.partitions[p.name] == p {
		delete(p.log.partitions, p.name)
	}
}

var (
	errClosed   = errors.New("the commit log is closed")
	errUnsynced = errors.New("its segments are not synced")
)

// Void returns when no replay can find an entry of p any more. Its segments must be synced, and nothing may be added
// meanwhile. The caller must hold no lock that Owner.Committed takes.
func (p *Partition) Void() error {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requestErasure() // the records are about to be removed, or to leave the directory
	if err := p.void(); err != nil {
		return fmt.Errorf("removing the records of %s from the commit log in %s: %w", p.name, l.opts.Dir, err)
	}
	return nil
}

func (p *Partition) void() error {
	l := p.log
	for drained := false; p.inFile(); drained = true {
		if p.unsynced() {
			return errUnsynced
		}
		// The void entries that another caller has added may include one for p.
		l.await(func() bool { return l.reported >= l.lastVoid || !p.inFile() || l.closed })
		if p.inFile() && !l.closed {
			l.addVoids()
			until := l.lastVoid
			l.startWriter()
			l.await(func() bool { return l.reported >= until || l.closed })
		}
		switch {
		case !p.inFile():
			return nil
		case l.closed:
			return errClosed
		case drained && l.obstacle != nil:
			return l.obstacle
		}
		l.mu.Unlock()
		<-l.Drain(true)
		l.mu.Lock()
	}
	return nil
}
