package protocol

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kafka's tools abort with InitProducerId or WriteTxnMarkers, which hit whatever transaction is open when they arrive.
// These tagged fields restrict an abort to the transaction that an operator has seen: gregor responds with
// INVALID_TXN_STATE if another one is open, and gives out no new producer. Apache Kafka ignores the fields.

const (
	// impossible is neither a start time nor an offset. It stands for a field that cannot be read.
	impossible = -2
)

// AbortRequest returns the request for the transaction whose start time DescribeTransactions has given. Only versions 2
// to 5 carry that time.
func AbortRequest(id string, started int64) *kmsg.InitProducerIDRequest {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = &id
	req.TransactionTimeoutMillis = 1 // no transaction follows, and every broker's limit allows this
	req.UnknownTags.Set(AbortConditionTag, binary.BigEndian.AppendUint64(nil, uint64(started)))
	return req
}

// AbortStarted returns the start time in a request, or 0 for an ordinary InitProducerId.
func AbortStarted(req *kmsg.InitProducerIDRequest) (started int64) {
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag != AbortConditionTag {
			return
		}
		if started = impossible; len(value) == 8 && binary.BigEndian.Uint64(value) != 0 {
			started = int64(binary.BigEndian.Uint64(value))
		}
	})
	return started
}

// HangingAbort is a hanging transaction in one partition, as DescribeProducers has described it.
type HangingAbort struct {
	StartOffset  int64
	LastSequence int32
}

// Restrict makes a request, from version 1 on, write its marker only if the transaction is unchanged.
func (h HangingAbort) Restrict(req *kmsg.WriteTxnMarkersRequest) {
	req.UnknownTags.Set(AbortConditionTag, kbin.AppendInt32(kbin.AppendInt64(nil, h.StartOffset), h.LastSequence))
}

// AbortCondition returns the transaction that a request is restricted to, or nil.
func AbortCondition(req *kmsg.WriteTxnMarkersRequest) (h *HangingAbort) {
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag != AbortConditionTag {
			return
		}
		r := kbin.Reader{Src: value}
		if h = (&HangingAbort{r.Int64(), r.Int32()}); !r.Ok() {
			h.StartOffset = impossible
		}
	})
	return h
}
