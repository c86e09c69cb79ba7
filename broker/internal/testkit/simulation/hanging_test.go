//go:build simulation

package simulation

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log/batch"
)

func TestOnlyADecisionWithTheNextEpochIsAnOutcome(t *testing.T) {
	for _, test := range []struct {
		stored kmsg.TxnMetadataValue
		want   bool
	}{
		{kmsg.TxnMetadataValue{ProducerID: 1, ProducerEpoch: 6, State: kmsg.TransactionStatePrepareCommit}, true},
		{kmsg.TxnMetadataValue{ProducerID: 1, ProducerEpoch: 6, State: kmsg.TransactionStateCompleteAbort}, true},
		{kmsg.TxnMetadataValue{ProducerID: 1, ProducerEpoch: 6, State: kmsg.TransactionStateOngoing}, false},
		{kmsg.TxnMetadataValue{ProducerID: 1, ProducerEpoch: 7, State: kmsg.TransactionStateCompleteCommit}, false},
		{kmsg.TxnMetadataValue{ProducerID: 2, ProducerEpoch: 6, State: kmsg.TransactionStateCompleteCommit}, false},
	} {
		var builder batch.Builder
		builder.Reset(batch.Options{})
		builder.Append(0, []byte("expired"), nil)
		builder.Append(0, []byte("writer"), test.stored.AppendTo(nil))
		states, err := builder.Finish(nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := hasOutcome(states, 1, 5); got != test.want || err != nil {
			t.Errorf("%+v: got %t and the error %v", test.stored, got, err)
		}
	}
}
