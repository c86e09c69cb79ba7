package integration_test

import (
	"encoding/binary"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log"
)

func TestResponseThatEndsEarlyIsAWarningUnlessTheLogWasTruncated(t *testing.T) {
	byBroker := func(l *log.Log) error { return l.TruncateTo(1) }
	fromOutside := func(l *log.Log) error { return os.Truncate(filepath.Join(l.Dir(), "00000000000000000000.log"), 1000) }
	for name, test := range map[string]struct {
		truncate func(*log.Log) error
		warns    bool
	}{
		"by the broker": {truncate: byBroker},
		"from outside":  {truncate: fromOutside, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			var lines kafkatest.LogBuffer
			b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(&lines, nil))}, t.TempDir()).MustStart()
			c := b.Dial()
			c.CreateTopic("a", 1)
			for range 40 { // more than the buffers of a connection hold
				kafkatest.WantCode(t, "a write", c.Produce("a", 0, oneRecord(t, strings.Repeat("v", 900_000))).ErrorCode, nil)
			}
			r := kafkatest.FetchRequest("a", 0, 0, 0)
			r.Version, r.MaxBytes, requested(r).PartitionMaxBytes = 12, 50<<20, 50<<20
			c.Send(r)
			var promised int32
			brokertest.Must(t, binary.Read(c.Conn, binary.BigEndian, &promised))

			brokertest.Must(t, test.truncate(b.Partition("a", 0).Log))
			if got, _ := io.Copy(io.Discard, c.Conn); got >= int64(promised) {
				t.Fatalf("all %d bytes of the response have arrived", promised)
			}
			b.Stop()
			if warns := strings.Contains(lines.String(), `level=WARN msg="connection ended"`); warns != test.warns {
				t.Errorf("the broker warns: %t, want %t. Its log:\n%s", warns, test.warns, lines.String())
			}
		})
	}
}
