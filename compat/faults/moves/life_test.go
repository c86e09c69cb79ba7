package moves

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/volume"
	"gregor/internal/admin/inventory"
	"gregor/internal/testkit/apptest"
	"gregor/internal/testkit/seedtest"
)

// TestLifeOfAnInstallation follows the procedures of the manual, one after the other, under the running application.
func TestLifeOfAnInstallation(t *testing.T) {
	long.Only(t)
	in := newInstallation(t)
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"set up", in.setUp},
		{"grow to three nodes", in.grow},
		{"renew the certificates", func() { in.app.command("security", "renew", in.secure) }},
		{"renew the passwords", in.renewPasswords},
		{"fill the disks", in.fillDisks},
		{"replace a disk", in.replaceDisk},
		{"replace a node", in.replaceNode},
		{"undo a deletion", in.undoDeletion},
		{"restore", in.restore},
	} {
		began := time.Now()
		step.run()
		in.verify()
		t.Logf("step %q took %v", step.name, time.Since(began).Round(time.Second))
	}
}

// setUp follows Before production. Only the broker's default retention keeps the old record.
func (in *installation) setUp() {
	in.addMachine()
	in.app.command("security", "init", in.secure, "--host", in.Servers[0], "--data-dir", in.dirs[0])
	file := in.path("server.properties")
	for key, value := range map[string]string{
		"auto.create.topics.enable": "false", "log.retention.hours": "-1", "max.connections": "1000",
		"gregor.remote.url": in.bucket, "gregor.backup.scope": "all",
		"gregor.registry.listener": "https://" + harness.FreeAddr(in.t),
		// No timeout changes. These make a wrong retention show within a step, and save CPU.
		"log.retention.check.interval.ms": "5000", "offsets.topic.num.partitions": "3",
		"transaction.state.log.num.partitions": "3", "share.coordinator.state.topic.num.partitions": "3",
		"rlmm.config.remote.log.metadata.topic.num.partitions": "3",
	} {
		in.set(file, key, value)
	}
	in.app.command("config", "check", "--strict", file)
	in.app.command("security", "check", file)
	in.launch(0, file)
	in.nodes[0].AwaitReady(in.t)
	in.command("topic", "create", oldTopic, "--config", "max.message.bytes=1000")
	in.app.must(in.produce(&kgo.Record{Topic: oldTopic, Value: []byte(oldRecord), Timestamp: time.Now().AddDate(0, -1, 0)}))
	in.app.begin(in.site)
}

func (in *installation) produce(records ...*kgo.Record) error {
	client := in.app.Operator(in.Cluster)
	defer client.Close()
	return client.ProduceSync(in.t.Context(), records...).FirstErr()
}

func (in *installation) grow() {
	in.nodes[0].Stop(in.t)
	in.addNodes(1, 2)
	in.serve(0, 1, 2)
	in.app.requireNotices(inventory.Grow, in.command("topic", "replicas", "3"))
	in.command("cluster", "balance")
}

func (in *installation) renewPasswords() {
	renew := []string{"security", "renew", in.secure, "--passwords"}
	in.app.command(renew...)
	for _, dir := range in.dirs {
		if output, err := in.app.try(renew...); err == nil || !strings.Contains(output, "only the old password") {
			in.t.Fatalf("step 2 does not wait for %s: %v\n%s", dir, err, output)
		}
		in.app.command("config", "reload", "--data-dir", dir)
	}
	in.awaitFailure("could not rejoin", "health", "--replicated")
	in.app.command(renew...)
	in.stop(1)
	in.serve(1)
}

// fillDisks leaves one topic as the only way to get space, and all its records in the active segment.
func (in *installation) fillDisks() {
	in.command("topic", "create", "bulk")
	value := make([]byte, 900_000)
	seedtest.Noise(in.t).Read(value)
	var records []*kgo.Record
	for range 30 {
		records = append(records, &kgo.Record{Topic: "bulk", Value: value})
	}
	in.app.must(in.produce(records...))
	for _, dir := range in.dirs {
		defer os.Remove(volume.Fill(in.t, filepath.Dir(dir), 9<<10))
	}
	in.awaitFailure("rejects produce requests", "health")
	in.command("topic", "trim", "bulk", "--before", "end")
	in.command("health", "--strict", "--wait", "1m")
	in.app.check()
}

// replaceDisk takes that of the first broker, so the others must have everything.
func (in *installation) replaceDisk() {
	in.stop(0)
	in.app.must(os.RemoveAll(in.dirs[0]))
	in.serve(0)
	in.checkNothingIsReplayed()
}

func (in *installation) replaceNode() {
	in.nodes[2].Kill(in.t)
	in.addNodes(3)
	in.serve(3)
	in.command("cluster", "drain", "2", "--throttle", "50MB")
	in.command("cluster", "remove", "2")
	remaining := fmt.Sprint(in.Servers[0], ",", in.Servers[1], ",", in.Servers[3])
	in.set(in.clientFile, "bootstrap.servers", remaining)
	for _, id := range []int{0, 1, 3} {
		in.set(in.file(id), "gregor.cluster", remaining)
	}
}

func (in *installation) undoDeletion() {
	output := in.follow(in.command("topic", "delete", oldTopic), "backup restore")
	in.follow(output, "config set")
	in.command("config", "set", "--topic", oldTopic, "--unset", "retention.ms")
}

func (in *installation) restore() {
	in.app.must(in.app.Stop())
	in.awaitBackup(time.Now())
	for _, id := range []int{0, 1, 3} {
		in.nodes[id].Kill(in.t)
	}
	for _, dir := range in.dirs {
		in.app.must(os.RemoveAll(dir))
	}
	in.app.Moved(apptest.Move{Path: inventory.RestoreMoment})
	in.app.command("backup", "restore", "--config", in.file(0), "--node-ids", "0,1,3", "--force", "--yes")
	in.serve(0, 1, 3)
	in.command("cluster", "balance")
	in.app.resume(in.site)
}
