//go:build unix

package logdir

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// stoppedSet leaves t-0, with five segments of one record each, in the first of the relative directories a and b.
func stoppedSet(t *testing.T) (SetOptions, *bytes.Buffer) {
	t.Chdir(t.TempDir())
	o := SetOptions{Dirs: []string{"a", "b"}, Options: Options{
		FS: vfs.OS(), Config: func(string) log.Config { return log.Config{SegmentBytes: 1500} },
	}}
	s := mustOpenSet(t, o)
	made, err := s.Create(spec("t", 0))
	must(t, err)
	for range 5 {
		appendOne(t, made[0].Log())
	}
	must(t, s.Close())
	var warnings bytes.Buffer
	o.Logger = slog.New(slog.NewTextHandler(&warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return o, &warnings
}

// shell runs an operator's commands. ${z}N is the name of segment N.
func shell(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.Command("sh", "-ec", "z=0000000000000000000; "+script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// servedOffsets opens the directories, reads t-0 and ends as a killed process.
func servedOffsets(t *testing.T, o SetOptions) (offsets string) {
	t.Helper()
	s := mustOpenSet(t, o)
	defer s.Abandon()
	p, ok := s.Get(TopicPartition{"t", 0})
	if !ok {
		return "missing"
	}
	if p.Err() != nil {
		return "offline"
	}
	for next := p.Log().StartOffset(); next < p.Log().EndOffset(); {
		slice, err := p.Log().Fetch(log.FetchRequest{Offset: next, MaxBytes: 1, Limit: log.ToLogEnd, MinOne: true})
		must(t, err)
		if slice.FirstBatch > batch.HeaderSize {
			offsets += fmt.Sprint(slice.Offset)
		}
		next = max(next, slice.Offset) + 1
		slice.Release()
	}
	return offsets
}

func TestChangesByHand(t *testing.T) {
	const killed = "rm ?/.kafka_cleanshutdown; "
	for _, tc := range []struct{ name, script, want, warning, check string }{
		{name: "moved", script: "mv a/t-0 b", want: "01234"},
		{name: "moved with a gap", script: "rm a/t-0/${z}2.*; mv a/t-0 b", want: "0134"},
		{name: "moved after a kill", want: "0134",
			script: killed + `rm a/t-0/${z}2.*; mv a/t-0 b; printf '0\n0\n' >b/recovery-point-offset-checkpoint`},
		{name: "checkpoints deleted", script: killed + "rm a/t-0/${z}2.* a/*checkpoint", want: "0134"},
		{name: "gap above the recovery point", want: "01", warning: "deleted or truncated",
			script: killed + `rm a/t-0/${z}2.* a/gregor-*; printf '0\n0\n' >a/recovery-point-offset-checkpoint`,
			check:  "test -s a/t-0/${z}3.log.*.cut; test -s a/t-0/${z}4.log.*.cut"},
		{name: "oldest deleted", script: "rm a/t-0/${z}0.log", want: "1234"},
		{name: "indexes deleted", script: "rm a/t-0/*index a/t-0/*snapshot", want: "01234"},
		{name: "emptied", script: ": >a/t-0/${z}1.log", want: "0234"},
		{name: "compressed", script: "mv a/t-0/${z}2.log a/t-0/${z}2.log.gz", want: "0134", warning: "2.log.gz"},
		{name: "newest deleted", script: "rm a/t-0/${z}4.*", want: "0123", warning: "offsets 4 to 4 are missing"},
		{name: "newest deleted, no manifest", script: "rm a/t-0/${z}4.* a/gregor-*", want: "offline", warning: "accept the loss"},
		{name: "loss accepted", script: killed + "rm a/t-0/${z}4.* a/recovery-point* a/gregor-manifest", want: "0123"},
		{name: "backup", script: "cp -R a/t-0 a/t-0.bak; mkdir a/lost+found", want: "01234", warning: "t-0.bak"},
		{name: "copied, then trimmed", script: "cp -R a/* b; rm a/t-0/${z}0.*", want: "01234"},
		{name: "split", script: "mkdir b/t-0; cp a/t-0/${z}1.log b/t-0; mv a/t-0/${z}0.log b/t-0", want: "1234",
			warning: "left alone", check: "test -s b/t-0/${z}0.log"},
		{name: "linked directory", script: "mv a x; ln -s x a", want: "01234"},
		{name: "linked partition", script: "mv a/t-0 x; ln -s ../x a/t-0", want: "01234"},
		{name: "linked twice", script: "mv a/t-0 x; ln -s ../x a/t-0; ln -s ../x b/t-0", want: "01234"},
		{name: "linked to a log directory", script: "mv a/t-0 b; ln -s ../b/t-0 a", want: "01234", warning: "remove the link"},
		{name: "linked segment", script: "mkdir b/t-0; mv a/t-0/${z}0.log b/t-0; ln -s ../../b/t-0/${z}0.log a/t-0", want: "01234"},
		{name: "broken partition link", script: "rm -r a/t-0; ln -s ../x a/t-0", want: "offline", warning: "mount that disk"},
		{name: "broken segment link", script: "ln -sf x a/t-0/${z}0.log", want: "offline", warning: "mount that disk"},
		{name: "broken directory link", script: "rm -r b; ln -s x b", want: "01234", warning: "mount that disk"},
		{name: "first disk not mounted", script: "rm -r a", want: "missing", warning: "is its disk mounted"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			o, warnings := stoppedSet(t)
			o.Expected = func() []TopicPartition { return []TopicPartition{{"t", 0}} }
			shell(t, tc.script)
			for start := range 2 {
				if got := servedOffsets(t, o); got != tc.want || !strings.Contains(warnings.String(), tc.warning) {
					t.Fatalf("start %d: got %s, want %s and a warning with %q\n%s", start, got, tc.want, tc.warning, warnings)
				}
			}
			shell(t, tc.check)
		})
	}
}

func TestOldestSegmentComesBack(t *testing.T) {
	o, _ := stoppedSet(t)
	shell(t, "mv a/t-0/${z}0.log .")
	must(t, mustOpenSet(t, o).Close())
	shell(t, "mv ${z}0.log a/t-0")
	if got := servedOffsets(t, o); got != "01234" {
		t.Errorf("got offsets %s", got)
	}
}

func TestUnreadableSegmentIsNamedOnce(t *testing.T) {
	for before, during := range map[string]string{"rm a/gregor-*; echo cut >a/t-0/${z}1.log": "", "": "rm a/t-0/${z}1.log"} {
		o, warnings := stoppedSet(t)
		shell(t, before)
		s := mustOpenSet(t, o)
		shell(t, during)
		for range 2 {
			_, err := s.Partitions()[0].Log().Fetch(log.FetchRequest{
				Offset: 1, MaxBytes: 1, Limit: log.ToLogEnd, MinOne: true,
			})
			if err == nil || strings.Count(warnings.String(), "segment cannot be read") != 1 {
				t.Errorf("%s%s: error %v\n%s", before, during, err, warnings)
			}
		}
		s.Abandon()
	}
}

func TestWrongOwner(t *testing.T) {
	o, warnings := stoppedSet(t)
	faults := faultfs.New(o.FS)
	faults.Add(faultfs.Rule{Kind: faultfs.Open, Path: "t-0", Err: syscall.EACCES})
	o.FS = faults
	if got := servedOffsets(t, o); got != "offline" || !strings.Contains(warnings.String(), "chown") {
		t.Errorf("got %s\n%s", got, warnings)
	}
}

func TestLinkedPartitionIsSurveyedAndDeleted(t *testing.T) {
	o, _ := stoppedSet(t)
	shell(t, "mv a/t-0 x; ln -s ../x a/t-0; touch x/notes")
	if survey, err := Look(o.FS, "a"); err != nil || len(survey.Partitions) != 1 {
		t.Fatalf("survey %+v, error %v", survey, err)
	}
	s := mustOpenSet(t, o)
	must(t, s.Delete(TopicPartition{"t", 0}))
	must(t, s.Close())
	must(t, mustOpenSet(t, o).Close()) // removes what is due
	shell(t, `test "$(ls x)" = notes; test ! -L a/t-0*`)
}

func TestTextFilesSavedOnWindows(t *testing.T) {
	for _, enc := range []encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM,
		unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		o, warnings := stoppedSet(t)
		shell(t, `printf '0\n1\nt 0 2\n' >a/log-start-offset-checkpoint; printf '0\n1\n0 2\n' >a/t-0/leader-epoch-checkpoint`)
		shell(t, "rm -r a/.gregor-*")
		files, err := filepath.Glob("a/*checkpoint")
		must(t, err)
		for _, file := range append(files, "a/"+metaFile, "a/t-0/"+topicIDFile, "a/t-0/leader-epoch-checkpoint") {
			text, err := os.ReadFile(file)
			must(t, err)
			text, err = enc.NewEncoder().Bytes(bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n")))
			must(t, errors.Join(err, os.WriteFile(file, text, 0o644)))
		}
		if got := servedOffsets(t, o); got != "234" || warnings.Len() > 0 {
			t.Errorf("%v: got offsets %s\n%s", enc, got, warnings)
		}
	}
}

func TestHandleCacheFollowsFileLimit(t *testing.T) {
	var limit syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 1024, Max: limit.Max}))
	got := Options{}.withDefaults().FileLimit
	must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
	if got != 1024 {
		t.Errorf("FileLimit is %d under a limit of 1024", got)
	}
}
