package ecosystem

import (
	"testing"
	"time"
)

// patience is generous: it catches a hang, and measures nothing.
const patience = 3 * time.Minute

// TestEcosystem shares one cluster and one Connect worker among the programs, to save time.
func TestEcosystem(t *testing.T) {
	c := startCluster(t)
	t.Run("Streams", func(t *testing.T) { testStreams(t, c) })
	t.Run("Flink", func(t *testing.T) { testFlink(t, c) })
	t.Run("Connect", func(t *testing.T) {
		w := startWorker(t, c)
		t.Run("MirrorMaker", func(t *testing.T) { testMirrorMaker(t, c, w) })
		t.Run("Debezium", func(t *testing.T) { testDebezium(t, c, w) })
	})
}

// TestStreamsGroups has a cluster of its own, because it ends by killing a node.
func TestStreamsGroups(t *testing.T) {
	c := startCluster(t)
	t.Run("Switch", func(t *testing.T) { testStreamsGroupSwitch(t, c) })
	t.Run("Warmup", func(t *testing.T) { testStreamsGroupWarmup(t, c) })
	t.Run("Kills", func(t *testing.T) { testStreamsGroupKills(t, c) })
}

// expectEqual reports the first difference between two lists.
func expectEqual(t *testing.T, what string, got, want []string) {
	t.Helper()
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("%s: record %d is %q, want %q", what, i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%s: %d records, want %d", what, len(got), len(want))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
