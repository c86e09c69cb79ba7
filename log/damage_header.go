package log

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
	"slices"

	"gregor/log/batch"
)

// A batch's checksum does not cover its offset, length, leader epoch and magic. Recovery checks them against the
// batch's neighbours, the sync point and the commit log, and corrects a field whose value those prove.

// prefix is the start of a batch, which holds those fields.
type prefix [batch.MagicPos + 1]byte

// headerCheck reads the batches of one segment for a recovery.
type headerCheck struct {
	*recovery
	segment *segment
	scan    *scanner
	// afterGap says that the previous batch began above the end of the one before it.
	afterGap bool
}

// next is scanner.next, with the header checked and, where possible, corrected in the file.
func (c *headerCheck) next() error {
	pos := c.scan.pos
	err := c.scan.next()
	if e := &c.scan.entry; err == nil && c.cleanStop && !c.fastBoot && e.Magic < 2 {
		// No checksum has been verified, and one wrong bit makes a batch look like a message of magic 0.
		c.scan.pos, c.scan.verify = pos, true
		err = c.scan.next()
	}
	if isDamage(err) || err == nil && c.isUnexpected(&c.scan.entry) {
		err = c.correct(pos, err)
	}
	if isDamage(err) && c.leaveToScrub(pos, err) {
		err = nil
	}
	if err != nil {
		return err
	}
	e := &c.scan.entry
	if c.afterGap = e.BaseOffset > c.end; !c.afterGap {
		return nil
	}
	if after, ok := c.boundaryAt(c.scan.pos); ok && after.synced && after.offset > c.end && after.offset <= e.LastOffset {
		return fmt.Errorf("%w: offset %d is followed by %d", batch.ErrCorrupt, e.LastOffset, after.offset)
	}
	return nil
}

func (c *headerCheck) isUnexpected(e *batch.Entry) bool {
	epoch, known := c.storedEpochs.at(e.BaseOffset)
	contradicted := c.isSyncPoint(c.segment, c.scan.pos) && e.LastOffset+1 != c.syncPoint.Offset
	return e.BaseOffset != c.end || contradicted || known && e.Magic >= 2 && e.LeaderEpoch != epoch
}

// leaveToScrub skips a damaged batch below the recovery point if its bounds are certain, and marks the segment as
// suspect. Recovery reads few batches down there, and meeting one by chance must not take the only copy of a log
// offline.
func (c *headerCheck) leaveToScrub(pos int64, damage error) bool {
	e, ok := c.peek(pos, nil)
	if !ok || c.replicated || e.BaseOffset != c.end || e.LastOffset >= min(c.recoveryPoint, c.provenEnd) {
		return false
	}
	end := pos + int64(e.Size)
	if after, ok := c.boundaryAt(end); !ok || after.offset != e.LastOffset+1 {
		return false
	}
	c.logger.Error("a batch is damaged, and the rest of the log is served", "offset", e.BaseOffset,
		"error", c.segment.corrupt(pos, damage))
	c.scan.entry, c.scan.at, c.scan.pos = e, pos, end
	return true
}

// correct rewrites the prefix of the batch at pos and reads the batch again. If it knows no better prefix, it returns
// damage, which may be nil.
func (c *headerCheck) correct(pos int64, damage error) error {
	if c.scan.end-pos < batch.MinEntrySize {
		return damage
	}
	b, err := c.scan.bytes(pos, len(prefix{}))
	if err != nil {
		return err
	}
	stored := prefix(b)
	right := c.fromCommitLog(pos, stored)
	if right == stored {
		right = c.fromNeighbours(pos, stored)
	}
	if right != stored && !c.isIntact(pos, right) {
		right = stored
	}
	if right == stored && damage != nil {
		right = c.fromChecksum(pos, stored)
	}
	if right != stored {
		return c.overwrite(pos, right[:])
	}
	if damage != nil {
		return c.correctMarker(pos, damage)
	}
	return nil
}

// correctMarker corrects one wrong bit in a transaction marker, or returns damage. Without its marker, a transaction
// would share the outcome of the producer's next one.
func (c *headerCheck) correctMarker(pos int64, damage error) error {
	if c.scan.end-pos < markerSize {
		return damage
	}
	b, err := c.scan.bytes(pos, markerSize)
	if err != nil {
		return err
	}
	if size, _ := batch.EntrySize(b); size != markerSize {
		return damage
	}
	if corrected := correctedMarker(b); corrected != nil {
		return c.overwrite(pos, corrected)
	}
	return damage
}

