package logdir

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"gregor/log"
	"gregor/log/internal/manifest"
	"gregor/log/internal/syncpoint"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func salvageOptions(disk vfs.FS) SetOptions {
	return SetOptions{Dirs: []string{"/d"}, Options: Options{
		FS: disk, Config: func(string) log.Config { return log.Config{SegmentBytes: 3500} },
		Replicated: func(TopicPartition) bool { return true },
	}}
}

// unopenable returns a disk with the replicas t-0 and t-1, each with the offsets 0 to 8 in three segments. The batch of
// t-0 at the given offset is overwritten with the returned bytes, and t-1 lacks its second segment.
func unopenable(t *testing.T, offset int, removed ...string) (*crashfs.FS, []byte) {
	disk := crashfs.New()
	s := mustOpenSet(t, salvageOptions(disk))
	made, err := s.Create(spec("t", 0), spec("t", 1))
	must(t, err)
	for i := range 18 {
		appendOne(t, made[i%2].Log())
	}
	garbage := bytes.Repeat([]byte{'?'}, int(made[0].Log().Size()/9))
	must(t, s.Close())
	file, err := disk.Open(fmt.Sprintf("/d/t-0/%020d.log", offset/3*3))
	must(t, err)
	_, err = file.WriteAt(garbage, int64(offset%3*len(garbage)))
	must(t, errors.Join(err, file.Close()))
	for _, name := range append(removed, "t-1/00000000000000000003.log") {
		must(t, disk.Remove("/d/"+name))
	}
	must(t, disk.SyncAll("/d"))
	return disk, garbage
}

func salvageFirst(disk vfs.FS) error {
	salvage, err := PlanSalvage(disk, "/d/t-0")
	if salvage == nil {
		return err
	}
	return salvage.Apply()
}

// startSalvaged starts, and returns the error of t-0. If it opens, it must lack exactly one offset.
func startSalvaged(t *testing.T, disk vfs.FS, offset int64) error {
	t.Helper()
	s := mustOpenSet(t, salvageOptions(disk))
	defer s.Abandon()
	p := s.Partitions()[0]
	if p.Err() != nil {
		return p.Err()
	}
	losses, end := p.Log().Losses(), p.Log().EndOffset()
	if len(losses) != 1 || losses[0].From != offset || losses[0].To != offset+1 || max(end, offset+1) != 9 {
		t.Fatalf("the log ends at %d and reports %v, want only offset %d missing", end, losses, offset)
	}
	return nil
}

func TestSalvageSurvivesAPowerCutAtEveryStep(t *testing.T) {
	for offset, removed := range map[int][]string{
		0: {markerFile}, 4: {markerFile, manifest.FileName}, 5: {markerFile, syncpoint.FileName},
		6: {manifest.FileName}, 7: nil, 8: nil,
	} {
		t.Run(fmt.Sprint(offset), func(t *testing.T) {
			disk, garbage := unopenable(t, offset, removed...)
			rng := rand.New(rand.NewPCG(1, 1))
			err := startSalvaged(t, disk.CrashClone(rng, crashfs.KeepAll()), int64(offset))
			if err == nil || !strings.Contains(err.Error(), "gregor data log salvage") {
				t.Fatalf("the error of the damaged log is %v", err)
			}
			cuts := make(chan *crashfs.FS, 1000)
			observed := faultfs.New(disk)
			observed.Observe(func(op faultfs.Op) {
				if op.Kind.Changes() {
					cuts <- disk.CrashClone(rand.New(rand.NewPCG(1, uint64(len(cuts)))), crashfs.Random())
				}
			})
			must(t, salvageFirst(observed))
			for len(cuts) > 0 {
				if cut := <-cuts; startSalvaged(t, cut, int64(offset)) != nil {
					must(t, salvageFirst(cut))
					must(t, startSalvaged(t, cut, int64(offset)))
				}
			}

			disk = disk.CrashClone(rng, crashfs.LoseAll())
			for range 2 {
				must(t, startSalvaged(t, disk, int64(offset)))
			}
			var kept []byte
			entries, err := disk.List("/d/t-0")
			for _, e := range entries {
				if strings.HasSuffix(e.Name(), ".damaged") {
					kept, err = vfs.ReadFile(disk, "/d/t-0/"+e.Name(), 1<<20)
				}
			}
			if !bytes.Equal(kept, garbage) {
				t.Errorf("%d bytes are kept, want %d; error %v", len(kept), len(garbage), err)
			}
		})
	}
}

