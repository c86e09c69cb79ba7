package offline_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/security/sasl/replay"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
	"gregor/internal/protocol"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// wantItems checks what gregor repair lists for a stopped node, as kinds with their choices.
func wantItems(t testing.TB, dirs, want string) {
	t.Helper()
	node, err := brokertest.OpenForRepair(dirs)
	brokertest.Must(t, err)
	defer node.Close()
	list := node.List(t.Context(), protocol.RepairFilter{})
	var got []string
	for _, item := range list.Items {
		got = append(got, item.Kind)
		for _, c := range item.Choices {
			if c.Name != "" {
				got = append(got, c.Name)
			}
		}
	}
	if strings.Join(got, " ") != want || list.Failures != nil {
		t.Fatalf("got %+v, want %q", list, want)
	}
}

func TestRepairLeavesASoundBrokerAlone(t *testing.T) {
	b := startWithRecord(t)
	if _, err := brokertest.OpenForRepair("a,b"); err == nil {
		t.Fatal("the directories of a running broker were opened")
	}
	b.Kill()
	wantItems(t, "a,b", "")
	wantItems(t, "b", "unusable_metadata")
	wantKept(t, brokertest.Start(t, "a,b"))
}

func TestRepairOfLostMetadata(t *testing.T) {
	startWithRecord(t).Stop()
	brokertest.Must(t, os.Remove("a/"+meta.FileName))
	brokertest.WantStartError(t, "a,b", "run gregor repair --data-dir 'a,b'")
	brokertest.Repair(t, "a,b", "unusable_metadata", "rebuild")
	wantItems(t, "a,b", "set_aside")
	wantKept(t, brokertest.Start(t, "a,b"))
}

func TestRepairOfTwoMetadataFiles(t *testing.T) {
	startWithRecord(t).Stop()
	brokertest.Start(t, "other").Stop()
	brokertest.Must(t, os.Rename("other/"+meta.FileName, "b/"+meta.FileName))
	brokertest.WantStartError(t, "a,b", "Choose one with gregor repair")
	brokertest.Repair(t, "a,b", "unusable_metadata", "use-1")
	wantItems(t, "a,b", "set_aside")
	wantKept(t, brokertest.Start(t, "a,b"))
}

func TestRepairWhenKafkaMayHaveRun(t *testing.T) {
	for _, choice := range []string{"use-gregor", "use-kafka"} {
		t.Run(choice, func(t *testing.T) {
			startWithRecord(t).Stop()
			brokertest.Must(t, os.WriteFile("a/gregor-handover.json", []byte("{"), 0o644))
			brokertest.WantStartError(t, "a,b", "settings to keep with gregor repair")
			brokertest.Repair(t, "a,b", "unusable_metadata", choice)
			if choice == "use-kafka" {
				_, err := broker.ImportKafka(t.Context(), broker.Import{Dirs: []string{"a", "b"}})
				brokertest.Must(t, err)
			}
			wantKept(t, brokertest.Start(t, "a,b"))
		})
	}
}

func TestRepairOfACommitLog(t *testing.T) {
	for _, name := range []string{"damaged", "missing"} {
		t.Run(name, func(t *testing.T) {
			b := startWithRecord(t)
			for range 200 { // only partitions that sync together use the commit log
				if files, _ := filepath.Glob("?/gregor-commitlog"); files != nil {
					break
				}
				produceKept(t, b)
			}
			b.Kill()
			files, _ := filepath.Glob("?/gregor-commitlog")
			if len(files) != 1 {
				t.Fatalf("the commit logs are %q", files)
			}
			brokertest.Must(t, os.Remove(files[0]))
			if name == "damaged" {
				brokertest.Must(t, os.WriteFile(files[0], []byte(strings.Repeat("x", 1<<16)), 0o644))
			}
			replayAll := func() error { return logdir.Replay(vfs.OS(), []string{"a", "b"}, nil) }
			if err := replayAll(); err == nil || !strings.Contains(err.Error(), "gregor repair") {
				t.Fatalf("the replay gives %v", err)
			}
			brokertest.Repair(t, "a,b", "damaged_commit_log", "accept")
			brokertest.Must(t, replayAll())
			wantKept(t, brokertest.Start(t, "a,b"))
		})
	}
}

func TestRepairOfLoginsFromTheFuture(t *testing.T) {
	startWithRecord(t).Stop()
	login := func(now time.Time) error {
		cache := replay.New(vfs.OS(), []string{"a", "b"}, slog.New(slog.DiscardHandler), func() time.Time { return now })
		defer cache.Close()
		return cache.Add("alice", []byte(now.String()), now.Add(time.Second), time.Minute)
	}
	brokertest.Must(t, os.WriteFile("a/gregor-kerberos.replay", nil, 0o600), login(time.Now().Add(24*time.Hour)))
	if login(time.Now()) == nil {
		t.Fatal("the login was not refused")
	}
	brokertest.Repair(t, "a,b", "future_logins", "forget")
	brokertest.Must(t, login(time.Now()))
	wantItems(t, "a,b", "set_aside")
	wantKept(t, brokertest.Start(t, "a,b"))
}

func TestRepairOfAQuorumDirectory(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, "controlled.shutdown.enable", "false")
		dir := q.Dirs[0]
		q.CreateTopic("t", []int32{0})
		produceKept(t, q.WaitForISR("t", 0, 0))
		q.StopAll()
		wantItems(t, dir, "")

		brokertest.Repair(t, dir, "restored_snapshot", "mark")
		wantItems(t, dir, "copied_quorum vote")
		brokertest.Repair(t, dir, "copied_quorum", "vote")
		wantItems(t, dir, "")
		q.Start(0, 1) // a majority only with its vote
		wantKept(t, q.Brokers[0])
		q.StopAll()
		brokertest.Repair(t, dir, "restored_snapshot", "mark")
		q.StartAll()
		wantKept(t, q.Brokers[0])
		q.StopAll()

		brokertest.Must(t, os.Remove(store.DatabasePath(dir)))
		brokertest.Repair(t, dir, "damaged_quorum", "rebuild")
		wantItems(t, dir, "set_aside set_aside") // one from joining again
		wantKept(t, brokertest.Start(t, dir))
	})
}

func TestDrainedDirectoryWithTheMetadataIsCopied(t *testing.T) {
	t.Chdir(t.TempDir())
	b := brokertest.Start(t, "a,b", "cordoned.log.dirs", "a")
	b.Dial().CreateTopic("t", 1, "retention.ms", "2592000000")
	produceKept(t, b)
	b.Stop()
	brokertest.Must(t, os.CopyFS("copy", os.DirFS("a")), os.RemoveAll("a"))
	if metadatadir.IsCopy("copy") { // not every file system shows it
		brokertest.Repair(t, "b", "copied_broker", "moved", "metadata.log.dir", "copy")
	}
	b = brokertest.Start(t, "b", "metadata.log.dir", "copy")
	wantKept(t, b)
	if end := endOf(b, "t"); end != 1 {
		t.Errorf("after a move, the log ends at offset %d", end)
	}
	if ms := b.Topic("t").Config().RetentionMs; ms != 2592000000 {
		t.Errorf("the retention is %d", ms)
	}
}
