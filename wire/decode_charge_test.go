package wire

import (
	"encoding/binary"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestProduceIsChargedForWhatItBecomes(t *testing.T) {
	batches, sets := frame(produceRequest(9, -1, 1<<20), 1)[4:], frame(produceRequest(2, -1, 1<<20), 1)[4:]
	if got := decodeCharge(batches); got != int64(len(batches)) {
		t.Errorf("batches are not copied, but %d bytes are charged %d", len(batches), got)
	}
	if got := decodeCharge(sets); got < 2*int64(len(sets)) {
		t.Errorf("message sets are copied, but %d bytes are charged %d", len(sets), got)
	}
	wide := produceRequest(9, -1, 1)
	wide.Topics[0].Partitions = make([]kmsg.ProduceRequestTopicPartition, 20_000)
	if got := decodeCharge(frame(wide, 1)[4:]); got < 20_000*partCost {
		t.Errorf("20,000 partitions are charged %d", got)
	}
}

func TestFrameThatCannotBeDecodedIsRefusedUnread(t *testing.T) {
	const largest = 128 << 10
	s, addr := running(t, Config{Handler: handlerFunc(echo), MaxDecodedBytes: largest * decodeCost})
	f := frame(metadataRequest(), 1)
	f = append(f, make([]byte, 4+largest-len(f))...)
	binary.BigEndian.PutUint32(f, largest)
	c := dial(t, addr)
	c.send(f)
	c.recvIDs(1)

	binary.BigEndian.PutUint32(f, largest+1)
	c.send(f[:4+minFrame])
	if _, err := c.Conn.Read(make([]byte, 1)); err != io.EOF || s.Stats().Closed[reasonBadFrame.String()] != 1 {
		t.Errorf("got %v, closed %v", err, s.Stats().Closed)
	}
}
