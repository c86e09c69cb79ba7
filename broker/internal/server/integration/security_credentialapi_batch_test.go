package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
)

func TestUsersAndQuotasOfARequestShareOneWrite(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	users, quotas := kmsg.NewPtrAlterUserSCRAMCredentialsRequest(), kmsg.NewPtrAlterClientQuotasRequest()
	for _, name := range []string{"a", "b"} {
		users.Upsertions = append(users.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: name, Mechanism: 1, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: make([]byte, 32),
		})
		quotas.Entries = append(quotas.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: &name}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}},
		})
	}
	for parent, request := range map[string]kmsg.Request{"/config/users/": users, "/config/clients/": quotas} {
		b.Call(0, request).Response()
		first, errFirst := b.Tree().Born(t.Context(), parent+"a")
		second, errSecond := b.Tree().Born(t.Context(), parent+"b")
		brokertest.Must(t, errFirst, errSecond)
		if first != second {
			t.Errorf("the nodes in %s were made by two writes", parent)
		}
	}
}
