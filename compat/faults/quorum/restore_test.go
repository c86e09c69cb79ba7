package quorum

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/internal/poll"
)

// A snapshot of a block device is not seen to be a copy, so the restored node votes for a leader that lacks a topic.
func TestRecoverAfterARestoredNodeHasVoted(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	restored, witness, away := nodes[0], nodes[1], nodes[2]
	start(nodes...)
	records := newLedger(witness)
	records.write(nodes...)
	witness.expectHealthy("1 2 3")
	kill(away, restored)
	backup := restored.copyDir()
	must(t, os.RemoveAll(filepath.Join(backup, "gregor-quorum", "original")))

	start(restored)
	// The witness must have a replica, because the restore destroys the other one. A node that was just killed is still
	// registered, and could get the replica instead.
	admin := kadm.NewClient(client(nodes[:2]))
	poll.Until(t, patience, func() error {
		if brokers, err := admin.ListBrokers(t.Context()); err != nil || !slices.Equal(brokers.NodeIDs(), []int32{1, 2}) {
			return fmt.Errorf("the brokers are %v: %v", brokers, err)
		}
		_, err := witness.try("topic", "create", "late", "--replication-factor", "2", "--if-not-exists")
		return err
	})
	must(t, client(nodes[:2]).ProduceSync(t.Context(), &kgo.Record{Topic: "late"}).FirstErr())
	kill(witness, restored)
	restored.dir = backup
	start(restored, away)

	witness.launch().expectLog("that the quorum's leader lacks", "gregor cluster recover")
	poll.Until(t, patience, func() error {
		if _, err := away.try("health"); err == nil || !strings.Contains(err.Error(), "gregor cluster recover on the one") {
			return fmt.Errorf("the health check names no way out: %v", err)
		}
		return nil
	})

	kill(nodes...)
	witness.recover()
	start(witness)
	start(restored, away)
	restored.deleteStrays(t)
	away.deleteStrays(t)
	witness.expectHealthy("1 2 3")
	away.gregor("topic", "describe", "late")
	records.verify(nodes...)
}
