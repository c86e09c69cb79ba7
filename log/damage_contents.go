package log

import (
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strconv"
	"strings"
)

// contents records what the files of a log must hold. It lists only durable data, so it stays true after any crash.
type contents struct {
	start, end int64  // the log start and the recovery point
	epochs     uint32 // the checksum of the leader epochs between them
	encoded    string // the spans that come before segments, if they are encoded already
	segments   []segmentSpan
	tier       *tierMark // nil unless the log is tiered
	losses     []Loss    // a copy of LossFile, because an outdated LossFile would hide later losses
}

// segmentFile identifies one version of a segment's file.
type segmentFile struct{ base, size int64 }

// segmentSpan says that a file has the records from its base up to next, in its first size bytes.
type segmentSpan struct {
	segmentFile
	next int64
}

// baseRange selects the segments whose base offsets are in [from, to).
type baseRange struct{ from, to int64 }

func allSegments() baseRange { return baseRange{0, math.MaxInt64} }

// Contents describes the durable part of the log in one line, for Options.Contents. It is empty while the log is being
// truncated or replaced, and while its start is unproven. It does not wait for I/O.
func (l *Log) Contents() string {
	var changing baseRange
	if r := l.damage.changing.Load(); r != nil {
		changing = *r
	}
	if changing == allSegments() || l.doubtedStart() != nil {
		return ""
	}
	end := l.syncedEnd()
	list := *l.list.Load()
	c := contents{start: l.StartOffset(), end: end.offset, losses: l.Losses()}
	epochs := l.epochs().between(c.start, c.end)
	c.epochs = epochs.checksum()
	first := max(list.find(c.start), 0)
	if last := list.find(c.end); last-first >= minEncodedSpans && changing == (baseRange{}) {
		spans := l.damage.spans.Load().update(list[first : last+1])
		l.damage.spans.Store(spans)
		c.encoded, first = spans.text, last
	} else {
		l.damage.spans.Store(nil)
	}
	c.segments = make([]segmentSpan, 0, len(list)-first)
	for i := first; i < len(list) && (i == 0 || list[i].base < c.end); i++ {
		s := list[i]
		span := segmentSpan{segmentFile{base: s.base}, max(c.end, s.base)}
		if i+1 < len(list) && list[i+1].base <= c.end {
			span.size, span.next = s.size.Load(), list[i+1].base
		} else if s.base == end.segment {
			span.size = end.pos
		}
		if s.base < changing.from || s.base >= changing.to {
			c.segments = append(c.segments, span)
		}
	}
	if m := l.tierMark.Load(); m != nil {
		c.tier = &tierMark{c.start, epochs, m.open}
	} else if l.cfg.Load().Tiered {
		c.tier = &tierMark{start: c.start, epochs: epochs}
	}
	return c.encode()
}

// syncedEnd returns the recovery point. Its position is 0 if that is not known, as before the first sync after a crash.
func (l *Log) syncedEnd() logPosition {
	l.flush.Lock()
	defer l.flush.Unlock()
	if at := l.flush.syncedAt; at.offset == l.synced.Load() {
		return at
	}
	return logPosition{offset: l.synced.Load()}
}

func (list epochList) checksum() uint32 { return crc32.ChecksumIEEE(list.encode()) }

// recordContents must succeed durably before a file that Contents has named is removed or made shorter.
func (l *Log) recordContents(durably bool) error {
	l.flush.Lock()
	source := l.flush.source
	l.flush.Unlock()
	if source == nil || source.committer.RecordContents == nil {
		return nil
	}
	return source.committer.RecordContents(durably)
}

// withdraw removes segments from the stored Contents so they can be replaced. The caller holds Log.files until
// reinstate.
func (l *Log) withdraw(r baseRange) error {
	l.damage.changing.Store(&r)
	err := l.recordContents(true)
	if err != nil {
		l.damage.changing.Store(nil)
	}
	return err
}

// reinstate undoes withdraw once the new files are durable. If the log has gone offline, its segments stay withdrawn.
func (l *Log) reinstate() {
	if l.Err() == nil {
		l.damage.changing.Store(nil)
		_ = l.recordContents(false) // the next checkpoint tries again
	}
}

// encode returns "START END EPOCHS", " BASE SIZE NEXT" for each segment, and the lines of a tier mark, each after a
// semicolon. A log with losses adds "|" and LossFile in hexadecimal. Frozen: this is on disk.
func (c *contents) encode() string {
	b := make([]byte, 0, 32*(1+len(c.segments)))
	b = appendNumbers(b, c.start, c.end, int64(c.epochs))
	head := len(b)
	for _, s := range c.segments {
		b = appendNumbers(b, s.base, s.size, s.next)
	}
	if c.tier != nil {
		b = append(b, ';')
		b = append(b, strings.ReplaceAll(string(c.tier.encode()), "\n", ";")...)
	}
	if len(c.losses) > 0 {
		b = hex.AppendEncode(append(b, '|'), encodeLosses(c.losses))
	}
	return string(b[1:head]) + c.encoded + string(b[head:])
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = strconv.AppendInt(append(b, ' '), n, 10)
	}
	return b
}

// minEncodedSpans keeps short logs, which are cheap to encode, from holding their text twice.
const minEncodedSpans = 64

// encodedSpans caches the encoded spans, so that a long log does not visit every segment when one is added or deleted.
// The size of a sealed segment never changes: truncation, compaction and repair replace the *segment.
type encodedSpans struct {
	list segments
	text string // the spans of all but the last of list
}

// update returns the spans of list. It reuses e, which may be nil, if segments were only deleted at the start of the
// log or added at its end.
func (e *encodedSpans) update(list segments) *encodedSpans {
	known, text := 0, ""
	if e != nil {
		deleted := max(e.list.find(list[0].base), 0)
		if kept := e.list[deleted:]; len(kept) > 1 && len(kept) <= len(list) && slices.Equal(kept, list[:len(kept)]) {
			known, text = len(kept)-1, e.text
			const numbersPerSpan = 3
			for range deleted * numbersPerSpan {
				text = text[1+strings.IndexByte(text[1:], ' '):]
			}
		}
	}
	var added []byte
	for i := known; i+1 < len(list); i++ {
		added = appendNumbers(added, list[i].base, list[i].size.Load(), list[i+1].base)
	}
	if len(added) > 0 {
		text += string(added)
	}
	return &encodedSpans{list, text}
}

var errContents = errors.New("not a result of Log.Contents")

func decodeContents(text string) (c contents, err error) {
	text, losses, incomplete := strings.Cut(text, "|")
	head, tier, tiered := strings.Cut(text, ";")
	numbers := make([]int64, 0, 12)
	for field := range strings.SplitSeq(head, " ") {
		n, err := strconv.ParseInt(field, 10, 64)
		if err != nil || n < 0 {
			return c, fmt.Errorf("%.60q is %w", text, errContents)
		}
		numbers = append(numbers, n)
	}
	if len(numbers)%3 != 0 {
		return c, fmt.Errorf("%.60q is %w", text, errContents)
	}
	c = contents{start: numbers[0], end: numbers[1], epochs: uint32(numbers[2])}
	for n := numbers[3:]; len(n) > 0; n = n[3:] {
		c.segments = append(c.segments, segmentSpan{segmentFile{n[0], n[1]}, n[2]})
	}
	if incomplete {
		list, _ := hex.DecodeString(losses) // the list has a checksum
		c.losses = decodeLosses(string(list))
	}
	if tiered {
		c.tier, err = decodeTierMark([]byte(strings.ReplaceAll(tier, ";", "\n")))
	}
	return c, err
}
