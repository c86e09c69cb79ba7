package integration_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// The kernel can drop the pages that it has failed to write before the sync returns its error.
func TestOnlySyncedRecordsAreCalledCorrupt(t *testing.T) {
	t.Parallel()
	const name = "00000000000000000000.log"
	for synced, want := range map[bool]*kerr.Error{false: kerr.KafkaStorageError, true: kerr.CorruptMessage} {
		t.Run(fmt.Sprint("synced=", synced), func(t *testing.T) {
			disk := faultfs.New(vfs.OS())
			b := brokertest.New(t, broker.Config{FS: disk}, t.TempDir()).MustStart()
			c := b.Dial()
			c.CreateTopic("a", 1)
			b.SetTopicConfig("a", "flush.messages", "1000")
			if !synced {
				held := make(chan struct{})
				defer close(held)
				disk.Add(faultfs.Rule{Kind: faultfs.Sync, Path: "a-0/" + name, Block: held})
			}
			records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
			kafkatest.WantCode(t, "produce", c.Produce("a", 0, records).ErrorCode, nil)
			l := b.Partition("a", 0).Log
			if synced {
				brokertest.Must(t, l.Flush())
			}

			segment, err := os.OpenFile(filepath.Join(l.Dir(), name), os.O_WRONLY, 0)
			brokertest.Must(t, err)
			// With zeros, the check for truncated files would take the log offline within a second.
			_, err = segment.Write(bytes.Repeat([]byte{0xff}, len(records)))
			brokertest.Must(t, err, segment.Close())
			kafkatest.WantCode(t, "the first fetch", c.Fetch("a", 0, 0, 0).ErrorCode, kerr.KafkaStorageError)
			waittest.Until(t, func() error { return waittest.Equal(c.Fetch("a", 0, 0, 0).ErrorCode, want.Code) })
		})
	}
}
