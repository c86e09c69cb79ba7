package config

import (
	"strconv"
	"time"
)

const (
	diskStopPercent   = "gregor.disk.write.stop.percent"
	diskStopFreeBytes = "gregor.disk.write.stop.free.bytes"
	diskDeletePercent = "gregor.disk.delete.percent"
	diskDeleteKeepMs  = "gregor.disk.delete.keep.ms"
	diskStallTimeout  = "gregor.disk.stall.timeout.ms"
	commitLogBytes    = "gregor.commit.log.bytes"

	defaultDiskStopPercent = 97
)

func diskKeys() []key {
	return []key{
		{name: diskStopPercent, typ: Int, def: strconv.Itoa(defaultDiskStopPercent), rule: watermark{}, dynamic: true, access: Unrelated(),
			doc: "Produce requests are rejected while a disk is fuller than this and has less than " +
				diskStopFreeBytes + " free. 0 lets them fill the disk."},
		{name: diskStopFreeBytes, typ: Long, def: "1073741824", rule: atLeast(-1), dynamic: true, access: Unrelated(),
			doc: "A disk with this much free space is never stopped. -1 lets the percentage alone decide."},
		{name: diskDeletePercent, typ: Int, def: "0", rule: watermark{}, dynamic: true, access: Unrelated(),
			doc: "While a disk is fuller than this, its oldest segments are deleted early. 0 is off."},
		{name: diskDeleteKeepMs, typ: Long, def: "3600000", rule: atLeast(0), dynamic: true, access: Unrelated(),
			doc: "A segment with a record younger than this is not deleted because of " + diskDeletePercent + "."},
		{name: diskStallTimeout, typ: Int, def: "3000", rule: stallTimeout{}, access: Unrelated(),
			doc: "Milliseconds for which a broker's writes may hang, fail or be stopped before it reports that it cannot " +
				"store records, and gives up its partitions. 0 is off."},
		{name: commitLogBytes, typ: Long, def: "536870912", rule: commitLogSize{}, access: Unrelated(),
			doc: "Largest size of the commit log in each log directory, with which appends to many partitions " +
				"share one synced write. 0 is off: every partition then syncs its own segment."},
	}
}

// Disk has the watermarks of the log directories. A percentage of 0 is off.
type Disk struct {
	StopPercent   int64
	StopFreeBytes int64 // -1 for no limit
	DeletePercent int64
	DeleteKeepMs  int64
	// StallTimeout is how long a fault of a disk must last to count. 0 turns the check off.
	StallTimeout time.Duration
	// CommitLogBytes is the largest size of a log directory's commit log. 0 turns it off.
	CommitLogBytes int64
}

func (b *builder) disk() {
	s := b.server
	s.Disk = Disk{
		StopPercent: s.integer(diskStopPercent), StopFreeBytes: s.integer(diskStopFreeBytes),
		DeletePercent: s.integer(diskDeletePercent), DeleteKeepMs: s.integer(diskDeleteKeepMs),
		StallTimeout: s.duration(diskStallTimeout), CommitLogBytes: s.integer(commitLogBytes),
	}
	if p := s.Disk.StopPercent; p > 0 && p < defaultDiskStopPercent && !s.given(diskStopFreeBytes) {
		b.warn(diskStopPercent,
			"stops nothing while 1 GiB is free; set "+diskStopFreeBytes+"=-1 to stop at this percentage")
	}
}

// watermark is the rule for a percentage of a disk. A low one is more likely a mistake for the free share.
type watermark struct{}

func (watermark) problem(v any) (string, string) {
	if n, _ := v.(int64); n != 0 && (n < 10 || n > 99) {
		return "", "Value must be 0, or between 10 and 99"
	}
	return "", ""
}

func (watermark) allowed() string { return "the percentage in use, from 10 to 99, or 0 for off" }

// stallTimeout is the rule for gregor.disk.stall.timeout.ms. A low value is more likely meant as seconds.
type stallTimeout struct{}

func (stallTimeout) problem(v any) (string, string) {
	if n, _ := v.(int64); n != 0 && n < 100 {
		return "", "Value must be 0, or at least 100"
	}
	return "", ""
}

func (stallTimeout) allowed() string { return "at least 100, or 0 for off" }

// commitLogSize is the rule for gregor.commit.log.bytes. A low value is more likely meant as MiB.
type commitLogSize struct{}

func (commitLogSize) problem(v any) (string, string) {
	if n, _ := v.(int64); n != 0 && n < 1<<20 {
		return "", "Value must be 0, or at least 1048576"
	}
	return "", ""
}

func (commitLogSize) allowed() string { return "at least 1048576, or 0 for off" }
