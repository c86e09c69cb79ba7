package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

// A controller that is cut off does not know that it was replaced, or which users have been added since.
func TestDeletingUserThatHasNotArrivedYet(t *testing.T) {
	z := brokertest.NewZooKeeper(t)
	session := z.Lagging()
	b := brokertest.NewMember(t, session, broker.Config{}, t.TempDir())
	brokertest.Replace(b, func(testhook.Cluster) testhook.Cluster { return testhook.Cluster{Paused: true} })
	b.MustStart().StoreConfig("/config/users/u", nil)
	session.Lag(t)
	keys := meta.EncodeConfig(map[string]string{"SCRAM-SHA-256": "any"})
	brokertest.Must(t, z.Multi(t.Context(), meta.SetOp("/config/users/u", keys, meta.AnyVersion)))

	r := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	r.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "u", Mechanism: 1}}
	if result := kafkatest.Do[*kmsg.AlterUserSCRAMCredentialsResponse](b.Dial(), 0, r).Results[0]; result.ErrorCode != 0 {
		t.Errorf("error %d, %s", result.ErrorCode, kafkatest.Text(result.ErrorMessage))
	}
}
