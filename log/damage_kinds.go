package log

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// This file has the one table of the files in which a partition keeps records that have left its log. They have the
// format of a segment, and names that Kafka ignores. gregor repair lists them.

// The extensions of the files. Frozen: these are on disk.
const (
	tornExt        = ".torn"
	damagedExt     = ".damaged"
	cutExt         = ".cut"
	UnreplayedExt  = ".unreplayed"
	truncatedExt   = ".truncated"
	UnconfirmedExt = ".unconfirmed"

	belowStartInfix = ".before-"
)

// KeptKind says how long the files of one kind stay. A rebuild of the replica removes none of them.
type KeptKind struct {
	ext, infix string
	// Newest is how many copies a partition keeps. If it is 0, only an operator deletes them.
	Newest int
	// Expires is set for what ordinary crashes leave. Nobody is asked to look at such a file, so it is deleted when the
	// log start passes its offset. Otherwise it would keep records beyond their retention.
	Expires bool
	// Moves is set if the file may be the only copy of committed records, and so follows its partition to another disk.
	Moves bool
	// Reason tells an operator what the file holds.
	Reason string
}

// KeptKindOf returns the kind of a file in a partition's directory, or the zero KeptKind. The first row that matches
// counts.
func KeptKindOf(name string) (_ KeptKind, ok bool) {
	ext := filepath.Ext(name)
	for _, k := range [...]KeptKind{
		{tornExt, "", 4, true, false, "an incomplete write, which is normal after a power cut"},
		{damagedExt, "", 0, false, true, "damaged bytes that were cut out of a segment"},
		{cutExt, belowStartInfix, 0, false, true, "a segment below the log start, needed only if that start is wrong"},
		{cutExt, "", 0, false, true, "a segment that came after an incomplete write or an interrupted compaction"},
		{UnreplayedExt, "", 0, false, true, "records from the commit log that came after an incomplete write"},
		{truncatedExt, "", 4, false, true, "committed records that a new leader lacked; this may be their only copy"},
		{UnconfirmedExt, "", 4, true, false, "records that were never committed, unless the metadata was restored"},
	} {
		if k.ext == ext && strings.Contains(name, k.infix) {
			return k, true
		}
	}
	return KeptKind{}, false
}

// SurplusKept returns the oldest files of a sorted listing that must be removed to make room for one more with ext.
func SurplusKept(entries []fs.DirEntry, ext string) []fs.DirEntry {
	k, _ := KeptKindOf(ext)
	if k.Newest == 0 {
		return nil
	}
	copies := slices.DeleteFunc(slices.Clone(entries), func(e fs.DirEntry) bool { return filepath.Ext(e.Name()) != ext })
	return copies[:max(len(copies)-k.Newest+1, 0)]
}

// belowStartSuffix ends the name of a segment that was set aside below an unproven log start. next is the base offset
// of the following segment. The suffix tells the file from other .cut files, whose offsets may have been used again.
func belowStartSuffix(next int64) string { return fmt.Sprintf("%s%d%s", belowStartInfix, next, cutExt) }

// NoRoomError says that a log does not open, because the disk is too full for a copy that its recovery must make.
type NoRoomError struct {
	Bytes int64 // the size of the copy
	Err   error
}

func (e *NoRoomError) Error() string {
	return fmt.Sprintf("%v; the copy needs %d free bytes, so make room or enlarge the disk", e.Err, e.Bytes)
}

func (e *NoRoomError) Unwrap() error { return e.Err }
