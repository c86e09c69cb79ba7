package broker_test

import (
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func TestOnlyTemporaryDataIsUnsyncedAndDeleted(t *testing.T) {
	for temporary, settings := range map[bool]map[string]string{
		true:  {"gregor.data.temporary": "true"},
		false: {"gregor.dev.mode": "true", "log.dirs": t.TempDir()},
	} {
		settings["listeners"] = "PLAINTEXT://127.0.0.1:0"
		fsys := faultfs.New(vfs.OS())
		fsys.Record()
		b, err := broker.New(broker.Config{FS: fsys, Settings: settings})
		brokertest.Must(t, err)
		brokertest.Must(t, b.Start(t.Context()))
		client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.AllowAutoTopicCreation())
		brokertest.Must(t, err)
		brokertest.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
		client.Close()
		if r, err := b.Reload(t.Context(), config.Layer{Values: settings}); err != nil || len(r.Restart) > 0 {
			t.Errorf("a reload of the same settings gives %+v, %v", r, err)
		}
		brokertest.Must(t, b.Shutdown(t.Context()))

		syncs := 0
		for _, op := range fsys.Transcript() {
			if op.Kind == faultfs.Sync || op.Kind == faultfs.SyncDir || op.Kind == faultfs.SyncAll {
				syncs++
			}
		}
		if _, err := os.Stat(b.DataDir()); os.IsNotExist(err) != temporary || (syncs == 0) != temporary {
			t.Errorf("%v: %d syncs, and a stat after the stop gives %v", settings, syncs, err)
		}
	}
}

func TestTemporaryDataIsRefusedWhereDataMustLast(t *testing.T) {
	for key, value := range map[string]string{
		"log.dirs": "data", "log.dir": "./gregor-data", "metadata.log.dir": "data",
		"gregor.cluster": "127.0.0.1:9092", "zookeeper.connect": "127.0.0.1:2181",
	} {
		_, err := broker.New(broker.Config{Settings: map[string]string{"gregor.data.temporary": "true", key: value}})
		if err == nil || !strings.Contains(err.Error(), "gregor.data.temporary") || !strings.Contains(err.Error(), key) {
			t.Errorf("with %s: %v", key, err)
		}
	}
}

func TestTemporaryDataIsRefusedBelowAPathWithAComma(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir()+"/a,b")
	_, err := broker.New(broker.Config{Settings: map[string]string{"gregor.data.temporary": "true"}})
	if err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("got %v, want advice on TMPDIR", err)
	}
}
