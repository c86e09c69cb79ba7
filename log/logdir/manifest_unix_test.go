//go:build unix

package logdir

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/internal/manifest"
	"gregor/log/producer"
	"gregor/log/vfs/faultfs"
)

// wantMissing starts, compares the losses of t-0 and its end, and stops.
func wantMissing(t *testing.T, o SetOptions, want string) {
	t.Helper()
	s := mustOpenSet(t, o)
	p := s.Partitions()[0]
	must(t, p.Err())
	got, _, _ := strings.Cut(log.DescribeLosses(p.Log().Losses()), " are missing")
	if got != want || p.Log().HighWatermark() != 5 {
		t.Fatalf("the log ends at %d and reports %v, want 5 and %q", p.Log().HighWatermark(), p.Log().Losses(), want)
	}
	must(t, s.Close())
}

func TestMissingOffsetsAreNamedUntilSomebodyActs(t *testing.T) {
	for _, tc := range []struct{ script, served, missing string }{
		{"rm a/t-0/${z}[01].*", "234", "offsets 0 to 1"},
		{"rm a/t-0/${z}2.* a/.kafka_cleanshutdown", "0134", "offsets 2 to 2"},
		{"head -c 99 x/${z}1.log >a/t-0/${z}1.log", "0234", "offsets 1 to 1"},
		{"head -c 99 x/${z}4.log >a/t-0/${z}4.log", "0123", "offsets 4 to 4"},
		{"rm a/t-0/${z}[34].* a/*checkpoint", "012", "offsets 3 to 4"},
		{"rm -r a/t-0", "", "offsets 0 to 4"},
	} {
		for fix, served := range map[string]string{
			"cp x/*.log a/t-0": "01234", "rm -r a/t-0; mv x a/t-0": "01234", "rm a/t-0/" + log.LossFile: tc.served,
		} {
			t.Run(tc.script+" then "+fix, func(t *testing.T) {
				o, _ := stoppedSet(t)
				o.Expected = func() []TopicPartition { return []TopicPartition{{"t", 0}} }
				shell(t, "cp -R a/t-0 x; "+tc.script)
				wantMissing(t, o, tc.missing)
				if got := servedOffsets(t, o); got != tc.served {
					t.Fatalf("got offsets %s, want %s", got, tc.served)
				}
				wantMissing(t, o, tc.missing)
				shell(t, fix)
				wantMissing(t, o, "")
				if got := servedOffsets(t, o); got != served {
					t.Fatalf("got offsets %s after the fix, want %s", got, served)
				}
			})
		}
	}
}

func TestLostEndOfASegmentComesBackAfterNewRecords(t *testing.T) {
	o, _ := stoppedSet(t)
	o.Config = nil
	appendSome := func(n int) {
		s := mustOpenSet(t, o)
		for range n {
			appendOne(t, s.Partitions()[0].Log())
		}
		must(t, s.Close())
	}
	shell(t, "cp a/t-0/${z}4.log old")
	appendSome(3)
	shell(t, "mv a/t-0/${z}4.log new; mv old a/t-0/${z}4.log")
	appendSome(1)
	if got := servedOffsets(t, o); got != "012348" {
		t.Fatalf("got offsets %s", got)
	}
	shell(t, "mv new a/t-0/${z}4.log")
	if got := servedOffsets(t, o); got != "012345678" {
		t.Fatalf("got offsets %s", got)
	}
	shell(t, "test ! -e a/t-0/"+log.LossFile)
}

func TestWrongNumbersAreCorrected(t *testing.T) {
	o, _ := stoppedSet(t)
	shell(t, `cp -R a x
		for f in log-start recovery-point replication cleaner; do printf '0\n1\nt 0 9\n' >a/$f-offset-checkpoint; done
		printf '0\n1\n4 0\n' >a/t-0/leader-epoch-checkpoint
		sed 's/AAAA/AABA/' x/t-0/partition.metadata >a/t-0/partition.metadata`)
	if got := servedOffsets(t, o); got != "01234" {
		t.Errorf("got offsets %s", got)
	}
	shell(t, "cd x; for f in *checkpoint t-0/leader* t-0/partition*; do cmp $f ../a/$f; done")
}

func TestUncheckedLogStartDeletesNothing(t *testing.T) {
	o, _ := stoppedSet(t)
	shell(t, `rm a/gregor-manifest; printf '0\n1\nt 0 9\n' >a/log-start-offset-checkpoint`)
	servedOffsets(t, o)
	shell(t, "test -s a/t-0/${z}0.log.*.cut")
}

