//go:build linux && !race

// The race detector reports a harmless race in hashicorp/raft when the address of a peer changes.

package integration_test

import (
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/meta"
)

func TestCopyRunsBesideItsOriginal(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		store := []string{"gregor.remote.url", "file://" + t.TempDir()}
		original := start(t, store...)
		quorumProduce(t, connect(t, original), "t", "before")
		advertised := map[string]string{"advertised.listeners": "PLAINTEXT://" + original.Addrs[0]}
		original.Brokers[0].StoreConfig(meta.BrokerConfigPath(0), advertised)
		copied := brokertest.NewCluster(t, 3, store...)
		original.StopAll()
		for id, dir := range original.Dirs {
			brokertest.Must(t, os.CopyFS(copied.Dirs[id], os.DirFS(dir)))
		}
		original.StartAll()
		copied.StartAll()
		if keys := copied.Brokers[0].StoredConfig(meta.BrokerConfigPath(0)); len(keys) > 0 {
			t.Fatalf("the copy has kept %v", keys)
		}

		for name, q := range map[string]*brokertest.Cluster{"original": original, "copy": copied} {
			quorumProduce(t, connect(t, q), "t", name)
			wantValues(t, connect(t, q, kgo.ConsumeTopics("t")), "before", name)
		}
		for id := range copied.Brokers {
			brokertest.Must(t, brokertest.Part[*owner.Guard](original.Brokers[id]).Check(t.Context()))
			err := brokertest.Part[*owner.Guard](copied.Brokers[id]).Check(t.Context())
			if err == nil || !strings.Contains(err.Error(), "may be a copy") {
				t.Errorf("node %d of the copy checks the store: %v", id, err)
			}
		}
	})
}
