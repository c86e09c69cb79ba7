package raw

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ProducerID asks for the id of a new idempotent producer, whose epoch is 0. It retries while the broker waits for
// its next block of ids.
func (c *Conn) ProducerID() (int64, error) {
	for start := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		resp, err := c.Do(kmsg.NewPtrInitProducerIDRequest())
		if err != nil {
			return 0, err
		}
		producer := resp.(*kmsg.InitProducerIDResponse)
		err = kerr.ErrorForCode(producer.ErrorCode)
		if err == nil {
			return producer.ProducerID, nil
		}
		if !kerr.IsRetriable(err) || time.Since(start) > answerLimit {
			return 0, fmt.Errorf("InitProducerId: %w", err)
		}
	}
}

// SetProducer makes a batch that of an idempotent producer at epoch 0.
func SetProducer(batch []byte, id int64, sequence int32) {
	const idAt, epochAt, sequenceAt = 43, 51, 53
	be := binary.BigEndian
	be.PutUint64(batch[idAt:], uint64(id))
	be.PutUint16(batch[epochAt:], 0)
	be.PutUint32(batch[sequenceAt:], uint32(sequence))
	be.PutUint32(batch[crcFrom-4:], crc32.Checksum(batch[crcFrom:], crc32.MakeTable(crc32.Castagnoli)))
}