func TestDeletionByAnotherBrokerIsNoLoss(t *testing.T) {
	for _, trace := range []string{"rm -r a/" + manifest.SealName, "touch a/" + manifest.SealName + "/${z}0.log"} {
		o, _ := stoppedSet(t)
		shell(t, trace+"; rm a/t-0/${z}0.*")
		wantMissing(t, o, "")
		shell(t, "rm a/t-0/${z}1.*")
		wantMissing(t, o, "offsets 1 to 1")
	}
}

func TestReplicaWithoutAManifestNeedsADecidedStart(t *testing.T) {
	for decision, missing := range map[string]string{
		"": "offsets 0 to 0",
		`printf '0\n1\nt 0 1\n' >a/log-start-offset-checkpoint`: "",
		`printf '0\n1\n0 1\n' >a/t-0/leader-epoch-checkpoint`:   "",
	} {
		o, _ := stoppedSet(t)
		o.Replicated = func(TopicPartition) bool { return true }
		shell(t, "rm a/gregor-manifest a/t-0/${z}0.*; "+decision)
		wantMissing(t, o, missing)
	}
}

func TestReplicaWithoutAManifestNoticesAHole(t *testing.T) {
	for trace, missing := range map[string]string{
		"": "offsets 2 to 2", `printf '0\n1\nt 0 4\n' >a/cleaner-offset-checkpoint`: "",
	} {
		o, _ := stoppedSet(t)
		o.Replicated = func(TopicPartition) bool { return true }
		shell(t, "rm a/gregor-manifest a/t-0/${z}2.*; "+trace)
		wantMissing(t, o, missing)
	}
}

func TestCompactedSegmentOfOneRecordComesBack(t *testing.T) {
	o, _ := stoppedSet(t)
	o.Config = func(string) log.Config { return log.Config{Compacted: true} }
	shell(t, "mv a/t-0/${z}4.log .")
	wantMissing(t, o, "offsets 4 to 4")
	shell(t, "mv ${z}4.log a/t-0")
	wantMissing(t, o, "")
}

func TestDeletionWithoutACheckpointIsNoLoss(t *testing.T) {
	for _, full := range []bool{false, true} {
		o, _ := stoppedSet(t)
		faults, faulty := faultfs.New(o.FS), o
		faulty.FS = faults
		s := mustOpenSet(t, faulty)
		if full {
			faults.Add(faultfs.Rule{Kind: faultfs.Write, Err: syscall.ENOSPC})
		}
		must(t, s.Partitions()[0].Log().AdvanceStart(2))
		s.Abandon()
		shell(t, "test ! -e a/t-0/${z}1.log")
		wantMissing(t, o, "")
	}
}

func TestLostMarkerShowsNoAbortedRecords(t *testing.T) {
	o, _ := stoppedSet(t)
	o.Config = func(string) log.Config { return log.Config{SegmentBytes: 100} }
	s := mustOpenSet(t, o)
	l := s.Partitions()[0].Log()
	b := batch.AppendEmpty(nil, &batch.Header{Magic: 2, Attributes: batch.AttrTransactional, ProducerID: 1})
	h, err := batch.ReadHeader(b)
	must(t, err)
	_, err = l.Append(b, h, log.AppendOptions{})
	must(t, err)
	for range 2 {
		_, err = l.AppendMarker(producer.Marker{ProducerID: 1}, 0)
		must(t, err)
	}
	must(t, s.Close())
	shell(t, "rm a/t-0/${z}6.*")
	l = mustOpenSet(t, o).Partitions()[0].Log()
	if l.LastStable() != 5 || !strings.Contains(fmt.Sprint(l.Losses()), "offsets from 5 on") {
		t.Errorf("the last stable offset is %d, with the losses %v", l.LastStable(), l.Losses())
	}
	must(t, l.AdvanceStart(7))
	if l.LastStable() != 8 || len(l.Losses()) > 0 {
		t.Errorf("after retention the last stable offset is %d, with the losses %v", l.LastStable(), l.Losses())
	}
}

