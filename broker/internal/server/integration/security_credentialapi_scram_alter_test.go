package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// Rejections have the messages of Kafka 4.4.0 and change nothing. Credentials survive a restart and are not quotas.
func TestScramCredentials(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	type upsertion = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	type deletion = kmsg.AlterUserSCRAMCredentialsRequestDeletion
	alter := func(deletions []deletion, upsertions ...upsertion) string {
		r := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		r.Deletions, r.Upsertions = deletions, upsertions
		var all []string
		for _, res := range kafkatest.Do[*kmsg.AlterUserSCRAMCredentialsResponse](c, 0, r).Results {
			text := ""
			if res.ErrorMessage != nil {
				text = *res.ErrorMessage
			}
			all = append(all, fmt.Sprintf("%s %d %s", res.User, res.ErrorCode, text))
		}
		return strings.Join(all, "; ")
	}
	for _, tc := range []struct {
		deletions  []deletion
		upsertions []upsertion
		want       string
	}{
		{nil, []upsertion{kafkatest.ScramUpsertion("u", 1, 4096), kafkatest.ScramUpsertion("u", 2, 8192),
			kafkatest.ScramUpsertion("v/ü", 1, 16384)}, "u 0 ; v/ü 0 "},
		{nil, []upsertion{kafkatest.ScramUpsertion("", 1, 4096)}, " 93 Username must not be empty"},
		{nil, []upsertion{kafkatest.ScramUpsertion("w", 3, 4096)}, "w 33 Unknown SCRAM mechanism"},
		{nil, []upsertion{kafkatest.ScramUpsertion("w", 1, 4095)}, "w 93 Too few iterations"},
		{nil, []upsertion{kafkatest.ScramUpsertion("w", 1, 16385)}, "w 93 Too many iterations"},
		{[]deletion{{Name: "u", Mechanism: 1}}, []upsertion{kafkatest.ScramUpsertion("u", 1, 5000)},
			"u 92 A user credential cannot be altered twice in the same request"},
		{[]deletion{{Name: "w", Mechanism: 1}, {Name: "v/ü", Mechanism: 2}}, nil,
			"w 91 Attempt to delete a user credential that does not exist; v/ü 91 Attempt to " +
				"delete a user credential that does not exist"},
	} {
		if got := alter(tc.deletions, tc.upsertions...); got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
	const want = "u:1/4096 u:2/8192 v/ü:1/16384"
	if got := c.ScramUsers(); got != want {
		t.Errorf("described %q, want %q", got, want)
	}
	b.Stop()
	c = brokertest.Start(t, dir).Dial()
	if got := c.ScramUsers(); got != want {
		t.Errorf("after a restart %q, want %q", got, want)
	}
	if got := c.Quotas(); len(got) != 0 {
		t.Errorf("credentials are taken for quotas: %q", got)
	}
	if got := alter([]deletion{{Name: "u", Mechanism: 2}}); got != "u 0 " {
		t.Errorf("deleting: %q", got)
	}
	if got := c.ScramUsers(); got != "u:1/4096 v/ü:1/16384" {
		t.Errorf("after a deletion %q", got)
	}
	r := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, name := range []string{"u", "u", "x"} {
		r.Users = append(r.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	resp := kafkatest.Do[*kmsg.DescribeUserSCRAMCredentialsResponse](c, 0, r)
	if len(resp.Results) != 2 || resp.Results[0].ErrorCode != kerr.DuplicateResource.Code ||
		resp.Results[1].ErrorCode != kerr.ResourceNotFound.Code {
		t.Errorf("one twice and one that is not there: %+v", resp.Results)
	}
}
