package command_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/health"
	"gregor/cmd/gregor/internal/command/logfiles"
)

// leaveUnopenable leaves the partition t-0 in dir with two records, and has damage change its segment. Only without the
// manifest does that keep a partition with one replica from opening.
func leaveUnopenable(t *testing.T, dir string, damage func(segment string) error) {
	b := embedtest.StartBroker(t, "log.dirs="+dir)
	b.CreateTopic("t", 1)
	for _, value := range []string{"first", "second"} {
		b.Produce(&kgo.Record{Topic: "t", Value: []byte(value)})
	}
	clitest.Check(t, b.Shutdown(t.Context()))
	clitest.Check(t, os.Remove(filepath.Join(dir, "gregor-manifest")))
	clitest.Check(t, damage(filepath.Join(dir, "t-0", "00000000000000000000.log")))
}

func TestLogSalvage(t *testing.T) {
	for lost, damage := range map[string]func(string) error{
		"1 to 1": func(segment string) error { return os.Truncate(segment, 100) },
		"0 to 1": os.Remove,
	} {
		t.Run(lost, func(t *testing.T) {
			dir := t.TempDir()
			leaveUnopenable(t, dir, damage)
			c, partition := clitest.Command{T: t, Build: logfiles.Command}, filepath.Join(dir, "t-0")
			c.Fails("name a partition's directory", "salvage", dir)
			c.Fails("no such file", "salvage", filepath.Join(dir, "t-1"))
			c.Previews("salvage", partition)
			startWithProblem := func(want ...string) {
				b := embedtest.StartBroker(t, "log.dirs="+dir)
				out, warnings, _ := b.Command(health.Command).Run()
				contains(t, out+warnings, want...)
				c.Fails("stop that process", "salvage", partition)
				clitest.Check(t, b.Shutdown(t.Context()))
			}
			startWithProblem("gregor data log salvage")

			c.Prints(lost, "salvage", partition+"/")
			c.Prints("Nothing to change", "salvage", partition)
			startWithProblem("offsets "+lost+" are missing", "gregor repair")

			c.Fails("not a partition's directory", "salvage", filepath.Join(dir, "t-1"), "--accept-loss")
			c.Previews("salvage", partition, "--accept-loss")
			c.Prints(lost, "salvage", dir, "--accept-loss")
			c.Prints("Nothing to change", "salvage", partition, "--accept-loss")
			next := &kgo.Record{Topic: "t"}
			embedtest.StartBroker(t, "log.dirs="+dir).Produce(next)
			if next.Offset != 2 {
				t.Errorf("the next record has offset %d, want 2", next.Offset)
			}
		})
	}
}

func TestAcceptingALostMarkerNeedsForce(t *testing.T) {
	dir := t.TempDir()
	b := embedtest.StartBroker(t, "log.dirs="+dir, "transaction.state.log.num.partitions=1")
	b.CreateTopic("marker", 1)
	b.CreateTopic("plain", 1)
	client := b.Client(kgo.TransactionalID("id"))
	clitest.Check(t, client.BeginTransaction())
	clitest.Check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "marker"}, &kgo.Record{Topic: "plain"}).FirstErr())
	clitest.Check(t, client.EndTransaction(t.Context(), kgo.TryAbort))
	_, _, err := b.Client(kgo.TransactionalID("id")).ProducerID(t.Context()) // waits for the markers
	clitest.Check(t, err)
	b.Produce(&kgo.Record{Topic: "plain"})
	clitest.Check(t, b.Shutdown(t.Context()))
	for _, name := range []string{"marker-0", "plain-0"} {
		segment := filepath.Join(dir, name, "00000000000000000000.log")
		info, err := os.Stat(segment)
		clitest.Check(t, err)
		clitest.Check(t, os.Truncate(segment, info.Size()-1))
	}
	clitest.Check(t, embedtest.StartBroker(t, "log.dirs="+dir).Shutdown(t.Context()))

	c := clitest.Command{T: t, Build: logfiles.Command}
	c.Fails("a transaction of marker-0", "salvage", dir, "--accept-loss", "--yes")
	c.Prints("is accepted", "salvage", filepath.Join(dir, "plain-0"), "--accept-loss")
	c.Prints("is accepted", "salvage", dir, "--accept-loss", "--force")
}
