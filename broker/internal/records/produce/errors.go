package produce

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/log/batch"
	"gregor/log/producer"
)

// result is the response for one partition.
type result = kmsg.ProduceResponseTopicPartition

// setError puts err into a result: its code, its text and, for version 8 and later, the records it names (KIP-467).
func setError(res *result, err error) {
	kafka := kafkaerr.Of(err)
	res.ErrorCode = kafka.Code
	res.BaseOffset, res.LogAppendTime = -1, -1
	res.ErrorRecords = nil
	text := err.Error()
	if err != error(kafka) {
		res.ErrorMessage = &text
	}
	var records *batch.RecordError
	if !errors.As(err, &records) {
		return
	}
	for i := range records.Records {
		e := kmsg.NewProduceResponseTopicPartitionErrorRecord()
		e.RelativeOffset = records.Records[i].Index
		e.ErrorMessage = &records.Records[i].Message
		res.ErrorRecords = append(res.ErrorRecords, e)
	}
}

// reportsLogStart reports whether Kafka sends the log start offset with an error of an append. It does when the log
// rejects the records or their sequence, so that a producer can tell retention from data loss.
func reportsLogStart(err error) bool {
	if errors.Is(err, batch.ErrShort) || errors.Is(err, batch.ErrMagic) {
		return false
	}
	return errors.Is(err, batch.ErrInvalid) || errors.Is(err, batch.ErrTimestamp) ||
		errors.Is(err, batch.ErrFormat) || errors.Is(err, producer.ErrOutOfOrder) ||
		errors.Is(err, producer.ErrFenced) || errors.Is(err, producer.ErrInvalidTxnState)
}
