package produce

import (
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestKeysGoWhereKafkasClientsPutThem(t *testing.T) {
	client, random := kgo.StickyKeyPartitioner(nil).ForTopic("t"), rand.NewChaCha8([32]byte{})
	for n := range 1000 {
		key := make([]byte, n%40)
		_, _ = random.Read(key) // never fails
		if got, want := PartitionForKey(key, n+1), client.Partition(&kgo.Record{Key: key}, n+1); int(got) != want {
			t.Fatalf("key %x goes to partition %d of %d, want %d", key, got, n+1, want)
		}
	}
}