// overwrite durably replaces the start of the batch at pos, and reads the batch again.
func (c *headerCheck) overwrite(pos int64, right []byte) error {
	stored, err := c.scan.bytes(pos, len(right))
	if err != nil {
		return err
	}
	file := c.segment.data.file
	if _, err = file.WriteAt(right, pos); err == nil {
		err = file.Sync()
	}
	if err != nil {
		return &readError{fmt.Errorf("correcting the batch at byte %d: %w", pos, err)}
	}
	logger := c.logger.With("file", c.segment.path(logExt), "position", pos,
		"stored", fmt.Sprintf("%x", stored), "corrected", fmt.Sprintf("%x", right))
	if c.isTorn(pos, stored, right) {
		logger.Info("the start of a batch that a power cut has torn is restored")
	} else {
		logger.Warn("a damaged batch is corrected, and no record is lost; check the disk")
	}
	c.scan.pos, c.scan.have = pos, 0
	return c.scan.next()
}

// isTorn reports whether all that is wrong with a batch that may not have been synced is zeros up to the end of a
// sector. The disk has then written only its later sectors, which is no fault.
func (c *headerCheck) isTorn(pos int64, stored, right []byte) bool {
	mayBeUnsynced := !c.cleanStop && c.end >= c.recoveryPoint && !c.isBelowSyncPoint(c.segment, pos)
	inSector := int(sectorSize - pos%sectorSize)
	if !mayBeUnsynced || inSector > len(stored) {
		return false
	}
	return bytes.Count(stored[:inSector], []byte{0}) == inSector && bytes.Equal(stored[inSector:], right[inSector:])
}

// fromCommitLog returns the prefix that the same batch has in the commit log, or else p.
func (c *headerCheck) fromCommitLog(pos int64, p prefix) prefix {
	logged := c.loggedAt(c.segment, pos)
	if len(logged) < len(p) {
		return p
	}
	n := min(len(logged), batch.HeaderSize, int(c.scan.end-pos))
	if head, err := c.scan.bytes(pos, n); err != nil || !bytes.Equal(head[len(p):], logged[len(p):n]) {
		return p
	}
	return prefix(logged)
}

// fromNeighbours returns p with the only offset or leader epoch that fits between the neighbouring batches.
func (c *headerCheck) fromNeighbours(pos int64, p prefix) prefix {
	moved := p
	binary.BigEndian.PutUint64(moved[:], uint64(c.end))
	e, ok := c.peek(pos, moved[:])
	if !ok {
		return p
	}
	after, ok := c.boundaryAt(pos + int64(e.Size))
	if ok && after.isSyncPoint && after.offset > e.LastOffset+1 { // it follows a gap, but its end is known
		base := uint64(after.offset - 1 - (e.LastOffset - e.BaseOffset))
		if bits.OnesCount64(base^binary.BigEndian.Uint64(p[:])) == 1 {
			binary.BigEndian.PutUint64(p[:], base)
		}
		return p
	}
	if !ok || after.offset != e.LastOffset+1 {
		return p
	}
	if moved != p {
		// Where gaps are usual, the damaged offset may be that of the previous batch or of the next.
		if after.isSyncPoint || !c.afterGap && (after.confirmed || !c.replicated && !c.pointMayBeInGap()) {
			return moved
		}
		return p
	}
	if epoch, wrong := c.rightEpoch(&e, after); wrong {
		binary.BigEndian.PutUint32(p[batch.LeaderEpochPos:], uint32(epoch))
	}
	return p
}

// rightEpoch returns the checkpoint's leader epoch for e, and whether the one in e is wrong. The checkpoint may be
// wrong itself, so the sync point must confirm it, or the rule that leader epochs never decrease.
func (c *headerCheck) rightEpoch(e *batch.Entry, after boundary) (epoch int32, wrong bool) {
	epoch, known := c.storedEpochs.at(e.BaseOffset)
	if !known || e.Magic < 2 {
		return 0, false
	}
	if after.isSyncPoint {
		return epoch, after.leaderEpoch == epoch && e.LeaderEpoch != -1
	}
	previous, _ := c.storedEpochs.at(max(e.BaseOffset-1, c.storedEpochs[0].Start))
	next, _ := c.storedEpochs.at(after.offset)
	oneBit := bits.OnesCount32(uint32(e.LeaderEpoch^epoch)) == 1
	falls := e.LeaderEpoch > next || e.LeaderEpoch < previous && c.lastEpoch == previous || e.LeaderEpoch < -1
	return epoch, oneBit && after.leaderEpoch == next && falls
}

// fromChecksum looks for one bit of the length or magic whose flip makes the checksum right. It returns p if none does.
func (c *headerCheck) fromChecksum(pos int64, p prefix) prefix {
	if p == (prefix{}) {
		return p
	}
	for _, i := range []int{batch.MagicPos, batch.LengthPos + 3, batch.LengthPos + 2, batch.LengthPos + 1, batch.LengthPos} {
		for bit := range 8 {
			flipped := p
			flipped[i] ^= 1 << bit
			if c.isIntact(pos, flipped) {
				return flipped
			}
		}
	}
	return p
}

