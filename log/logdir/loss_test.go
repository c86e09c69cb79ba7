package logdir

import (
	"path/filepath"
	"testing"

	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// A checkpoint lists a deleted log until it is written again. If the replica is assigned to the broker again by then,
// its old end must not pass for lost records.
func TestOnlyAVanishedLogHasAFormerEnd(t *testing.T) {
	deleted, vanished := TopicPartition{"deleted", 0}, TopicPartition{"vanished", 0}
	options := func(fsys *faultfs.FS) SetOptions {
		o := setOptions(fsys, 1)
		o.open = nil // real logs, which have contents
		o.Expected = func() []TopicPartition { return nil }
		return o
	}
	disk := crashfs.New()
	fsys := faultfs.New(disk)
	s := mustOpenSet(t, options(fsys))
	made, err := s.Create(Spec{TopicPartition: deleted}, Spec{TopicPartition: vanished})
	must(t, err)
	for _, p := range made {
		appendOne(t, p.Log())
	}
	must(t, s.Close())
	must(t, disk.RemoveAll(made[1].Dir()))
	must(t, disk.SyncDir(filepath.Dir(made[1].Dir())))

	s = mustOpenSet(t, options(fsys))
	if end, known := s.EndAtLastStop(vanished); end != 1 || !known {
		t.Errorf("the vanished log ended at %d (known: %t), want 1", end, known)
	}
	cuts := cutAtEveryChange(fsys, disk, 5)
	must(t, s.Delete(deleted))
	fsys.Observe(nil)
	if end, _ := s.EndAtLastStop(deleted); end != 0 {
		t.Errorf("the deleted log still ends at %d", end)
	}
	for i, cut := range append(cuts.disks, disk.CrashClone(cuts.rng, crashfs.Random())) {
		after := mustOpenSet(t, options(faultfs.New(cut)))
		_, found := after.Get(deleted)
		if end, _ := after.EndAtLastStop(deleted); !found && end != 0 {
			t.Errorf("after power cut %d, the deleted log still ends at %d", i, end)
		}
		must(t, after.Close())
	}
	must(t, s.Close())
}

// A start can end before its broker has stored that the replica is lost.
func TestVanishedReplicaIsRememberedUntilItHasANewLog(t *testing.T) {
	vanished, never := TopicPartition{Topic: "vanished"}, TopicPartition{Topic: "never"}
	disk := crashfs.New()
	o := SetOptions{
		Options: Options{FS: disk, BrokerID: 1, Replicated: func(TopicPartition) bool { return true }},
		Dirs:    []string{"/logs"}, Expected: func() []TopicPartition { return nil },
	}
	s := mustOpenSet(t, o)
	spec := Spec{TopicPartition: vanished, TopicID: [16]byte{1}}
	made, err := s.Create(spec)
	must(t, err)
	appendOne(t, made[0].Log())
	must(t, s.Close())
	must(t, disk.RemoveAll(made[0].Dir()))

	for start := range 3 {
		s = mustOpenSet(t, o)
		if !s.HadAtStart(vanished) || s.HadAtStart(never) {
			t.Errorf("start %d has had the vanished log: %t, and one that never existed: %t",
				start, s.HadAtStart(vanished), s.HadAtStart(never))
		}
		if _, known := s.EndAtLastStop(vanished); known != (start == 0) {
			t.Errorf("start %d knows where the log ended at the last stop: %t", start, known)
		}
		must(t, s.Close())
	}

	s = mustOpenSet(t, o)
	_, err = s.Create(spec)
	must(t, err)
	must(t, s.Delete(vanished))
	must(t, s.Close())
	if s = mustOpenSet(t, o); s.HadAtStart(vanished) {
		t.Error("a log that was deleted is remembered")
	}
	must(t, s.Close())
}

func TestDirectoryThatHasLostItsManifestMayHaveHadAnyLog(t *testing.T) {
	disk := crashfs.New()
	o := SetOptions{Options: Options{FS: disk, BrokerID: 1}, Dirs: []string{"/logs"}}
	s := mustOpenSet(t, o)
	if s.HadAtStart(TopicPartition{Topic: "t"}) {
		t.Error("a new directory has had a log")
	}
	made, err := s.Create(Spec{TopicPartition: TopicPartition{Topic: "t"}})
	must(t, err)
	must(t, s.Close())
	must(t, disk.RemoveAll(made[0].Dir()))
	must(t, disk.Remove("/logs/gregor-manifest"))
	if s = mustOpenSet(t, o); !s.HadAtStart(made[0].ID()) {
		t.Error("the removed log passes for one that never existed")
	}
	must(t, s.Close())
}
