package integration_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
)

// Quotas survive a restart, also under names that the metadata has to escape.
func TestQuotasAreKept(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	r := kmsg.NewPtrAlterClientQuotasRequest()
	user, id, ip := "a user/ü", "c*1", "10.0.0.1"
	for _, parts := range [][]kmsg.AlterClientQuotasRequestEntryEntity{
		{{Type: "user", Name: &user}, {Type: "client-id", Name: &id}}, {{Type: "user"}},
		{{Type: "client-id", Name: &id}}, {{Type: "ip", Name: &ip}},
	} {
		key := quota.Produce
		if parts[0].Type == "ip" {
			key = quota.Connection
		}
		r.Entries = append(r.Entries, kmsg.AlterClientQuotasRequestEntry{Entity: parts,
			Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: key.String(), Value: 1 << 30}}})
	}
	for version := int16(0); version <= 1; version++ {
		for i, e := range kafkatest.Do[*kmsg.AlterClientQuotasResponse](c, version, r).Entries {
			if e.ErrorCode != 0 {
				t.Fatalf("v%d entry %d: error %d %s", version, i, e.ErrorCode, *e.ErrorMessage)
			}
		}
	}
	want := []string{
		"client-id=c*1 producer_byte_rate 1.073741824e+09", "ip=10.0.0.1 connection_creation_rate 1.073741824e+09",
		"user=<default> producer_byte_rate 1.073741824e+09",
		"user=a user/ü client-id=c*1 producer_byte_rate 1.073741824e+09",
	}
	if got := c.Quotas(); !slices.Equal(got, want) {
		t.Errorf("described %q, want %q", got, want)
	}
	b.Stop()
	c = brokertest.Start(t, dir).Dial()
	if got := c.Quotas(); !slices.Equal(got, want) {
		t.Errorf("after a restart %q, want %q", got, want)
	}
	for i := range r.Entries {
		r.Entries[i].Ops[0].Remove = true
	}
	kafkatest.Do[*kmsg.AlterClientQuotasResponse](c, 1, r)
	if got := c.Quotas(); len(got) != 0 {
		t.Errorf("after all were removed %q", got)
	}
}

// The messages are those of Kafka 4.4.0.
func TestQuotaRefusals(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	type entity = []kmsg.AlterClientQuotasRequestEntryEntity
	u, ip, empty, odd := "u", "10.0.0.1", "", "not an ip!"
	for _, tc := range []struct {
		parts entity
		key   string
		value float64
		want  string
	}{
		{nil, "producer_byte_rate", 1, "Invalid empty client quota entity"},
		{entity{{Type: "user", Name: &empty}}, "producer_byte_rate", 1, "Empty user not supported"},
		{entity{{Type: "group", Name: &u}}, "producer_byte_rate", 1, "Unhandled client quota entity type: group"},
		{entity{{Type: "user", Name: &u}, {Type: "ip", Name: &ip}}, "producer_byte_rate", 1,
			"Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId"},
		{entity{{Type: "ip", Name: &odd}}, "connection_creation_rate", 1,
			"not an ip! is not a valid IP address; host names are not looked up here"},
		{entity{{Type: "ip", Name: &ip}}, "producer_byte_rate", 1, "Invalid configuration key producer_byte_rate"},
		{entity{{Type: "user", Name: &u}}, "nothing", 1, "Invalid configuration key nothing"},
		{entity{{Type: "user", Name: &u}}, "producer_byte_rate", 0, "Quota producer_byte_rate must be greater than 0"},
		{entity{{Type: "user", Name: &u}}, "producer_byte_rate", 1.5,
			"producer_byte_rate cannot be a fractional value."},
	} {
		r := kmsg.NewPtrAlterClientQuotasRequest()
		r.Entries = append(r.Entries, kmsg.AlterClientQuotasRequestEntry{Entity: tc.parts,
			Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: tc.key, Value: tc.value}}})
		got := kafkatest.Do[*kmsg.AlterClientQuotasResponse](c, 1, r).Entries[0]
		if got.ErrorCode != kerr.InvalidRequest.Code || got.ErrorMessage == nil || *got.ErrorMessage != tc.want {
			t.Errorf("%s: error %d %v, want %q", tc.key, got.ErrorCode, got.ErrorMessage, tc.want)
		}
	}
	if got := c.Quotas(); len(got) != 0 {
		t.Errorf("set all the same: %q", got)
	}
}

func TestQuotaRemovalKeepsScramCredentials(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.SetScram("u")
	r := kmsg.NewPtrAlterClientQuotasRequest()
	r.Entries = []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("u")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "SCRAM-SHA-256", Remove: true}},
	}}
	if code := kafkatest.Do[*kmsg.AlterClientQuotasResponse](c, 1, r).Entries[0].ErrorCode; code != 0 {
		t.Errorf("removal: error %d", code)
	}
	if got := c.ScramUsers(); got != "u:1/4096" {
		t.Errorf("credentials are %q", got)
	}
}
