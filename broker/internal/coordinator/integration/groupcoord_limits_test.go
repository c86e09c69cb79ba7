package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/testkit/kafkatest"
)

// The length of a string in a key has 16 bits. With a longer group id, the key would be that of another group.
func TestLongGroupIDCannotReachAnotherGroup(t *testing.T) {
	b, c := startConsumers(t)
	c.CommitOffset("g", "t", 1)
	const keyOfG = "g\x00\x01t\x00\x00\x00\x00"
	long := keyOfG + strings.Repeat("x", 1<<16+1-len(keyOfG))
	resp := kafkatest.Do[*kmsg.OffsetCommitResponse](c, 9, kafkatest.OffsetCommitRequest(long, "t", 0, 99))
	reload(b)
	if got := c.FetchOffset("g", "t").Offset; got != 1 {
		t.Errorf("the offset of the other group is %d", got)
	}
	kafkatest.WantCode(t, "commit", resp.Topics[0].Partitions[0].ErrorCode, kerr.InvalidGroupID)
	join := kafkatest.Do[*kmsg.JoinGroupResponse](c, 9, kafkatest.JoinRequest(long, ""))
	kafkatest.WantCode(t, "join", join.ErrorCode, kerr.InvalidGroupID)
}

func TestJoinWithTextsThatNoRecordCanHold(t *testing.T) {
	_, c := startConsumers(t)
	long := strings.Repeat("x", grouprecord.MaxNameLength+1)
	for what, change := range map[string]func(*kmsg.JoinGroupRequest){
		"protocol type": func(r *kmsg.JoinGroupRequest) { r.ProtocolType = long },
		"protocol":      func(r *kmsg.JoinGroupRequest) { r.Protocols[0].Name = long },
		"instance id":   func(r *kmsg.JoinGroupRequest) { r.InstanceID = new(long[10:]) }, // the member id is longer
	} {
		r := kafkatest.JoinRequest(what, "")
		change(r)
		kafkatest.WantCode(t, what, kafkatest.Do[*kmsg.JoinGroupResponse](c, 9, r).ErrorCode, kerr.InvalidRequest)
	}
}
