package fetch

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestADamagedBatchNamesNoMethodOfTheClient(t *testing.T) {
	wrongCRC := kmsg.RecordBatch{Length: 49, Magic: 2, CRC: 1}
	raw := kmsg.NewFetchResponseTopicPartition()
	raw.RecordBatches = wrongCRC.AppendTo(nil)
	_, _, err := Partition{Topic: "orders"}.decode(&raw, 0)
	if !errors.Is(err, ErrUnreadable) || !strings.Contains(err.Error(), "crc") || strings.Contains(err.Error(), "SetOffsets") {
		t.Errorf("got %v, want only the cause", err)
	}
}
