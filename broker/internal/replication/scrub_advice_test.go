package replication_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log"
	"gregor/log/batch"
)

func TestAdviceWithoutATrimCostsOnlyTheDamagedBatch(t *testing.T) {
	const batches = 10 // five in each segment
	for name, test := range map[string]struct {
		policy       string
		damaged, pos int
	}{
		"length":         {"delete", 3, 8},
		"last offset":    {"compact", 4, 2},
		"first length":   {"compact", 0, 11},
		"value":          {"compact", 2, 1000},
		"active segment": {"compact", 7, 1000},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			b := brokertest.Start(t, dir)
			client := b.Dial()
			client.CreateTopic("t", 1, "cleanup.policy", test.policy, "segment.bytes", "1048576",
				"min.compaction.lag.ms", "3600000")
			for i := range int64(batches) {
				record := kafkatest.NewRecord(fmt.Sprint(i), strings.Repeat("v", 200_000), kafkatest.NowMillis()+i)
				client.Produce("t", 0, kafkatest.Batch(t, batch.None, record))
			}
			b.Stop()
			path := filepath.Join(dir, "t-0", fmt.Sprintf("%020d.log", test.damaged/5*5))
			data, err := os.ReadFile(path)
			brokertest.Must(t, err)
			data[test.damaged%5*len(data)/5+test.pos] ^= 0x10
			brokertest.Must(t, os.WriteFile(path, data, 0o644))

			start := func(want string) {
				t.Helper()
				b = brokertest.Start(t, dir)
				scrubNow(t, b, "a")
				kafkatest.WaitFor(t, func() bool { return strings.Contains(problems(b), want) })
				client := b.Dial()
				for offset := range int64(batches) {
					e, err := batch.ReadEntry(client.Fetch("t", 0, offset, 0).RecordBatches)
					if offset != int64(test.damaged) && (err != nil || e.BaseOffset != offset) {
						t.Fatalf("offset %d cannot be read (%v); the problems are %s", offset, err, problems(b))
					}
				}
			}
			named := fmt.Sprintf("offsets %d to %[1]d", test.damaged)
			start(named)
			advice := problems(b)
			b.Stop()
			cutOutAsAdvised(t, advice, data)
			start(named + " are missing")
			b.Stop()
			brokertest.Must(t, os.Remove(filepath.Join(dir, "t-0", log.LossFile)))
			start("")
			if _, err := b.Partition("t", 0).Log.AbortedIn(0, batches); err != nil || strings.Contains(problems(b), "t-0") {
				t.Errorf("a read_committed consumer gets %v; the problems are %s", err, problems(b))
			}
		})
	}
}

func cutOutAsAdvised(t *testing.T, advice string, segment []byte) {
	t.Helper()
	if m := regexp.MustCompile(`first (\d+) bytes to (\S+),`).FindStringSubmatch(advice); m != nil {
		skip, err := strconv.Atoi(m[1])
		brokertest.Must(t, err, os.WriteFile(m[2], segment[skip:], 0o644))
	}
	m := regexp.MustCompile(`shorten (\S+) to (\d+) bytes`).FindStringSubmatch(advice)
	if m == nil || strings.Contains(advice, "topic trim") {
		t.Fatalf("the advice is %s", advice)
	}
	size, err := strconv.ParseInt(m[2], 10, 64)
	brokertest.Must(t, err, os.Truncate(m[1], size))
}
