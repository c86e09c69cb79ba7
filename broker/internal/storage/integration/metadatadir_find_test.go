package integration_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// twoUsedDirs leaves a topic with a setting in the relative log directories a and b.
func twoUsedDirs(t testing.TB, settings ...string) {
	t.Chdir(t.TempDir())
	b := brokertest.Start(t, "a,b", append(settings, "broker.id", "7")...)
	b.Dial().CreateTopic("t", 2, "retention.ms", "123456789")
	b.Stop()
}

// wantSettingKept starts a broker on the data of twoUsedDirs and returns its log.
func wantSettingKept(t testing.TB, dirs, home string, settings ...string) string {
	t.Helper()
	var lines kafkatest.LogBuffer
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(&lines, nil))}, dirs, settings...)
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer b.Stop()
	if got := b.Topic("t").Overrides()["retention.ms"]; got != "123456789" || filepath.Base(b.DataDir()) != home {
		t.Errorf("log.dirs=%s: retention.ms is %q, the metadata is in %s", dirs, got, b.DataDir())
	}
	if brokertest.Part[*logdir.Set](b).Offline() != nil || !brokertest.Part[*logdir.Set](b).WasClean() {
		t.Errorf("log.dirs=%s: offline: %v, clean: %v", dirs, brokertest.Part[*logdir.Set](b).Offline(), brokertest.Part[*logdir.Set](b).WasClean())
	}
	return lines.String()
}

func TestMetadataDirInAnyOrder(t *testing.T) {
	twoUsedDirs(t)
	for _, dirs := range []string{"b,a", "new,a,b"} {
		settings := map[string]string{"log.dirs": dirs, "authorizer.class.name": "only.a.Broker.refuses.This"}
		tools := broker.MetadataTools{Layers: []config.Layer{{Values: settings}}}
		err := tools.View(t.Context(), func(tree meta.Tree) error {
			_, _, err := tree.Get(t.Context(), meta.TopicPath("t"))
			return err
		})
		if err != nil {
			t.Errorf("meta get in %s: %v", dirs, err)
		}
		if _, err := broker.ImportKafka(t.Context(), broker.Import{Dirs: strings.Split(dirs, ",")}); !errors.Is(err, broker.ErrImported) {
			t.Errorf("import from %s: %v", dirs, err)
		}
		wantSettingKept(t, dirs, "a")
	}
	if _, err := broker.ExportZooKeeper(t.Context(), broker.Export{Dirs: []string{"b", "a"}}, new(strings.Builder)); err != nil {
		t.Errorf("export: %v", err)
	}
	brokertest.Must(t, os.Rename("a/"+meta.FileName, "b/"+meta.FileName))
	wantSettingKept(t, "a,b", "b")
	home, err := filepath.Abs("b")
	if err != nil {
		t.Fatal(err)
	}
	brokertest.WantStartError(t, "a", home)
}

func TestMetadataDirMissing(t *testing.T) {
	twoUsedDirs(t)
	brokertest.WantStartError(t, "b", "it was last in")
	brokertest.Must(t, os.Rename("a", "disk"), os.Mkdir("a", 0o755))
	brokertest.WantStartError(t, "b,a", "it was last in")
	brokertest.Must(t, os.Remove("b/"+"gregor-meta.location")) // as earlier versions left it
	brokertest.WantStartError(t, "a,b", "mount its disk")
	brokertest.Must(t, os.Remove("a"), os.Rename("disk", "a"))

	brokertest.Must(t, os.Rename("a/"+meta.FileName, "away"), os.Symlink("../linked", "a/"+meta.FileName))
	brokertest.WantStartError(t, "a,b", "symbolic link")
	brokertest.Must(t, os.Rename("away", "linked"))
	wantSettingKept(t, "a,b", "a")

	brokertest.Must(t, os.Remove("a/"+meta.FileName), os.Remove("b/"+"gregor-meta.location"))
	if brokertest.Start(t, "a,b").Topic("t") == nil {
		t.Error("the topic is gone after the metadata was given up")
	}
}

func TestMetadataDirTwice(t *testing.T) {
	twoUsedDirs(t)
	brokertest.Must(t, os.Symlink("a", "link"))
	brokertest.WantStartError(t, "a,b,link", "the same directory")
	second, err := meta.OpenLocal("b/" + meta.FileName)
	brokertest.Must(t, err)
	brokertest.Must(t, second.Close(), os.Chtimes("b/"+meta.FileName, time.Time{}, time.Now().Add(-time.Hour)))
	brokertest.WantStartError(t, "b,a", "is in both")
	if log := wantSettingKept(t, "a,b", "a"); !strings.Contains(log, "several log directories have metadata") {
		t.Errorf("no warning in %s", log)
	}
}

func TestMetadataDirSetting(t *testing.T) {
	for _, home := range []string{"b", "m"} {
		twoUsedDirs(t, "metadata.log.dir", home)
		wantSettingKept(t, "a,b", home, "metadata.log.dir", home)
		brokertest.WantStartError(t, "a", "it was last in")
	}
	c := brokertest.Start(t, "a,b", "metadata.log.dir", "m").Dial()
	c.CreateTopic("u", 1)
	if got := c.LogDirs(4, kafkatest.DescribeLogDirsRequest("u", 0)); got != "a 0 u-0:0:0:false; b 0" {
		t.Errorf("metadata.log.dir must not be a log directory: %s", got)
	}
}

func TestMetadataDirSettingAddedLater(t *testing.T) {
	twoUsedDirs(t)
	wantSettingKept(t, "a,b", "a", "metadata.log.dir", "m")
	brokertest.Must(t, os.Mkdir("m", 0o755), os.Rename("a/"+meta.FileName, "m/"+meta.FileName))
	wantSettingKept(t, "a,b", "m", "metadata.log.dir", "m")
}

func TestMetadataDirWithZeroFilledFile(t *testing.T) {
	for _, size := range []int{0, 4 * os.Getpagesize(), 1 << 20} {
		dir := t.TempDir()
		file := filepath.Join(dir, meta.FileName)
		brokertest.Must(t, os.WriteFile(file, make([]byte, size), 0o600))
		b := brokertest.Start(t, dir)
		b.Dial().CreateTopic("t", 1)
		b.Stop()
		brokertest.Must(t, os.WriteFile(file, make([]byte, 1<<20), 0o600))
		brokertest.WantStartError(t, dir, "put a good copy")
	}
}
