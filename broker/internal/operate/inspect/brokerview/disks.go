package brokerview

import (
	"cmp"
	"errors"
	"fmt"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/outlook"
	"gregor/internal/files/ownership"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/log/logdir"
)

// When free space becomes a problem.
const (
	diskNearlyFull = 0.9
	diskFull       = 0.98
)

func diskProblems(broker int32, dirs []LogDir) (all problem.List) {
	for _, d := range dirs {
		if p, ok := d.problem(broker); ok {
			all = append(all, p)
		}
	}
	return all
}

func (d LogDir) problem(broker int32) (problem.Problem, bool) {
	p := problem.Problem{
		Kind: problem.DiskSpace, Subject: problem.Broker(broker), Imminent: d.Used() >= diskFull,
		Cause:  fmt.Sprintf("the disk of %s on broker %d is %d%% full", d.Path, broker, int(100*d.Used())),
		Detail: "it has " + prose.Bytes(d.FreeBytes) + " left",
		Fix:    d.fix(),
	}
	switch {
	case d.Error != "":
		p.Kind = problem.OfflineLogDir
		p.Cause = fmt.Sprintf("the log directory %s of broker %d is offline", d.Path, broker)
		p.Detail = "it cannot be used: " + d.Error
		p.Fix = "mount the disk, let the broker write to it, or replace it; then restart the broker"
	case d.Stopped != nil:
		p.Kind = problem.WritesStopped
		p.Fix = cmp.Or(d.Stopped.Fix, advice.FreeDisk)
		p.Cause = fmt.Sprintf("broker %d rejects produce requests, because a disk is above "+
			"gregor.disk.write.stop.percent (%s)", broker, d.Path)
		p.Detail += ", and writes resume at " + prose.Bytes(d.Stopped.ResumeFreeBytes)
		if d.OtherBytes > 0 {
			p.Detail += "; files other than the logs use " + prose.Bytes(d.OtherBytes)
		}
		if d.Stopped.LargestTopics != "" {
			p.Detail += "; the largest topics there are " + d.Stopped.LargestTopics
		}
	case d.Used() < diskNearlyFull && d.alarm() != nil:
		return d.filling(broker), true
	case d.alarm() != nil:
		filling := d.filling(broker)
		p.Imminent = p.Imminent || filling.Imminent
		p.Detail += ", which lasts " + outlook.Roughly(d.alarm().FullInMs) + " " + d.alarm().Cause
	default:
		return p, d.Used() >= diskNearlyFull
	}
	return p, true
}

// fix returns the advice for a disk that still takes records. Its segments still roll, so every step works in time.
func (d LogDir) fix() string {
	// Less than a hundredth of the disk would not help for long.
	needed := max(int64((d.Used()-diskNearlyFull)*float64(d.TotalBytes)), d.TotalBytes/100)
	return advice.Disk{Needed: needed, Topics: d.TotalBytes - d.FreeBytes - d.OtherBytes, Other: d.OtherBytes}.Fix()
}

func newWriteStop(stop *diskspace.Stop, req api.Request) *WriteStop {
	visible := diskspace.VisibleTo(req)
	return &WriteStop{ResumeFreeBytes: stop.ResumeFree, LargestTopics: stop.Largest(visible), Fix: stop.Use(visible).Fix()}
}

// stoppedDirs returns the directories that take no records, without touching a disk.
func (a *Reporter) stoppedDirs(req api.Request) (dirs []LogDir) {
	for _, path := range a.Disks.Dirs {
		if stop := a.Disks.LastStop(path); stop != nil {
			other := stop.Use(diskspace.VisibleTo(req)).Other
			dirs = append(dirs, LogDir{Path: path, FreeBytes: stop.Free, OtherBytes: other, Stopped: newWriteStop(stop, req)})
		}
	}
	return dirs
}

// offlineDirs returns the directories that could not be opened. Unlike logDirs, it does not touch the other disks.
func (a *Reporter) offlineDirs() (dirs []LogDir) {
	joined, ok := a.Dirs.Offline().(interface{ Unwrap() []error })
	if !ok {
		return nil
	}
	for _, err := range joined.Unwrap() {
		if offline, ok := errors.AsType[logdir.OfflineError](err); ok {
			dirs = append(dirs, LogDir{Path: offline.Dir, Error: ownership.Explain(offline.Err).Error()})
		}
	}
	return dirs
}
