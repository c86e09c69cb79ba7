package command_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/mirror"
)

func TestCopyBackWithATransactionThatWasOpen(t *testing.T) {
	for _, tc := range []struct {
		uncopied   bool // the transaction has a record above the fork
		end        kgo.TransactionEndTry
		says, want string
		group      int64
	}{
		{uncopied: true, end: kgo.TryAbort, want: "a b c", group: 5},
		{end: kgo.TryCommit, says: "but the source has committed it", want: "a open b c", group: 4},
		{uncopied: true, end: kgo.TryCommit, says: "that this cluster lacks", want: "a open open"},
	} {
		source, local := startWithOrders(t, "a"), embedtest.StartBroker(t)
		c, file := local.Command(mirror.Command), sourceFlag(t, "bootstrap.servers="+source.Addr())
		c.Flags = append(c.Flags, "--timeout=1m")
		open := source.Client(kgo.TransactionalID("open"))
		write := func() {
			clitest.Check(t, open.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("open")}).FirstErr())
		}
		clitest.Check(t, open.BeginTransaction())
		write()
		c.Output("create", "old", file, "--topics", "orders")
		c.Output("status", "--wait", "1m")
		c.Output("failover")
		position := kadm.OffsetsList{{Topic: "orders", At: writeOrders(t, local, "b", "c")[1].Offset}}
		clitest.Check(t, local.Admin.CommitAllOffsets(t.Context(), "billing", position.Offsets()))
		if tc.uncopied {
			write()
		}
		c.Fails("open transaction at the source", "copy-back", file)
		clitest.Check(t, open.EndTransaction(t.Context(), tc.end))
		_, _, err := source.Client(kgo.TransactionalID("open")).ProducerID(t.Context()) // waits for the marker
		clitest.Check(t, err)

		for range 2 {
			_, warnings, err := c.Run("copy-back", file)
			if said := fmt.Sprint(warnings, err); !strings.Contains(said, tc.says) || strings.Contains(said, "cannot be told") {
				t.Errorf("%+v: got %s", tc, said)
			}
		}
		offsets, _ := source.Admin.FetchOffsets(t.Context(), "billing")
		if got := strings.Join(readOrders(source), " "); got != tc.want || offsets["orders"][0].At != tc.group {
			t.Errorf("%+v: the source has %q, and the group is at %v", tc, got, offsets)
		}
	}
}

func TestMirrorVerifyAcceptsAnOldPrimarysMarker(t *testing.T) {
	primary, standby := startWithOrders(t, "a"), embedtest.StartBroker(t)
	open := primary.Client(kgo.TransactionalID("open"))
	clitest.Check(t, open.BeginTransaction())
	clitest.Check(t, open.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	there := standby.Command(mirror.Command)
	there.Output("create", "old", sourceFlag(t, "bootstrap.servers="+primary.Addr()), "--topics", "orders", "--timeout=1m")
	there.Output("status", "--wait", "1m")
	there.Output("failover", "--timeout=1m")
	_, _, err := primary.Client(kgo.TransactionalID("open")).ProducerID(t.Context()) // aborts the transaction
	clitest.Check(t, err)

	back, file := primary.Command(mirror.Command), sourceFlag(t, "bootstrap.servers="+standby.Addr())
	back.Output("create", "back", file, "--topics", "orders", "--adopt", "--timeout=1m")
	back.Output("status", "--wait", "1m")
	back.Prints("orders 4 0 0 0", "verify", file, "--timeout=1m")
}
