package maintenance_test

import (
	"testing"

	"go.uber.org/goleak"

	"gregor/broker/internal/brokertest"
	"gregor/broker/internal/storage/maintenance"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func manager(b *brokertest.Broker) *maintenance.Manager {
	return brokertest.Part[*maintenance.Manager](b)
}
