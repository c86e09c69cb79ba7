package txnabort

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
)

const (
	// impossible is neither a start time nor an offset. It stands for a field that cannot be read.
	impossible = -2
)

// Request returns the request for the transaction whose start time DescribeTransactions has given. Only versions 2 to
// 5 carry that time.
func Request(id string, started int64) *kmsg.InitProducerIDRequest {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = &id
	req.TransactionTimeoutMillis = 1 // no transaction follows, and every broker's limit allows this
	req.UnknownTags.Set(protocol.AbortConditionTag, binary.BigEndian.AppendUint64(nil, uint64(started)))
	return req
}

// Started returns the start time in a request, or 0 for an ordinary InitProducerId.
func Started(req *kmsg.InitProducerIDRequest) (started int64) {
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag != protocol.AbortConditionTag {
			return
		}
		if started = impossible; len(value) == 8 && binary.BigEndian.Uint64(value) != 0 {
			started = int64(binary.BigEndian.Uint64(value))
		}
	})
	return started
}

// Hanging is a hanging transaction in one partition, as DescribeProducers has described it.
type Hanging struct {
	StartOffset  int64
	LastSequence int32
}

// Restrict makes a request, from version 1 on, write its marker only if the transaction is unchanged.
func (h Hanging) Restrict(req *kmsg.WriteTxnMarkersRequest) {
	req.UnknownTags.Set(protocol.AbortConditionTag, kbin.AppendInt32(kbin.AppendInt64(nil, h.StartOffset), h.LastSequence))
}

// Condition returns the transaction that a request is restricted to, or nil.
func Condition(req *kmsg.WriteTxnMarkersRequest) (h *Hanging) {
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag != protocol.AbortConditionTag {
			return
		}
		r := kbin.Reader{Src: value}
		if h = (&Hanging{r.Int64(), r.Int32()}); !r.Ok() {
			h.StartOffset = impossible
		}
	})
	return h
}
