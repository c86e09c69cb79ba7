package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// The member id is longer than the instance id that it is made from.
func TestJoinWithAMemberIDThatNoRecordCanHold(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, c := startConsumers(t)
		r := kafkatest.JoinRequest("g", "")
		r.InstanceID = new(strings.Repeat("x", grouprecord.MaxNameLength-9))
		kafkatest.WantCode(t, "join", kafkatest.Do[*kmsg.JoinGroupResponse](c, 9, r).ErrorCode, kerr.InvalidRequest)
	})
}
