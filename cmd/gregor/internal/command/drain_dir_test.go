package command_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/cluster"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/command/health"
	changes "gregor/internal/admin"
	"gregor/internal/protocol/placement"
	"gregor/internal/testkit/seedtest"
)

func TestDrainLogDir(t *testing.T) {
	old, other, spare := t.TempDir(), t.TempDir(), t.TempDir()
	b := embedtest.StartBroker(t, "log.dirs="+old+","+other+","+spare)
	c, transport := b.Command(cluster.Command), admin.Transport{Client: b.Client()}
	c.Prints("0 partitions", "drain", "0", "--log-dir", spare)
	b.CreateTopic("t", 4)
	for p := range int32(4) {
		b.Produce(&kgo.Record{Topic: "t", Partition: p})
	}
	c.Fails("name one of "+old, "drain", "0", "--log-dir", "")
	c.Fails("for one broker", "drain", "0", "1", "--log-dir", old)
	c.Fails("broker 7 is not running", "drain", "7", "--log-dir", old)
	dirs, err := changes.ReadLogDirs(t.Context(), transport, 0)
	clitest.Check(t, err)
	if !dirs[1].Disk.Takes(100 << 20) {
		t.Skip("the disk is nearly full")
	}
	c.Previews("drain", "0", "--log-dir", old)

	// Slow moves are under way, one as after an interruption and one in the wrong direction.
	b.Command(configs.Command).Output("set", "--broker", "0", changes.DirMoveRateKey+"=1", "message.max.bytes=12345")
	clitest.Check(t, changes.StartDirMove(t.Context(), transport, 0, placement.ID{Topic: "t"}, other))
	clitest.Check(t, changes.StartDirMove(t.Context(), transport, 0, placement.ID{Topic: "t", Partition: 1}, old))
	c.Prints("gregor-meta.db", "drain", "0", "--log-dir", old+"/", "--throttle", "50MB")
	b.CreateTopic("later", 1)
	contains(t, c.Output("drain", "0", "--log-dir", old), "0 partitions", "--broker 0", "cordoned.log.dirs="+spare)
	c.Fails("add one to log.dirs", "drain", "0", "--log-dir", other)

	clitest.Check(t, b.Shutdown(t.Context()))
	clitest.Check(t, os.Rename(filepath.Join(old, "gregor-meta.db"), filepath.Join(other, "gregor-meta.db")))
	clitest.Check(t, os.RemoveAll(old))
	b = embedtest.StartBroker(t, "log.dirs="+other+","+spare)
	settings := b.Command(configs.Command)
	if out := settings.Output("show", "--broker", "0"); !strings.Contains(out, "12345") || strings.Contains(out, changes.DirMoveRateKey) {
		t.Errorf("want the broker's own setting and no throttle:\n%s", out)
	}
	settings.Output("set", "--broker", "0", "--unset", changes.CordonKey)
	b.Command(health.Command).Output()
	for p := range int32(4) {
		next := &kgo.Record{Topic: "t", Partition: p}
		b.Produce(next)
		if next.Offset != 1 {
			t.Errorf("partition %d continues at offset %d, want 1", p, next.Offset)
		}
	}

	// A new disk at the same path is not cordoned.
	clitest.Check(t, b.Shutdown(t.Context()))
	b = embedtest.StartBroker(t, "log.dirs="+other+","+old)
	b.Command(cluster.Command).Prints("5 partitions", "drain", "0", "--log-dir", other)
}

func TestDrainLogDirWithAnOfflinePartition(t *testing.T) {
	dir := t.TempDir()
	leaveUnopenable(t, dir, os.Remove)
	b := embedtest.StartBroker(t, "log.dirs="+dir+","+t.TempDir())
	b.Command(cluster.Command).Fails("may still be in "+dir, "drain", "0", "--log-dir", dir)
}

func TestWaitAndCancelAfterAnInterruptedDrainOfALogDir(t *testing.T) {
	old, other := t.TempDir(), t.TempDir()
	b := embedtest.StartBroker(t, "log.dirs="+old+","+other)
	c, settings, transport := b.Command(cluster.Command), b.Command(configs.Command), admin.Transport{Client: b.Client()}
	b.CreateTopic("t", 1)
	value := make([]byte, 500_000)
	seedtest.Noise(t).Read(value)
	for range 8 {
		b.Produce(&kgo.Record{Topic: "t", Value: value})
	}
	for endsIn, test := range [][]string{{"Cancelled 1 move", "cancel"}, {"1 move ended", "wait", "--throttle", "50MB"}} {
		settings.Output("set", "--broker", "0", changes.DirMoveRateKey+"=1", changes.CordonKey+"="+old)
		clitest.Check(t, changes.StartDirMove(t.Context(), transport, 0, placement.ID{Topic: "t"}, other))
		c.Prints(test[0], test[1:]...)
		dirs, err := changes.ReadLogDirs(t.Context(), transport, 0)
		clitest.Check(t, err)
		if len(dirs[endsIn].Replicas) != 1 || len(dirs[1].Futures) > 0 {
			t.Errorf("after %s, the directories are %+v", test[1], dirs)
		}
		if out := settings.Output("show", "--broker", "0"); strings.Contains(out, changes.DirMoveRateKey) {
			t.Errorf("%s has left the throttle:\n%s", test[1], out)
		}
	}
}
