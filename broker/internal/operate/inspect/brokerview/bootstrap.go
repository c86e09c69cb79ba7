package brokerview

import (
	"context"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
)

// Bootstrap is how a client reaches this broker.
type Bootstrap struct {
	Endpoint
	// Mechanisms are the SASL mechanisms of the listener, if it has any.
	Mechanisms []string
}

// ClientBootstrap returns the first listener of this broker that is not the one between brokers, or else that one.
func ClientBootstrap(ctx context.Context, c relay.Caller) (Bootstrap, error) {
	return relay.Ask(ctx, c, c.Cluster().Self, askBootstrap, struct{}{})
}

// bootstrap needs no right: every user of the console has to be told where to connect.
func (a *Reporter) bootstrap(_ context.Context, _ api.Request, _ struct{}) (Bootstrap, error) {
	all := endpointsOf(a.Listeners.Registered())
	i := max(slices.IndexFunc(all, func(e Endpoint) bool { return e.Listener != a.InterBrokerListener }), 0)
	b := Bootstrap{Endpoint: all[i]}
	if l := a.Listeners.SASL().Listener(b.Listener); l != nil {
		b.Mechanisms = l.Mechanisms()
	}
	return b, nil
}