func TestSalvageKeepsTheEvidenceOfOtherPartitions(t *testing.T) {
	disk, _ := unopenable(t, 7)
	must(t, salvageFirst(disk))
	if other := mustOpenSet(t, salvageOptions(disk)).Partitions()[1].Log(); !other.HasCertainLoss() {
		t.Errorf("the partition that lacks a segment reports %v", other.Losses())
	}
}

func TestSalvageNeedsItsSyncPoint(t *testing.T) {
	for _, kind := range []faultfs.Kind{faultfs.Create, faultfs.Write, faultfs.Sync} {
		disk, _ := unopenable(t, 7, syncpoint.FileName)
		full := faultfs.New(disk)
		full.Add(faultfs.Rule{Kind: kind, Path: syncpoint.FileName, Err: syscall.ENOSPC})
		if salvageFirst(full) == nil || startSalvaged(t, disk, 7) == nil {
			t.Errorf("the salvage went ahead after a failed %s", kind)
		}
	}
}

// stoppedWithTwoSegments returns a disk whose t-0 has the offsets 0 to 9 in its first segment, and that file.
func stoppedWithTwoSegments(t *testing.T) (SetOptions, []byte) {
	o := salvageOptions(crashfs.New())
	o.Replicated = nil
	o.Config = func(string) log.Config { return log.Config{IndexIntervalBytes: 1} }
	s := mustOpenSet(t, o)
	made, err := s.Create(spec("t", 0))
	must(t, err)
	l := made[0].Log()
	for range 10 {
		appendOne(t, l)
	}
	l.SetConfig(log.Config{SegmentBytes: l.Size()})
	appendOne(t, l)
	must(t, s.Close())
	segment, err := vfs.ReadFile(o.FS, "/d/t-0/"+firstSegmentName, 1<<20)
	must(t, err)
	return o, segment
}

const firstSegmentName = "00000000000000000000.log"

// salvageHeaders erases some of the ten headers in the first segment, salvages it, and returns the losses.
func salvageHeaders(t *testing.T, o SetOptions, segment []byte, offsets ...int) (lost [][2]int64) {
	segment = bytes.Clone(segment)
	for _, offset := range offsets {
		clear(segment[offset*len(segment)/10:][:100])
	}
	must(t, replaceFile(o.FS, "/d/t-0", firstSegmentName, segment))
	must(t, salvageFirst(o.FS))
	s := mustOpenSet(t, o)
	must(t, s.Partitions()[0].Err())
	for _, m := range s.Partitions()[0].Log().Losses() {
		lost = append(lost, [2]int64{m.From, m.To})
	}
	must(t, s.Close())
	return lost
}

func TestSalvageKeepsTheBatchesBetweenDamagedHeaders(t *testing.T) {
	o, segment := stoppedWithTwoSegments(t)
	if got := fmt.Sprint(salvageHeaders(t, o, segment, 1, 4, 7)); got != "[[1 2] [4 5] [7 8]]" {
		t.Errorf("the log lacks %s", got)
	}
}

func TestSalvageRefusesSegmentsThatOverlap(t *testing.T) {
	o, segment := stoppedWithTwoSegments(t)
	salvageHeaders(t, o, segment, 2)
	must(t, replaceFile(o.FS, "/d/t-0", firstSegmentName, segment))
	if err := salvageFirst(o.FS); err == nil || !strings.Contains(err.Error(), "overlaps") {
		t.Errorf("the error is %v", err)
	}
	must(t, mustOpenSet(t, o).Partitions()[0].Err())
}
