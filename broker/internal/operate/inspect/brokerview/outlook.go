package brokerview

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/outlook"
	"gregor/internal/problem"
	"gregor/internal/protocol/diskapi"
)

// outlookTimeout keeps a status within the time for which others wait. The first outlook after a start reads indexes.
const outlookTimeout = time.Second

// addOutlooks gives each directory that is online the outlook of its file system.
func (a *Reporter) addOutlooks(ctx context.Context, req api.Request, dirs []LogDir) {
	ctx, cancel := context.WithTimeout(ctx, outlookTimeout)
	defer cancel()
	outlooks, _ := a.Outlook.Outlooks(ctx, diskspace.VisibleTo(req))
	for _, o := range outlooks {
		for i, d := range dirs {
			if d.Error == "" && slices.Contains(o.Dirs, d.Path) {
				dirs[i].setOutlook(o)
			}
		}
	}
}

func (d *LogDir) setOutlook(o diskapi.Outlook) {
	d.Outlook = &o
	if o.Alarm != nil {
		d.FullInMs = &o.Alarm.FullInMs
	}
}

// alarm returns the alarm of a file system only for the first of its directories.
func (d LogDir) alarm() *diskapi.Alarm {
	if d.Outlook == nil || slices.Index(d.Outlook.Dirs, d.Path) != 0 {
		return nil
	}
	return d.Outlook.Alarm
}

// filling returns the problem of a directory that has an alarm. The note becomes a warning for the last day.
func (d LogDir) filling(broker int32) problem.Problem {
	alarm := d.alarm()
	p := problem.Problem{
		Kind: problem.DiskFilling, Subject: problem.Broker(broker), Imminent: alarm.FullInMs < time.Hour.Milliseconds(),
		Cause: fmt.Sprintf("the disk of %s on broker %d will be full in %s",
			d.Path, broker, outlook.Roughly(alarm.FullInMs)),
		Detail: "it has " + prose.Bytes(d.FreeBytes) + " left, and fills " + alarm.Cause,
		Fix:    alarm.Fix,
	}
	if alarm.FullInMs <= (24 * time.Hour).Milliseconds() {
		p.Kind = problem.DiskSpace
	}
	return p
}

// fillingDir is the first directory of a file system that is filling.
type fillingDir struct {
	dir     LogDir
	filling outlook.Filling
}

// sampleFilling remembers the directories that are filling, and returns the others.
func (a *Reporter) sampleFilling(ctx context.Context, dirs []LogDir) (others []LogDir) {
	ctx, cancel := context.WithTimeout(ctx, 5*outlookTimeout)
	defer cancel()
	fillings, _ := a.Outlook.Fillings(ctx) // the next sample goes on where this one has ended
	var found []fillingDir
	for _, d := range dirs {
		if filling, ok := fillings[d.Path]; ok {
			found = append(found, fillingDir{d, filling})
		} else {
			others = append(others, d)
		}
	}
	a.filling.Store(&found)
	return others
}

// fillingDirs returns what sampleFilling has found, with the topics that the sender of req may describe.
func (a *Reporter) fillingDirs(req api.Request) (dirs []LogDir) {
	found := a.filling.Load()
	if found == nil {
		return nil
	}
	for _, f := range *found {
		f.dir.setOutlook(diskapi.Outlook{Dirs: []string{f.dir.Path}, Alarm: f.filling.Alarm(diskspace.VisibleTo(req))})
		dirs = append(dirs, f.dir)
	}
	return dirs
}
