package integration_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

func TestNoReaderGetsADamagedRecord(t *testing.T) {
	t.Parallel()
	dir, begin := t.TempDir(), kafkatest.NowMillis()
	b := brokertest.Start(t, dir, settings()...)
	b.Dial().CreateTopic(jobTopic, 1)
	j := open(b)
	for i, value := range []string{"before", "amount=001000", "after"} {
		j.writeAt(0, begin+int64(i), value)
	}
	j.startShareGroup()
	j.Stop()
	path := filepath.Join(dir, jobTopic+"-0", "00000000000000000000.log")
	stored, err := os.ReadFile(path)
	brokertest.Must(t, err, os.WriteFile(path, bytes.Replace(stored, []byte("=001"), []byte("=401"), 1), 0o644))

	j = open(brokertest.Start(t, dir, settings("gregor.scrub.bytes.per.second", "0")...))
	c, w := j.Dial(), j.worker("w")
	w.wantFetch("0-0/1")
	for _, version := range []int16{0, 3, 11} {
		for offset, want := range map[int64]string{0: "before", 2: "after"} {
			got := c.FetchLegacy(version, jobTopic, offset, 1<<20).RecordBatches
			if !bytes.Contains(got, []byte(want)) || bytes.Contains(got, []byte("amount")) {
				t.Errorf("version %d at offset %d: %q", version, offset, got)
			}
		}
	}

	// The reads have had the segment scrubbed, which has found no other copy.
	corrupt := kerr.CorruptMessage.Code
	waittest.Until(t, func() error { return waittest.Equal(c.Fetch(jobTopic, 0, 1, 0).ErrorCode, corrupt) })
	kafkatest.WantCode(t, "an old client", c.FetchLegacy(0, jobTopic, 1, 1<<20).ErrorCode, kerr.CorruptMessage)
	kafkatest.WantCode(t, "a worker", w.fetch().Topics[0].Partitions[0].ErrorCode, kerr.CorruptMessage)
	found := c.ListOffset(7, kafkatest.ListOffsetsRequest(jobTopic, begin+1, 0))
	if !strings.HasPrefix(found, fmt.Sprint(corrupt, " ")) {
		t.Errorf("a search by time finds %s", found)
	}
}
