package handover

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/meta/kraft"
	"gregor/log/logdir"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// disks are the data directories /a and /b, on which the test leaves the traces of either broker.
type disks struct {
	t     *testing.T
	fs    *faultfs.FS
	base  *crashfs.FS
	epoch int64 // of Kafka's last run, and the size of its metadata log
}

func newDisks(t *testing.T) *disks {
	d := &disks{t: t, base: crashfs.New()}
	d.fs = faultfs.New(d.base)
	d.each(func(dir string) error {
		id := logdir.Identity{BrokerID: 1, ClusterID: "cluster"}
		return errors.Join(d.fs.MkdirAll(dir), logdir.WriteIdentity(d.fs, dir, id, time.Now()))
	})
	d.must(d.fs.SyncAll("/"))
	return d
}

func (d *disks) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *disks) each(do func(dir string) error) { d.must(errors.Join(do("/a"), do("/b"))) }

func (d *disks) read() *Dirs { return Read(d.fs, []string{"/a", "/b"}) }

func (d *disks) write(name, content string) error {
	d.must(errors.Join(d.fs.MkdirAll(filepath.Dir(name)), d.fs.RemoveAll(name)))
	f, err := d.fs.Create(name)
	d.must(err)
	_, err = f.WriteAt([]byte(content), 0)
	return errors.Join(err, f.Close(), d.fs.SyncAll("/"))
}

func (d *disks) appendToKRaft() {
	d.epoch++
	d.must(d.write(filepath.Join(kraft.Path("/a"), "00000000000000000000.log"), strings.Repeat("x", int(d.epoch))))
}

func (d *disks) removeMarkers() {
	d.each(func(dir string) error { return d.fs.RemoveAll(filepath.Join(dir, ShutdownFile)) })
}

func (d *disks) stop(epoch int64) {
	d.each(func(dir string) error { return logdir.WriteMarker(d.fs, dir, epoch) })
}

func (d *disks) do(step string) {
	switch step {
	case "kafka":
		d.appendToKRaft()
		d.stop(d.epoch)
	case "kafka-killed":
		d.appendToKRaft()
		d.removeMarkers()
	case "zookeeper-kafka":
		d.epoch++
		d.stop(d.epoch)
	case "zookeeper-kafka-killed":
		d.removeMarkers()
	case "old-kafka": // before 3.7
		d.each(func(dir string) error { return d.write(filepath.Join(dir, ShutdownFile), "") })
	case "gregor":
		d.do("gregor-killed")
		d.stop(0)
	case "gregor-killed":
		d.must(d.read().MarkServed())
		d.removeMarkers()
	case "import":
		d.must(d.read().MarkImported(Import{}))
	case "export-interrupted":
		d.must(d.read().MarkExporting())
		d.do("kafka") // an export writes what a clean run of Kafka does
	case "export":
		d.do("export-interrupted")
		d.must(d.read().MarkExported())
	case "power-cut":
		d.base = d.base.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll())
		d.fs = faultfs.New(d.base)
	case "forget":
		d.must(d.read().Forget())
	default:
		d.t.Fatalf("unknown step %q", step)
	}
}

func (d *disks) play(history string) *disks {
	for step := range strings.FieldsSeq(history) {
		d.do(step)
	}
	return d
}

