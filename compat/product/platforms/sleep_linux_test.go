package platforms

import (
	"context"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/long"
)

// A stopped process sees what a sleep on Windows looks like: both of its clocks jump.
func TestTransactionOutlastsASleep(t *testing.T) {
	long.Only(t)
	const timeout = 30 * time.Second
	settings := []string{"transaction.state.log.num.partitions=1",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=100"}
	single := harness.Start(t, harness.Config{Set: settings})
	nodes := cluster.Start(t, cluster.Configs(t, 3, settings...), cluster.RealTimeouts)
	options := []kgo.Opt{kgo.TransactionalID("t"), kgo.TransactionTimeout(timeout), kgo.AllowAutoTopicCreation()}
	clients := []*kgo.Client{nodes.Client(t, options...), single.Client(t, options...)}
	signal := func(s syscall.Signal) {
		for _, b := range append(nodes, single) {
			check(t, syscall.Kill(b.PID(), s))
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), hangLimit)
	defer cancel()

	for _, client := range clients {
		check(t, client.BeginTransaction())
		check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "before"}).FirstErr())
	}
	signal(syscall.SIGSTOP)
	time.Sleep(timeout + time.Second)
	signal(syscall.SIGCONT)
	for _, client := range clients {
		check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "after"}).FirstErr())
		check(t, client.EndTransaction(ctx, kgo.TryCommit))
	}
}
