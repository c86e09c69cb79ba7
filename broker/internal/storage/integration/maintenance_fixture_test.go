package integration_test

import (
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
)

func manager(b *brokertest.Broker) *maintenance.Manager {
	return brokertest.Part[*maintenance.Manager](b)
}
