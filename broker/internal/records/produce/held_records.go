package produce

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/log/batch"
	"gregor/wire"
)

// holdRecords copies the records of a request out of the connection's buffer, which is reused when the handler returns.
func holdRecords(body *kmsg.ProduceRequest) {
	size := 0
	for _, t := range body.Topics {
		for _, p := range t.Partitions {
			size += len(p.Records)
		}
	}
	free := make([]byte, size)
	for _, t := range body.Topics {
		for i, p := range t.Partitions {
			if p.Records != nil {
				n := copy(free, p.Records)
				t.Partitions[i].Records, free = free[:n:n], free[n:]
			}
		}
	}
}

// appendSpilled is appendPartition for a spilled request, of whose partitions in is the one with that number.
func (h *Handler) appendSpilled(
	req *request, t *replica.Topic, in kmsg.ProduceRequestTopicPartition, number int, mode appendMode, res *result,
) (err error) {
	size, conf := req.Spilled.Size(number), t.Config()
	if size <= wire.SpilledPrefix {
		return h.appendPartition(req, t, &in, nil, mode, res)
	}
	// A batch that its check would reject for its size must not take that much memory first.
	if req.Version >= batchVersion && !conf.Restoring && size > int(conf.MaxMessageBytes) {
		return fmt.Errorf("%w: %d bytes, max.message.bytes is %d", batch.ErrTooLarge, size, conf.MaxMessageBytes)
	}
	in.Records, err = req.Spilled.Load(number)
	defer req.Spilled.Unload()
	switch {
	case errors.Is(err, wire.ErrTooLargeToLoad):
		return fmt.Errorf("%w: %w", err, kerr.MessageTooLarge)
	case err != nil:
		return fmt.Errorf("reading the request back from its temporary file: %v: %w", err, kerr.KafkaStorageError)
	}
	return h.appendPartition(req, t, &in, nil, mode, res)
}

// recordsSize returns the size of the records of in, which has that number among the partitions of the request.
func (req *request) recordsSize(in *kmsg.ProduceRequestTopicPartition, number int) int {
	if req.Spilled != nil {
		return req.Spilled.Size(number)
	}
	return len(in.Records)
}