func TestSegmentsBelowAnUncheckedLogStartComeBack(t *testing.T) {
	o, _ := stoppedSet(t)
	shell(t, `rm a/gregor-manifest; printf '0\n1\nt 0 3\n' >a/log-start-offset-checkpoint`)
	if got := servedOffsets(t, o); got != "34" {
		t.Fatalf("got offsets %s", got)
	}
	for _, offset := range []int64{-1, 4} {
		if _, err := PlanLowerStart(o.FS, "a/t-0", offset); err == nil {
			t.Errorf("the log start may become %d", offset)
		}
	}
	faults := faultfs.New(o.FS)
	faults.Add(faultfs.Rule{Kind: faultfs.Rename, Path: "t-0", After: 1, Err: syscall.EIO})
	lower, err := PlanLowerStart(faults, "a/t-0", 0)
	must(t, err)
	if err := lower(); err == nil || servedOffsets(t, o) != "234" {
		t.Fatalf("an interrupted run has the error %v, and leaves the offsets %s", err, servedOffsets(t, o))
	}
	lower, err = PlanLowerStart(o.FS, "a/t-0", 0)
	must(t, err)
	must(t, lower())
	wantMissing(t, o, "")
	if got := servedOffsets(t, o); got != "01234" {
		t.Errorf("got offsets %s after the fix", got)
	}
}

func TestLowerStartTakesNoOtherCutFilesAndLeavesNoGap(t *testing.T) {
	for _, change := range []string{"rm ${z}1.*", "rm ${z}3.*", "mv ${z}0.*.cut ${z}0.log.1.cut"} {
		o, _ := stoppedSet(t)
		shell(t, `rm a/gregor-manifest; printf '0\n1\nt 0 3\n' >a/log-start-offset-checkpoint`)
		servedOffsets(t, o)
		shell(t, "cd a/t-0; "+change)
		if _, err := PlanLowerStart(o.FS, "a/t-0", 0); err == nil {
			t.Errorf("after %s, the log start may become 0", change)
		}
	}
}

func TestSegmentsComeBackWithTheirAbortedTransactions(t *testing.T) {
	o, _ := stoppedSet(t)
	o.Config = func(string) log.Config { return log.Config{SegmentBytes: 100} }
	s := mustOpenSet(t, o)
	l := s.Partitions()[0].Log()
	b := batch.AppendEmpty(nil, &batch.Header{Magic: 2, Attributes: batch.AttrTransactional, ProducerID: 1})
	h, err := batch.ReadHeader(b)
	must(t, err)
	_, err = l.Append(b, h, log.AppendOptions{})
	must(t, err)
	for range 2 {
		_, err = l.AppendMarker(producer.Marker{ProducerID: 1}, 0)
		must(t, err)
	}
	must(t, s.Close())
	shell(t, `rm a/gregor-manifest; printf '0\n1\nt 0 7\n' >a/log-start-offset-checkpoint`)
	must(t, mustOpenSet(t, o).Close())
	shell(t, "test -s a/t-0/${z}6.log.*.before-7.cut")
	lower, err := PlanLowerStart(o.FS, "a/t-0", 0)
	must(t, err)
	must(t, lower())
	if aborted, err := mustOpenSet(t, o).Partitions()[0].Log().AbortedIn(0, 8); err != nil || len(aborted) != 1 {
		t.Errorf("the aborted transactions are %v, error %v", aborted, err)
	}
}

func TestFormerlyCompactedReplicaHasNoHoles(t *testing.T) {
	o, _ := stoppedSet(t)
	o.Replicated = func(TopicPartition) bool { return true }
	shell(t, "rm a/gregor-manifest; cd a/t-0; mv ${z}1.log ${z}0.log; rm ${z}[01].*index ${z}3.*")
	wantMissing(t, o, "")
}

// A topic that was created again must not begin at the end of its predecessor.
func TestVanishedDirectoryIsReplacedOnlyForItsOwnTopic(t *testing.T) {
	for id, want := range map[[16]byte]string{spec("t", 0).TopicID: "", {}: "", {9, 9, 9, 9}: "missing"} {
		t.Run(fmt.Sprintf("%x", id), func(t *testing.T) {
			o, _ := stoppedSet(t)
			o.Expected = func() []TopicPartition { return []TopicPartition{{"t", 0}} }
			o.TopicID = func(string) [16]byte { return id }
			shell(t, "rm -r a/t-0")
			if got := servedOffsets(t, o); got != want {
				t.Errorf("the partition is %q, want %q", got, want)
			}
		})
	}
}

// A partition on a disk that is not mounted must not look like one without records.
func TestLookRejectsABrokenLinkToAPartition(t *testing.T) {
	o, _ := stoppedSet(t)
	shell(t, "ln -s ../unmounted a/notes")
	_, err := Look(o.FS, "a")
	must(t, err)
	shell(t, "ln -s ../unmounted a/u-0")
	if _, err := Look(o.FS, "a"); !errors.Is(err, errBrokenLink) {
		t.Errorf("Look returned %v", err)
	}
}
