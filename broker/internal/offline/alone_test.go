package offline_test

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const belongsToCluster = "belongs to a node of a cluster"

// stoppedNode returns the log directory of a node whose metadata is elsewhere. Its topic t has the record of wantKept.
func stoppedNode(t testing.TB, onZooKeeper bool) string {
	c := brokertest.NewCluster(t, 3)
	if onZooKeeper {
		c.OnZooKeeper()
	} else {
		c.Settings[0] = []string{"metadata.log.dir", t.TempDir()}
	}
	c.StartAll()
	c.CreateTopic("t", []int32{0, 1, 2})
	produceKept(t, c.WaitForISR("t", 0, 0, 1, 2))
	c.StopAll()
	return c.Dirs[0]
}

func contentsOf(t testing.TB, dir string) map[string]string {
	contents := map[string]string{}
	brokertest.Must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		data, _ := os.ReadFile(path) // a directory has none
		contents[path] = string(data)
		return err
	}))
	return contents
}

func TestNodeRunsAloneOnlyOnPurpose(t *testing.T) {
	for name, onZooKeeper := range map[string]bool{"ZooKeeper": true, "metadata.log.dir": false} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			dir := stoppedNode(t, onZooKeeper)
			before := contentsOf(t, dir)

			brokertest.WantStartError(t, dir, belongsToCluster)
			brokertest.WantStartError(t, dir, "--config")
			_, errImport := broker.ImportKafka(t.Context(), broker.Import{Dirs: []string{dir}})
			tools := broker.MetadataTools{Layers: []config.Layer{{Values: map[string]string{"log.dirs": dir}}}}
			for _, err := range []error{errImport, tools.SetUser(t.Context(), "admin", "secret")} {
				if err == nil || !strings.Contains(err.Error(), belongsToCluster) {
					t.Errorf("got %v, want an error with %q", err, belongsToCluster)
				}
			}
			if !maps.Equal(before, contentsOf(t, dir)) {
				t.Error("a refused command has changed the directory")
			}

			brokertest.WantStartError(t, dir, "gregor repair --data-dir")
			brokertest.Repair(t, dir, "unusable_metadata", "rebuild")
			wantKept(t, brokertest.Start(t, dir))
		})
	}
}

func sealOf(dir string) string {
	return filepath.Join(dir, ".gregor-0."+strings.Repeat("0", 32)+"-delete")
}

func TestCopyOfANodeWithoutHiddenFilesIsRefused(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := stoppedNode(t, true)
		hidden, _ := filepath.Glob(filepath.Join(dir, ".*")) // the pattern is valid
		for _, path := range hidden {
			brokertest.Must(t, os.RemoveAll(path))
		}
		brokertest.WantStartError(t, dir, belongsToCluster)
		brokertest.Must(t, os.WriteFile(filepath.Join(dir, ".lock"), nil, 0o644)) // as gregor repair leaves it
		brokertest.WantStartError(t, dir, belongsToCluster)
	})
}

func TestDirectoryThatKafkaHasTakenBackIsAdopted(t *testing.T) {
	for name, stopKafka := range map[string]func(dir string) error{
		"Kafka 3.9": func(dir string) error { return logdir.WriteMarker(vfs.OS(), dir, 42) },
		"Kafka 2.8": func(dir string) error { return os.RemoveAll(sealOf(dir)) },
		"Kafka that ran for seconds": func(dir string) error {
			return errors.Join(logdir.WriteMarker(vfs.OS(), dir, -1),
				os.WriteFile(filepath.Join(sealOf(dir), "00000000000000000000.log"), nil, 0o644))
		},
		"Kafka that was killed": func(dir string) error {
			manifest, err := os.Stat(filepath.Join(dir, "gregor-manifest"))
			if err != nil {
				return err
			}
			later := manifest.ModTime().Add(time.Minute)
			return errors.Join(os.RemoveAll(sealOf(dir)), os.Remove(filepath.Join(dir, ".kafka_cleanshutdown")),
				os.Chtimes(filepath.Join(dir, "replication-offset-checkpoint"), later, later))
		},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			dir := stoppedNode(t, true)
			// On a full disk, gregor leaves an empty marker too.
			brokertest.Must(t, os.WriteFile(filepath.Join(dir, ".kafka_cleanshutdown"), nil, 0o644))
			brokertest.WantStartError(t, dir, belongsToCluster)

			brokertest.Must(t, stopKafka(dir))
			wantKept(t, brokertest.Start(t, dir))
		})
	}
}

// Earlier releases have left the mark on a node that they made a single broker.
func TestSingleBrokerDropsTheMarkOfItsFormerCluster(t *testing.T) {
	b := startWithRecord(t)
	b.Stop()
	mark := filepath.Join("b", cluster.RunFile)
	brokertest.Must(t, os.WriteFile(mark, []byte(`{"run":3}`), 0o644))
	wantKept(t, brokertest.Start(t, "a,b"))
	if _, err := os.Stat(mark); err == nil {
		t.Errorf("%s is still there", mark)
	}
}
