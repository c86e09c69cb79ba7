package maintenance_test

import (
	"testing"

	"go.uber.org/goleak"

	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func manager(b *brokertest.Broker) *maintenance.Manager {
	return brokertest.Part[*maintenance.Manager](b)
}
