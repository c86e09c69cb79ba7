package broker

import (
	"context"

	"gregor/broker/config"
	"gregor/broker/internal/kafkatest"
	"gregor/wire"
)

const (
	txnFeature           = kafkatest.TransactionVersion
	featureSafeDowngrade = kafkatest.SafeDowngrade
)

func gaugeData(name string, v float64) []byte { return kafkatest.GaugeData(name, v) }

func (m clientMetricsBridge) set(name string, keys map[string]string, _ config.ClientMetrics) {
	m.Subscriptions.Alter(context.Background(), name, false, func(map[string]string) (map[string]string, error) { return keys, nil })
}

func (b *Broker) address(conn *wire.ConnInfo) (string, int32) {
	n, _ := b.listeners.Node(conn, b.nodeID)
	return n.Host, n.Port
}
