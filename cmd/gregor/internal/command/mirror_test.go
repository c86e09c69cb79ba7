package command_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/mirror"
)

func sourceFlag(t *testing.T, lines ...string) string {
	return "--source=" + clitest.WriteFile(t, strings.Join(lines, "\n"))
}

func TestMirrorMistakes(t *testing.T) {
	c, down := embedtest.StartBroker(t).Command(mirror.Command), clitest.Listen(t)
	down.Close()
	file := sourceFlag(t, "bootstrap.servers="+down.Addr().String())
	c.Fails("needs --source FILE and --topics", "create", "old", file)
	c.Fails("use '.*'", "create", "old", file, "--topics", "*")
	c.Fails("separate names with |", "create", "old", file, "--topics", "a{1,2}", "--topics", "a,b")
	c.Fails("must not contain a login", "create", "old", sourceFlag(t, "bootstrap.servers=a:b@127.0.0.1:0"), "--topics", ".*")
	c.Fails("must be a size", "update", "old", "--rate", "fast")
	c.Fails("no mirror link", "update", "old")
	c.Fails("add a line bootstrap.servers", "create", "old", sourceFlag(t, "acks=all"), "--topics", ".*")
	c.Fails(down.Addr().String(), "create", "old", file, "--topics", ".*")
	c.Fails("--source", "verify")
	c.Fails("has no link", "failover")
	c.Fails("must be the name", "failover", "--link=")
	c.Prints(`{"links":[]}`, "status", "--format", "json")
}

func TestMirrorVerifyComparesStarts(t *testing.T) {
	source, local := startWithOrders(t, "a", "b"), startWithOrders(t, "a", "b")
	trimOrders(t, local, 1)
	c, file := local.Command(mirror.Command), sourceFlag(t, "bootstrap.servers="+source.Addr())
	c.Output("create", "old", file, "--topics", "orders", "--adopt", "--timeout=1m")
	if out, _, err := c.Run("verify", file); err == nil || !strings.Contains(out, "the copy starts at offset 1") {
		t.Errorf("got %v\n%s", err, out)
	}
}

func TestMirrorStatusWaitsForADeletedTopic(t *testing.T) {
	source, local := startWithOrders(t, "a", "b"), embedtest.StartBroker(t)
	c, file := local.Command(mirror.Command), sourceFlag(t, "bootstrap.servers="+source.Addr())
	c.Output("create", "old", file, "--topics", "orders", "--timeout=1m")
	c.Output("status", "--wait", "1m")
	_, err := local.Admin.DeleteTopic(t.Context(), "orders")
	clitest.Check(t, err)
	c.Prints("orders mirroring 1 [##########]100% 0", "status", "--wait", "1m")
}

func TestMirrorCommandsNameWhatIsLacking(t *testing.T) {
	source, local := startWithOrders(t, "a"), embedtest.StartBroker(t)
	for _, admin := range []*kadm.Client{source.Admin, local.Admin} {
		_, err := admin.CreateTopic(t.Context(), 1, 1, nil, "_schemas")
		clitest.Check(t, err)
	}
	c, file := local.Command(mirror.Command), sourceFlag(t, "bootstrap.servers="+source.Addr())
	c.Flags = append(c.Flags, "--timeout=1m")
	namesOnce := func(fails bool, args ...string) {
		t.Helper()
		out, warnings, err := c.Run(args...)
		if strings.Count(out+warnings, "may mean other schemas") != 1 || (err != nil) != fails {
			t.Errorf("%v: got %v\n%s%s", args, err, out, warnings)
		}
	}
	namesOnce(false, "create", "old", file, "--topics", "orders")
	c.Fails("may mean other schemas", "promote", "--quiet-period", "1ms")
	namesOnce(false, "status")
	namesOnce(true, "verify", file)
	namesOnce(false, "promote", "--dry-run")
	namesOnce(false, "failover", "--dry-run")
	namesOnce(false, "failover")
}

func TestMirrorThereAndBack(t *testing.T) {
	source, local := startWithOrders(t, "a", "b"), embedtest.StartBroker(t)
	c, file := local.Command(mirror.Command), sourceFlag(t, "bootstrap.servers="+source.Addr())
	c.Flags = append(c.Flags, "--timeout=1m")
	create := []string{"create", "old", file, "--topics", "orders", "--topics", "other", "--groups", ".*"}
	c.Prints("Dry run", append(create, "--dry-run")...)
	c.Prints("has no link", "status")
	c.Prints("orders 1", create...)
	c.Prints("orders mirroring 1 [##########]100% 0", "status", "--wait", "1m")
	c.Prints("orders 2 0 0 0", "verify", file)
	c.Prints("orders 1 0 0 0", "verify", file, "--last", "1")
	c.Fails("give that cluster's file", "verify", sourceFlag(t, "bootstrap.servers="+local.Addr()))
	c.Fails("no promoted topic", "copy-back", file)
	c.Fails("promote", "delete", "old")
	c.Prints("Paused 1 topic", "pause")
	c.Output("update", "old", "--rate", "1MiB/s")
	c.Prints("topics 'orders|other', groups '.*', at most 1.0 MiB/s (paused)", "status")
	c.Prints("Resumed 1 topic", "resume")
	c.Previews("promote")
	c.Previews("failover")

	open := source.Client(kgo.TransactionalID("open"))
	clitest.Check(t, open.BeginTransaction())
	clitest.Check(t, open.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("c")}).FirstErr())
	c.Fails("nothing was changed", "promote", "--quiet-period", "1ms", "--wait", "500ms")
	clitest.Check(t, open.EndTransaction(t.Context(), kgo.TryCommit))
	c.Prints("orders promoted", "promote", "--quiet-period", "1ms")

	position := kadm.OffsetsList{{Topic: "orders", At: writeOrders(t, local, "d", "e")[1].Offset, Metadata: "note"}}
	clitest.Check(t, local.Admin.CommitAllOffsets(t.Context(), "billing", position.Offsets()))
	c.Previews("copy-back", file)
	c.Prints("orders 4 0 0 0", "verify", file)
	c.Prints("orders 0 2 0", "copy-back", file)
	c.Prints("orders 2 0 0", "copy-back", file)
	committed, err := source.Admin.FetchOffsets(t.Context(), "billing")
	if got := committed["orders"][0]; got.At != 5 || got.Metadata != "note" || strings.Join(readOrders(source), "") != "abcde" {
		t.Errorf("the source has %q, and the group is at %+v (%v)", readOrders(source), got, err)
	}
	c.Fails("differ in 1 place", "verify", file)
	c.Previews("delete", "old")
	c.Prints("Deleted", "delete", "old")
}
