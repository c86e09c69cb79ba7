package integration_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/problem"
	"gregor/log/vfs/faultfs"
)

func TestMissingArchiveIsReportedBeforeAnythingExpires(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "archive")
	brokertest.Must(t, os.WriteFile(dir, nil, 0o644))
	b := brokertest.Start(t, t.TempDir(), settings(dir)...)
	b.Dial().CreateTopic("a", 1, "gregor.archive", "true")
	b.AwaitStuck(problem.ArchiveStalled, dir)
	brokertest.Must(t, os.Remove(dir), os.Mkdir(dir, 0o755))
	b.AwaitUnstuck(problem.ArchiveStalled)
}

func TestUnwritableCheckpointsAreReported(t *testing.T) {
	b, faults := brokertest.StartFaulty(t, t.TempDir(),
		"log.retention.check.interval.ms", "10", "log.flush.offset.checkpoint.interval.ms", "10")
	c := b.Dial()
	c.CreateAgedTopic("a")
	repair := faults.Add(faultfs.Rule{Kind: faultfs.Rename, Path: "offset-checkpoint", Err: syscall.EACCES})
	expire(c, "a")
	b.AwaitStuck(problem.RetentionStalled, "partition a-0")
	b.AwaitStuck(problem.JobStalled, "checkpoints cannot be written")
	repair()
	b.AwaitUnstuck(problem.RetentionStalled)
	b.AwaitUnstuck(problem.JobStalled)
}

func TestSegmentThatCannotBeScrubbedIsReported(t *testing.T) {
	b, faults := brokertest.StartFaulty(t, t.TempDir(), "gregor.scrub.interval.ms", "100")
	b.Dial().CreateAgedTopic("a")
	repair := faults.Add(faultfs.Rule{Kind: faultfs.Read, Path: "00000000000000000000.log", Err: syscall.ENOMEM})
	b.AwaitStuck(problem.JobStalled, "cannot be checked for damage")
	repair()
	b.AwaitUnstuck(problem.JobStalled)
}

func TestFilesThatCannotBeRemovedAreReported(t *testing.T) {
	b, faults := brokertest.StartFaulty(t, t.TempDir(),
		"log.retention.check.interval.ms", "10", "log.segment.delete.delay.ms", "0")
	c := b.Dial()
	c.CreateAgedTopic("a")
	c.CreateTopic("b", 1)
	repairFiles := faults.Add(faultfs.Rule{Kind: faultfs.Remove, Path: ".deleted", Err: syscall.EPERM})
	repairDirs := faults.Add(faultfs.Rule{Kind: faultfs.RemoveAll, Path: "-delete", Err: syscall.EPERM})
	expire(c, "a")
	b.DeleteTopic("b")
	b.AwaitStuck(problem.RetentionStalled, ".log.deleted")
	b.AwaitStuck(problem.JobStalled, "deleted partitions cannot be removed")
	repairFiles()
	repairDirs()
	b.AwaitUnstuck(problem.RetentionStalled)
	b.AwaitUnstuck(problem.JobStalled)
}
