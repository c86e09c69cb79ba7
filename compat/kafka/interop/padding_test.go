package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/peer"
)

// TestPaddedSegmentsInKafka kills gregor while its active segments end in the zeros that it writes ahead.
func TestPaddedSegmentsInKafka(t *testing.T) {
	long.Only(t)
	if harness.Foreign(t, "that the padded segments of a killed gregor open in Apache Kafka") {
		return
	}
	ours := harness.Start(t, harness.Config{})
	ours.Create(t, partitions, nil, topic)
	want := make([][]string, partitions)
	cl := ours.Client(t, kgo.ProducerLinger(0))
	for p := range int32(partitions) {
		write(t, cl, want, p, "bulk", 3*perCodec)
		for !endsInZeros(t, filepath.Join(ours.Dir(), fmt.Sprintf("%s-%d", topic, p), "00000000000000000000.log")) {
			if write(t, cl, want, p, "single", 1); len(want[p]) > 4*perCodec {
				t.Skip("this machine syncs too slowly for a partition to be padded")
			}
		}
	}
	cl.Close()
	ours.Kill(t)
	gregor(t, "log", "verify", ours.Dir())

	dir := filepath.Join(t.TempDir(), "kafka")
	theirs := peer.Start(t, "4.4.0", dir)
	theirs.Create(t, partitions, nil, topic)
	theirs.Stop(t)
	move(t, ours.Dir(), dir, topic, partitions)
	theirs = peer.Start(t, "4.4.0", dir)
	readBack(t, theirs.Broker, want)
	goOn(t, theirs.Broker, want)
}

func endsInZeros(t *testing.T, path string) bool {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	const enough = 1024
	return len(b) > enough && [enough]byte(b[len(b)-enough:]) == [enough]byte{}
}
