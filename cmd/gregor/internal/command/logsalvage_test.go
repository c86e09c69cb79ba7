package command_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/command/health"
	"gregor/cmd/gregor/internal/command/logfiles"
	"gregor/log"
)

// leaveUnopenable leaves the partition t-0 in dir with two records, and has damage change its segment. Only without the
// manifest does that keep a partition with one replica from opening.
func leaveUnopenable(t *testing.T, dir string, damage func(segment string) error) {
	b := clitest.StartBroker(t, "log.dirs="+dir)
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
				b := clitest.StartBroker(t, "log.dirs="+dir)
				out, warnings, _ := b.Command(health.Command).Run()
				contains(t, out+warnings, want...)
				c.Fails("stop that process", "salvage", partition)
				clitest.Check(t, b.Shutdown(t.Context()))
			}
			startWithProblem("gregor log salvage")

			c.Prints(lost, "salvage", partition+"/")
			c.Prints("Nothing to change", "salvage", partition)
			report := filepath.Join(partition, log.LossFile)
			startWithProblem("offsets "+lost+" are missing", "delete "+report)

			clitest.Check(t, os.Remove(report))
			next := &kgo.Record{Topic: "t"}
			clitest.StartBroker(t, "log.dirs="+dir).Produce(next)
			if next.Offset != 2 {
				t.Errorf("the next record has offset %d, want 2", next.Offset)
			}
		})
	}
}
