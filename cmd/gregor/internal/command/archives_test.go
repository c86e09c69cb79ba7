package command_test

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/archives"
	"gregor/cmd/gregor/internal/command/consume"
	changes "gregor/internal/admin"
	"gregor/internal/testkit/waittest"
)

type fixture struct {
	*embedtest.Broker
	t                *testing.T
	dir              string
	offline, restore clitest.Command
}

func start(t *testing.T, settings ...string) *fixture {
	f := &fixture{t: t, dir: t.TempDir(), offline: clitest.Command{T: t, Build: archives.Command}}
	f.Broker = embedtest.StartBroker(t, append(settings, "gregor.archive.dir="+f.dir)...)
	f.restore = f.Command(archives.Command)
	return f
}

func (f *fixture) create(partitions int32) {
	settings := map[string]*string{"gregor.archive": new("true"), "retention.ms": new("-1")}
	_, err := f.Admin.CreateTopic(f.t.Context(), partitions, 1, settings, "orders")
	clitest.Check(f.t, err)
}

// expire moves all records to the archive.
func (f *fixture) expire() {
	set := func(retention string) {
		change := []kadm.AlterConfig{{Name: "retention.ms", Value: &retention}}
		_, err := f.Admin.AlterTopicConfigs(f.t.Context(), change, "orders")
		clitest.Check(f.t, err)
	}
	ends, err := f.Admin.ListEndOffsets(f.t.Context(), "orders")
	clitest.Check(f.t, err)
	waittest.For(f.t, func() bool {
		set("0")
		starts, err := f.Admin.ListStartOffsets(f.t.Context(), "orders")
		clitest.Check(f.t, err)
		return fmt.Sprint(starts.KOffsets()) == fmt.Sprint(ends.KOffsets())
	})
	set("-1")
}

func (f *fixture) consume(topic, partition string) string {
	out := f.Command(consume.Command).Output(topic, "-p", partition, "--to", "end", "--format", "json")
	return strings.ReplaceAll(out, `"topic":"`+topic, `"topic":"orders`)
}

func record(partition int32, value string) *kgo.Record {
	return &kgo.Record{
		Topic: "orders", Partition: partition, Key: []byte("k\xff"), Value: []byte(value),
		Timestamp: time.UnixMilli(1e12),
		Headers:   []kgo.RecordHeader{{Key: "h", Value: []byte(value)}, {Key: "null"}},
	}
}

