package integration_test

import (
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
)

func TestTransactionPageRights(t *testing.T) {
	security := webtest.NewSecurity(t, "admin", "alice")
	console := security.For(brokertest.Start(t, t.TempDir(), settings(security.Settings...)...))
	admin, alice := console.Broker.DialAs("admin"), console.As("alice")
	admin.CreateTopic("orders", 1)
	admin.CreateTopic("salaries", 1)
	p := begin(admin, "payroll")
	write(p, "orders", 0, "a")
	write(p, "salaries", 0, "b")
	allow := func(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) {
		req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:alice", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}}
		resp := kafkatest.Do[*kmsg.CreateACLsResponse](admin, 3, req)
		kafkatest.WantCode(t, "creating an ACL", resp.Results[0].ErrorCode, nil)
	}
	wantHidden := func(texts ...string) {
		t.Helper()
		alice.Get("/api/v1/transactions").Want(http.StatusOK).Without(texts...)
		alice.Get("/transactions").Want(http.StatusOK).Without(texts...)
	}
	address := admin.Conn.LocalAddr().String()

	wantHidden("orders", "salaries", "payroll", address)
	alice.Get("/api/v1/transactions/payroll/explain").Want(http.StatusForbidden)
	alice.Get("/api/v1/transactions/missing/explain").Want(http.StatusForbidden)

	allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "orders")
	if got := only(alice); got.Status != txnview.Unknown || got.ProducerID != -1 || got.Waiting != 1 {
		t.Errorf("with DESCRIBE on the topic: %+v", got)
	}
	wantHidden("salaries", "payroll", address)

	allow(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")
	if got := only(alice); got.Status != txnview.Open || got.ProducerID != p.Producer.ID || got.Command != "" {
		t.Errorf("with READ on the topic: %+v", got)
	}
	wantHidden("salaries", "payroll", address)
	if found := list(alice, "?q=payroll"); found.Total != 0 {
		t.Errorf("a search finds the hidden id: %+v", found)
	}

	allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTransactionalId, "payroll")
	alice.Get("/api/v1/transactions/payroll/explain").Want(http.StatusOK, "orders", address).Without("salaries")
}
