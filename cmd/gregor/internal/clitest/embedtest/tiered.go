package embedtest

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/internal/testkit/waittest"
)

// TieredBroker is a Broker whose remote store is a folder.
type TieredBroker struct {
	*Broker
	store string
}

// StartTieredBroker is StartBroker with a remote store.
func StartTieredBroker(t testing.TB, settings ...string) *TieredBroker {
	t.Helper()
	store := filepath.Join(t.TempDir(), "store")
	clitest.Check(t, os.Mkdir(store, 0o700))
	settings = append(settings, "gregor.remote.url=file://"+store, "remote.fetch.max.wait.ms=10",
		"log.initial.task.delay.ms=0", "log.retention.check.interval.ms=20", "remote.log.manager.task.interval.ms=20",
		"rlmm.config.remote.log.metadata.topic.num.partitions=1")
	return &TieredBroker{StartBroker(t, settings...), store}
}

// Offload turns tiering on for a topic, and waits until all its records are only in the store.
func (b *TieredBroker) Offload(topic string) {
	b.t.Helper()
	ctx := b.t.Context()
	altered, err := b.Admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{
		{Name: "remote.storage.enable", Value: new("true")}, {Name: "local.retention.ms", Value: new("1")},
	}, topic)
	clitest.Check(b.t, err)
	clitest.Check(b.t, altered[0].Err)
	ends, err := b.Admin.ListEndOffsets(ctx, topic)
	clitest.Check(b.t, err)
	// The marker of a transaction that has just ended may still follow, and be offloaded with the rest.
	reached := func(local, end kadm.ListedOffset) bool { return local.Offset >= end.Offset }
	waittest.Until(b.t, func() error {
		local, err := b.Admin.ListLocalLogStartOffsets(ctx, topic)
		if err == nil && maps.EqualFunc(local[topic], ends[topic], reached) {
			return nil
		}
		return fmt.Errorf("topic %s was not offloaded up to %v: %v, %v", topic, ends, local, err)
	})
}

// DuringOutage calls f while the store cannot be reached.
func (b *TieredBroker) DuringOutage(f func()) {
	b.t.Helper()
	clitest.Check(b.t, os.Rename(b.store, b.store+".away"))
	f()
	clitest.Check(b.t, os.Rename(b.store+".away", b.store))
}

// Store returns the folder.
func (b *TieredBroker) Store() string { return b.store }
