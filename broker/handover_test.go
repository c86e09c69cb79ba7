package broker_test

import (
	"io"
	"os"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
	"gregor/log/vfs"
)

const (
	handoverInData = "data/gregor-handover.json"
	handoverInM    = "m/gregor-handover.json"
	shutdownInData = "data/.kafka_cleanshutdown"
)

// importedKRaft imports a Kafka that has log.dirs=data and metadata.log.dir=m in a new working directory.
func importedKRaft(t *testing.T, settings ...config.Layer) broker.Export {
	t.Helper()
	dir, _ := unpack(t, "kafka-4.4.0/kraft.zip")
	t.Chdir(t.TempDir())
	brokertest.Must(t, os.Rename(dir, "data"), os.Mkdir("m", 0o755), os.Link("data/meta.properties", "m/meta.properties"),
		os.Rename(kraft.Path("data"), kraft.Path("m")))
	dirs := []string{"data", "m"}
	brokertest.Must(t, errorOf(broker.ImportKafka(t.Context(), broker.Import{Dirs: dirs, Settings: settings})))
	return broker.Export{Dirs: dirs}
}

func errorOf[T any](_ T, err error) error { return err }

func wantErrorText(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// simulateKafkaRun elects leaders, sets retention.ms=12345678901234 on t0, and stops cleanly.
func simulateKafkaRun(t *testing.T) {
	t.Helper()
	w := &kraft.Wanted{Node: 1, Configs: map[string]map[string]string{"t0": {"retention.ms": "12345678901234"}}}
	for _, topic := range readKRaft(t, "m").Topics {
		for n, p := range topic.Partitions {
			p.LeaderEpoch += 2
			topic.Partitions[n] = p
		}
		w.Topics = append(w.Topics, topic)
	}
	brokertest.Must(t, errorOf(kraft.Write(vfs.OS(), kraft.Path("m"), w)),
		os.WriteFile(shutdownInData, []byte(`{"version":0,"brokerEpoch":900}`), 0o644))
}

func wantOutdated(t *testing.T, dirs ...string) {
	t.Helper()
	const text = "Kafka has run"
	brokertest.WantStartError(t, strings.Join(dirs, ","), text)
	wantErrorText(t, errorOf(broker.ImportKafka(t.Context(), broker.Import{Dirs: dirs})), text)
	wantErrorText(t, errorOf(broker.ExportKRaft(t.Context(), broker.Export{Dirs: dirs})), text)
	wantErrorText(t, errorOf(broker.ExportZooKeeper(t.Context(), broker.Export{Dirs: dirs}, io.Discard)), text)
}

func TestHandoverAfterKafkaRan(t *testing.T) {
	for _, name := range []string{"imported", "served", "served killed", "served exported", "served exported old-build"} {
		t.Run(name, func(t *testing.T) {
			e := importedKRaft(t)
			if strings.Contains(name, "served") {
				brokertest.Start(t, "data").Stop()
			}
			if strings.Contains(name, "exported") {
				brokertest.Must(t, errorOf(broker.ExportKRaft(t.Context(), e)))
			}
			simulateKafkaRun(t)
			switch {
			case strings.Contains(name, "killed"):
				brokertest.Must(t, os.Remove(shutdownInData))
			case strings.Contains(name, "old-build"):
				brokertest.Must(t, os.RemoveAll(handoverInData), os.RemoveAll(handoverInM))
			default:
				wantOutdated(t, "data")
			}
			wantOutdated(t, e.Dirs...)
			brokertest.Must(t, os.Remove("data/"+meta.FileName), os.Remove("m/"+"gregor-meta.location"),
				errorOf(broker.ImportKafka(t.Context(), broker.Import{Dirs: e.Dirs})))
			if own := brokertest.Start(t, "data,m").Topic("t0").Overrides(); own["retention.ms"] != "12345678901234" {
				t.Errorf("t0 has %v, want the retention set in Kafka", own)
			}
		})
	}
}

func TestHandoverWithZooKeeper(t *testing.T) {
	dir, _ := unpack(t, "kafka-2.8.2/2.8.zip")
	t.Chdir(t.TempDir())
	e := broker.Export{Dirs: []string{"data"}}
	brokertest.Must(t, os.Rename(dir, "data"), errorOf(broker.ImportKafka(t.Context(), broker.Import{Dirs: e.Dirs})),
		os.WriteFile(shutdownInData, nil, 0o644))
	wantOutdated(t, "data")
	brokertest.Must(t, os.Remove(handoverInData), os.Remove(shutdownInData)) // keeps gregor's metadata
	brokertest.Start(t, "data").Stop()
	brokertest.Must(t, errorOf(broker.ExportZooKeeper(t.Context(), e, io.Discard)))
	brokertest.Start(t, "data").Stop()
	brokertest.Must(t, os.WriteFile(shutdownInData, nil, 0o644)) // gregor stopped on a full disk
	brokertest.Start(t, "data").Stop()
	brokertest.Must(t, errorOf(broker.ExportZooKeeper(t.Context(), e, io.Discard)), os.Remove(shutdownInData)) // Kafka was killed
	wantOutdated(t, "data")
}

// interruptedFS fails every directory sync after the first few.
type interruptedFS struct {
	vfs.FS
	syncs int
}

func (f *interruptedFS) SyncDir(dir string) error {
	if f.syncs--; f.syncs < 0 {
		return io.ErrClosedPipe
	}
	return f.FS.SyncDir(dir)
}

func TestHandoverInterruptedExport(t *testing.T) {
	for _, imported := range []bool{false, true} {
		for syncs, done := 0, false; !done; syncs++ {
			t.Run("", func(t *testing.T) {
				done = true
				if imported {
					importedKRaft(t)
				} else {
					t.Chdir(t.TempDir())
				}
				brokertest.Start(t, "data", "metadata.log.dir", "m").Stop()
				dirs := []string{"data", "m"}
				_, err := broker.ExportKRaft(t.Context(), broker.Export{Dirs: dirs, FS: &interruptedFS{vfs.OS(), syncs}})
				brokertest.Start(t, "data", "metadata.log.dir", "m").Stop()
				brokertest.Must(t, errorOf(broker.ExportKRaft(t.Context(), broker.Export{Dirs: dirs})))
				done = err == nil
			})
		}
	}
}

func TestHandoverLostMetadata(t *testing.T) {
	for name, lost := range map[string][]string{"killed": {shutdownInData}, "old build": {handoverInData, handoverInM}} {
		t.Run(name, func(t *testing.T) {
			e := importedKRaft(t)
			b := brokertest.Start(t, "data")
			b.Dial().CreateTopic("new", 1)
			b.Stop()
			for _, file := range append(lost, "data/"+meta.FileName, "m/"+"gregor-meta.location") {
				brokertest.Must(t, os.RemoveAll(file))
			}
			plan, err := broker.ImportKafka(t.Context(), broker.Import{Dirs: e.Dirs, DryRun: true})
			brokertest.Must(t, err)
			var text strings.Builder
			brokertest.Must(t, plan.Print(&text))
			if s := text.String(); strings.Contains(s, "ZooKeeper") || strings.Contains(s, "was deleted") {
				t.Fatal(s)
			}
			b = brokertest.Start(t, "data", "metadata.log.dir", "m", "log.cleanup.policy", "compact")
			for _, topic := range []string{"t0", "new"} {
				c := b.Topic(topic).Config()
				if c.RetentionMs != -1 || c.RetentionBytes != -1 || c.CleanupPolicy.Compact {
					t.Errorf("%s can lose records: %+v", topic, c)
				}
			}
		})
	}
}

func TestHandoverMetadataLogDir(t *testing.T) {
	importedKRaft(t)
	b := brokertest.Start(t, "data,m")
	b.Dial().CreateTopic("new", 1)
	b.Stop()
	if err := os.Rename("data/new-0", "m/new-0"); err != nil {
		t.Errorf("the partition was not created in Kafka's log.dirs: %v", err)
	}
	b = brokertest.New(t, broker.Config{}, "data", "metadata.log.dir", "m")
	wantErrorText(t, b.Start(t.Context()), "new-0 is in metadata.log.dir")
}

func TestHandoverExportNeedsAllDirs(t *testing.T) {
	e := importedKRaft(t)
	b := brokertest.Start(t, "data,d2")
	b.Dial().CreateTopic("new", 1)
	b.Stop()
	before := fingerprint(t, "data")
	wantErrorText(t, errorOf(broker.ExportKRaft(t.Context(), e)), "new-0")
	wantErrorText(t, errorOf(broker.ExportZooKeeper(t.Context(), e, io.Discard)), "new-0")
	e.Dirs = []string{"data", "d2"}
	wantErrorText(t, errorOf(broker.ExportKRaft(t.Context(), e)), "metadata.log.dir")
	sameFiles(t, "data", before)
	brokertest.Must(t, os.Remove(handoverInData), os.RemoveAll("d2/gregor-handover.json"))
	wantErrorText(t, errorOf(broker.ExportKRaft(t.Context(), e)), "metadata.log.dir")
	brokertest.Must(t, errorOf(broker.ExportZooKeeper(t.Context(), e, io.Discard)), errorOf(broker.ExportKRaft(t.Context(), e)))
	e.Dirs = append(e.Dirs, "m")
	wantErrorText(t, errorOf(broker.ExportKRaft(t.Context(), e)), "move the other")
}

func TestHandoverNeedsRetention(t *testing.T) {
	importedKRaft(t, config.Layer{Source: config.SourceStatic, Values: map[string]string{"log.retention.hours": "-1"}})
	brokertest.WantStartError(t, "data", "log.retention.ms=-1")
	brokertest.WantStartError(t, "data", "--config")
	brokertest.Must(t, os.Remove(handoverInData), os.Remove(handoverInM))
	brokertest.WantStartError(t, "data", "log.retention.ms=-1")
	for _, hours := range []string{"-1", "720"} {
		brokertest.Start(t, "data", "log.retention.hours", hours).Stop()
		brokertest.WantStartError(t, "data", "log.retention.hours=168")
	}
	brokertest.Start(t, "data", "log.retention.hours", "168").Stop()
	brokertest.Start(t, "data")
}

func TestHandoverDamaged(t *testing.T) {
	importedKRaft(t)
	brokertest.Start(t, "data,m").Stop()
	damage := func(name string) {
		content, err := os.ReadFile(name)
		brokertest.Must(t, err, os.WriteFile(name, []byte(strings.Replace(string(content), ".log:", ".loe:", 1)), 0o644))
	}
	damage(handoverInM)
	brokertest.Start(t, "data,m").Stop() // the other directory knows
	damage(handoverInData)
	brokertest.WantStartError(t, "data", "not known whether Kafka has run")
	brokertest.Must(t, os.Remove(handoverInData))
	if brokertest.Start(t, "data").Topic("t0") == nil {
		t.Error("the topic is gone")
	}
}