// boundary is what is known of a position at which a batch ends.
type boundary struct {
	offset int64 // the batch ends at or below it
	// leaderEpoch is that of the batch itself at a sync point, else that of the next batch, or -1.
	leaderEpoch int32
	isSyncPoint bool
	confirmed   bool // more than one header supports the offset
	synced      bool // the offset cannot come from a torn write
}

func (c *headerCheck) boundaryAt(pos int64) (boundary, bool) {
	b, next, ok := c.claimAt(pos)
	if ok && !b.confirmed && next.Size > 0 {
		after, _, known := c.claimAt(pos + int64(next.Size))
		b.confirmed = known && after.offset == next.LastOffset+1
	}
	b.synced = b.confirmed || next.Size > 0 && c.isBelowSyncPoint(c.segment, pos)
	return b, ok
}

// claimAt returns what the most reliable source says about the boundary at pos: the sync point, the next batch, the
// next segment, or the recovery point. If the source is the next batch, it returns that header too.
func (c *headerCheck) claimAt(pos int64) (b boundary, next batch.Entry, ok bool) {
	if p := &c.syncPoint; c.isSyncPoint(c.segment, pos) {
		return boundary{offset: p.Offset, leaderEpoch: p.LeaderEpoch, isSyncPoint: true, confirmed: true}, next, true
	}
	if pos < c.scan.end {
		next, ok = c.peek(pos, nil)
		return boundary{offset: next.BaseOffset, leaderEpoch: next.LeaderEpoch}, next, ok
	}
	if i := slices.Index(c.list, c.segment); i >= 0 && i < len(c.list)-1 {
		return boundary{offset: c.list[i+1].base, leaderEpoch: -1, confirmed: true}, next, true
	}
	return boundary{offset: c.recoveryPoint, leaderEpoch: -1}, next, c.cleanStop
}

// peek reads the header at pos as if it began with start, without moving the scanner.
func (c *headerCheck) peek(pos int64, start []byte) (batch.Entry, bool) {
	var head [batch.EntryHeaderSize]byte
	b, err := c.scan.bytes(pos, int(min(c.scan.end-pos, batch.EntryHeaderSize)))
	if err != nil {
		return batch.Entry{}, false
	}
	copy(head[:], b)
	copy(head[:], start)
	e, err := batch.ReadEntry(head[:len(b)])
	return e, err == nil && int64(e.Size) <= c.scan.end-pos
}

// isIntact reports whether the batch at pos would have the right checksum with the prefix p.
func (c *headerCheck) isIntact(pos int64, p prefix) bool {
	if _, ok := c.peek(pos, p[:]); !ok {
		return false
	}
	buf := c.handles.chunks.get()
	defer c.handles.chunks.put(buf)
	scan := scanner{file: withPrefix{c.scan.file, pos, p}, pos: pos, end: c.scan.end, buf: buf.b, verify: true}
	return scan.next() == nil
}

// withPrefix reads a file as if it had another prefix at pos. It must not be read below pos.
type withPrefix struct {
	file   io.ReaderAt
	pos    int64
	prefix prefix
}

func (w withPrefix) ReadAt(b []byte, pos int64) (int, error) {
	n, err := w.file.ReadAt(b, pos)
	if skip := pos - w.pos; skip < int64(len(w.prefix)) {
		copy(b[:n], w.prefix[skip:])
	}
	return n, err
}

// markerSize is the size of a transaction marker. In so few bytes, CRC-32C locates one wrong bit, and does not confuse
// it with up to four.
const markerSize = 78

// correctedMarker returns the transaction marker that differs from b in one bit, or nil.
func correctedMarker(b []byte) []byte {
	b = slices.Clone(b)
	for bit := 8 * batch.CRCPos; bit < 8*markerSize; bit++ {
		b[bit/8] ^= 1 << (bit % 8)
		if isControl(b) && batch.Verify(b) == nil {
			return b
		}
		b[bit/8] ^= 1 << (bit % 8)
	}
	return nil
}

func isControl(b []byte) bool {
	h, err := batch.ReadHeader(b)
	return err == nil && h.Control()
}

// headerOrMarker returns the header of the current entry, or the whole entry if it may be a transaction marker. A
// marker decides the outcome of other batches, so it is verified even if the scanner reads only headers.
func (l *Log) headerOrMarker(scan *scanner) ([]byte, error) {
	if scan.entry.Size != markerSize {
		return scan.header()
	}
	b, err := scan.bytes(scan.at, markerSize)
	if err != nil {
		return nil, err
	}
	damage := batch.Verify(b)
	if damage == nil {
		return b, nil
	}
	list := *l.list.Load()
	damage = list[max(list.find(scan.entry.BaseOffset), 0)].corrupt(scan.at, damage)
	if corrected := correctedMarker(b); corrected != nil {
		return corrected, nil
	}
	if isControl(b) {
		return nil, damage
	}
	return b, nil
}