func TestArchivesCatAndRestoreGiveWhatConsumeGave(t *testing.T) {
	f, ctx := start(t, "gregor.archive.compression=zstd"), t.Context()
	f.create(3)
	f.Produce(record(1, "deleted"), record(1, "first"), record(0, "other"), &kgo.Record{Topic: "orders", Partition: 1})
	_, err := f.Admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: "orders", Partition: 1, At: 1}}.Offsets())
	clitest.Check(t, err)
	producer := f.Client(kgo.TransactionalID("id"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, value := range []string{"aborted", "committed"} {
		clitest.Check(t, producer.BeginTransaction())
		clitest.Check(t, producer.ProduceSync(ctx, record(1, value)).FirstErr())
		clitest.Check(t, producer.EndTransaction(ctx, value == "committed"))
	}
	for !strings.Contains(f.consume("orders", "1"), `"value":"committed"`) { // until the marker is written
	}
	want := f.consume("orders", "0") + f.consume("orders", "1")
	f.expire()

	f.offline.Prints(" 1 1-6 1 ", "list", f.dir, "--verify")
	f.offline.Prints(`"gaps":[]`, "list", f.dir, "--format", "json")
	f.offline.Prints("00000000000000000001.log.zst", "list", f.dir, "--segments")
	f.offline.Prints("control=abort", "cat", "orders", f.dir, "--batches")
	if got := f.offline.Output("cat", "orders", f.dir, f.dir, "--format", "json"); got != want {
		t.Errorf("cat printed\n%swant\n%s", got, want)
	}
	got := f.offline.Output("cat", "orders", f.dir, "-p1", "-o3", "--to=5", "--read-uncommitted")
	if got != "aborted\n" {
		t.Errorf("cat printed %q", got)
	}
	f.restore.Fails("never writes to an existing topic", "restore", "orders", f.dir)
	f.restore.Prints("old 1 1-5 3", "restore", "orders", f.dir, "--as", "old")
	if got := f.consume("old", "0") + f.consume("old", "1") + f.consume("old", "2"); got != want {
		t.Errorf("the restored topic has\n%swant\n%s", got, want)
	}
	f.Produce(&kgo.Record{Topic: "old", Partition: 1}) // it is an ordinary topic now
}

func TestArchivesGapsDamageAndRecreatedTopics(t *testing.T) {
	f := start(t)
	f.create(1)
	for _, value := range []string{"a", "b", "c"} {
		f.Produce(record(0, value))
		f.expire()
	}
	files, err := filepath.Glob(filepath.Join(f.dir, "orders/*/broker-*/orders-0/*.log"))
	clitest.Check(t, err)
	clitest.Check(t, os.Truncate(files[1], 30))
	f.offline.Fails(files[1]+" is damaged", "list", f.dir)
	out, warnings, err := f.offline.Run("cat", "orders", f.dir)
	if out != "a\nc\n" || !strings.Contains(warnings, "offsets 1-1 of orders-0") ||
		!strings.Contains(fmt.Sprint(err), files[1]) {
		t.Errorf("cat printed %q and %q, error %v", out, warnings, err)
	}
	f.restore.Fails("nothing was created", "restore", "orders", f.dir, "--as", "old")
	f.restore.Prints("old 0 0-2 2", "restore", "orders", f.dir, "--as", "old", "--allow-gaps")
	f.restore.Fails("no intact segment", "restore", "orders", f.dir, "--as", "none", "--from", "3")
	f.offline.Fails("no segments of topic", "cat", "order", f.dir)
	f.offline.Fails("no such file", "list", filepath.Join(f.dir, "missing"))

	_, err = f.Admin.DeleteTopic(t.Context(), "orders")
	clitest.Check(t, err)
	f.create(1)
	f.Produce(record(0, "new"))
	f.expire()
	f.offline.Fails("choose one with --topic-id", "cat", "orders", f.dir)
	id := filepath.Base(filepath.Join(files[0], "../../.."))
	f.offline.Prints("c\n", "cat", "orders", f.dir, "--topic-id="+id, "--from", "2")
}

// giveTopicID rewrites the manifests of an archive, so that it passes for that of another broker of one cluster.
func (f *fixture) giveTopicID(id string) {
	const field = `"manifest_crc32c":`
	files, err := filepath.Glob(filepath.Join(f.dir, "orders/*/*/*/*.json"))
	clitest.Check(f.t, err)
	for _, file := range files {
		b, err := os.ReadFile(file)
		clitest.Check(f.t, err)
		text, _, _ := strings.Cut(string(b), field)
		text = strings.ReplaceAll(text, filepath.Base(filepath.Join(file, "../../..")), id)
		sum := crc32.Checksum([]byte(text), crc32.MakeTable(crc32.Castagnoli))
		clitest.Check(f.t, os.WriteFile(file, fmt.Appendf(nil, "%s%s%d}", text, field, sum), 0o600))
	}
}

func TestArchivesTwoHistoriesAreNotMixedSilently(t *testing.T) {
	archive := func(records ...*kgo.Record) *fixture {
		f := start(t)
		f.create(1)
		f.Produce(records...)
		f.expire()
		f.giveTopicID("id")
		return f
	}
	old := archive(record(0, "a"), record(0, "lost"))
	f := archive(record(0, "a"), record(0, "b"), record(0, "c"))
	const want = "different records from offset 1 on"
	for _, args := range [][]string{{"cat", "orders"}, {"list", "--verify"}} {
		if _, warnings, err := f.offline.Run(append(args, old.dir, f.dir)...); err != nil || !strings.Contains(warnings, want) {
			t.Errorf("%s warned %q, error %v", args[0], warnings, err)
		}
	}
	f.restore.Fails(want, "restore", "orders", old.dir, f.dir, "--as", "mixed")
	f.restore.Prints("mixed 0 0-2 3", "restore", "orders", old.dir, f.dir, "--as", "mixed", "--allow-gaps")
	f.restore.Prints("shared 0 0-0 1", "restore", "orders", old.dir, f.dir, "--as", "shared", "--to", "1")
	f.restore.Prints("new 0 0-2 3", "restore", "orders", f.dir, "--as", "new")
}

func TestArchivesFailedRestoreSaysWhatIsLeft(t *testing.T) {
	f := start(t)
	f.create(2)
	f.Produce(record(0, "small"), record(1, strings.Repeat("large ", 20000)))
	f.expire()
	small := embedtest.StartBroker(t, "log.segment.bytes=1000")
	const want = `topic "orders" is incomplete, and keeps gregor.restoring=true: 1 of 2 partitions restored`
	small.Command(archives.Command).Fails(want, "restore", "orders", f.dir)
}

// The offsets before an archive may be many more than a batch or a segment can span.
func TestArchivesRestoreAtHighOffset(t *testing.T) {
	f := start(t)
	r := changes.Restore{Cluster: admin.Transport{Client: f.Client()}, Topic: "orders", Timeout: time.Minute}
	clitest.Check(t, r.Create(t.Context(), 1, 1))
	clitest.Check(t, r.Copier(0).Begin(t.Context(), 5e9))
	clitest.Check(t, r.Finish(t.Context()))
	f.Produce(record(0, "first"))
	if got := f.consume("orders", "0"); !strings.Contains(got, `"offset":5000000000,`) {
		t.Errorf("the topic has %s", got)
	}
}