func (d *disks) verdict() string {
	dirs, all := d.read(), []string{}
	for name, holds := range map[string]bool{
		"KafkaRan": dirs.KafkaRan(), "KRaftOutdated": dirs.KRaftOutdated(), "Undecided": dirs.Undecided(),
		"NeverHadKRaft": dirs.NeverHadKRaft(),
	} {
		if holds {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestWhoRanLast(t *testing.T) {
	for history, want := range map[string]string{
		"gregor":                                        "",
		"kafka":                                         "Undecided",
		"kafka import":                                  "",
		"kafka import kafka":                            "KafkaRan",
		"kafka import power-cut kafka-killed":           "KafkaRan",
		"kafka-killed import kafka-killed":              "KafkaRan",
		"kafka import gregor":                           "KRaftOutdated",
		"kafka import gregor-killed power-cut":          "KRaftOutdated",
		"kafka import gregor import":                    "KRaftOutdated",
		"kafka import gregor kafka":                     "KafkaRan",
		"kafka import gregor kafka import":              "",
		"kafka import gregor export":                    "",
		"kafka import gregor export kafka":              "KafkaRan",
		"kafka import gregor export gregor":             "KRaftOutdated",
		"kafka import gregor export-interrupted":        "Undecided",
		"zookeeper-kafka import gregor":                 "NeverHadKRaft",
		"zookeeper-kafka import zookeeper-kafka":        "KafkaRan NeverHadKRaft",
		"zookeeper-kafka import zookeeper-kafka-killed": "KafkaRan NeverHadKRaft",
		"zookeeper-kafka import gregor zookeeper-kafka": "KafkaRan NeverHadKRaft",
		"old-kafka import":                              "NeverHadKRaft",
		"old-kafka import old-kafka":                    "KafkaRan NeverHadKRaft",
		"old-kafka import old-kafka forget power-cut":   "",
	} {
		if got := newDisks(t).play(history).verdict(); got != want {
			t.Errorf("after %s: got %q, want %q", history, got, want)
		}
	}
}

func TestOrdinaryStartWritesNothing(t *testing.T) {
	for _, history := range []string{"", "gregor", "kafka import gregor"} {
		d := newDisks(t).play(history)
		d.fs.Record()
		d.must(d.read().MarkServed())
		for _, op := range d.fs.Transcript() {
			if op.Kind.Changes() {
				t.Errorf("after %q: %v", history, op)
			}
		}
	}
}

func TestImportedRetentionLastsUntilTheFirstStart(t *testing.T) {
	d, imported := newDisks(t).play("kafka"), Import{MetadataLogDir: "/a", RetentionMs: 5}
	d.must(d.read().MarkImported(imported))
	if got := d.read().Import(); got != imported {
		t.Errorf("before the start: %+v", got)
	}
	if got := d.play("gregor").read().Import(); got != (Import{MetadataLogDir: "/a"}) {
		t.Errorf("after the start: %+v", got)
	}
}

func TestUnreadableFilesAreNoEvidence(t *testing.T) {
	for _, name := range []string{FileName, ShutdownFile, kraft.Path("/a")} {
		d := newDisks(t).play("kafka import")
		d.fs.Add(faultfs.Rule{Kind: faultfs.OpenRead, Path: name, Err: syscall.EIO})
		d.fs.Add(faultfs.Rule{Kind: faultfs.List, Path: name, Err: syscall.EIO})
		if d.read().KafkaRan() {
			t.Errorf("an unreadable %s counts as a run of Kafka", name)
		}
	}
}

func TestFullDiskLeavesNoWrongState(t *testing.T) {
	d := newDisks(t).play("kafka import")
	d.fs.Add(faultfs.Rule{Kind: faultfs.Write, Path: "/b/" + FileName, Short: 5, Err: syscall.ENOSPC})
	if err := d.read().MarkServed(); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "in /b") {
		t.Errorf("got the error %v", err)
	}
	d.removeMarkers() // the broker starts in spite of it
	if got := d.verdict(); got != "KRaftOutdated" {
		t.Errorf("got %q", got)
	}
}

func TestBareMountPointGetsNoFile(t *testing.T) {
	d := newDisks(t).play("kafka")
	d.must(errors.Join(d.fs.RemoveAll("/b"), d.fs.MkdirAll("/b")))
	d.do("import")
	if entries, err := d.fs.List("/b"); err != nil || len(entries) > 0 {
		t.Errorf("/b has %v, error %v", entries, err)
	}
	if _, err := vfs.ReadFile(d.fs, "/a/"+FileName, maxFileSize); err != nil {
		t.Error(err)
	}
}

func TestChecksumFormat(t *testing.T) {
	for text, want := range map[string]bool{
		`{"retentionMs":5}`:                       true,
		`{"retentionMs":5,"checksum":2569179996}`: true,
		`{"retentionMs":4,"checksum":2569179996}`: false,
	} {
		if _, valid := decodeState([]byte(text)); valid != want {
			t.Errorf("%s is valid: %t", text, valid)
		}
	}
}
