package kafkaerr_test

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

func TestErrorsOfAdminRequests(t *testing.T) {
	refused := kafkaerr.New(kerr.InvalidConfig, "key %s", "x")
	for _, tt := range []struct {
		err  error
		code int16
		text string
	}{
		{nil, 0, "<null>"},
		{refused, kerr.InvalidConfig.Code, "key x"},
		{fmt.Errorf("around: %w", refused), kerr.InvalidConfig.Code, "key x"},
		{kerr.UnknownTopicOrPartition, kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicOrPartition.Description},
		{fmt.Errorf("creating: %w", meta.ErrFailed), kerr.KafkaStorageError.Code, "creating: " + meta.ErrFailed.Error()},
		{fmt.Errorf("creating: %w", syscall.ENOSPC), kerr.KafkaStorageError.Code, "creating: " + syscall.ENOSPC.Error()},
		{errors.New("strange"), kerr.UnknownServerError.Code, "strange"},
	} {
		if got, shown := kafkaerr.Code(tt.err), kafkatest.Text(kafkaerr.Message(tt.err)); got != tt.code || shown != tt.text {
			t.Errorf("%v: code %d %q, want %d %q", tt.err, got, shown, tt.code, tt.text)
		}
	}
}
