package startstate

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/registry"
	"gregor/internal/admin"
	"gregor/internal/admin/declared"
	"gregor/internal/protocol"
	"gregor/internal/protocol/registryapi"
	"gregor/internal/schema/schemaclient"
)

// requestTimeout leaves a slow disk time for thousands of new partitions.
const requestTimeout = time.Minute

// transport is the admin.Cluster of the broker itself.
type transport struct {
	self  relay.Caller
	peers cluster.Client
}

func (t transport) Request(ctx context.Context, to admin.Target, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	live := t.self.Cluster()
	switch to.Role {
	case admin.AnyBroker:
		to.Broker = live.Self
	case admin.Controller:
		to.Broker = live.Controller
	}
	if to.Broker < 0 {
		return nil, kafkaerr.New(kerr.NotController, "the cluster has no controller")
	}
	if to.Broker == live.Self {
		return relay.SendLocal[kmsg.Response](ctx, t.self, req)
	}
	resp, err := t.peers.Request(ctx, to.Broker, req)
	if err != nil {
		return nil, kafkaerr.New(kerr.BrokerNotAvailable, "%v", err)
	}
	return resp, nil
}

func newTarget(self relay.Caller, pool cluster.Client) declared.Target {
	return declared.Target{
		Cluster: transport{self, pool},
		Registry: func(context.Context) (schemaclient.Client, error) {
			return schemaclient.Over(registry.Transport(self)), nil
		},
		Compare: func(ctx context.Context, asked []protocol.Credential) ([]protocol.CredentialMatch, error) {
			return relay.Ask(ctx, self, self.Cluster().Self, protocol.CompareCredentials, asked)
		},
	}
}

// mayPass reports whether an error is due to the condition of the cluster, and not to the file.
func mayPass(err error, clustered bool) bool {
	if refusal, ok := errors.AsType[*schemaclient.Refusal](err); ok {
		const tooManyRequests, serverError = 429, 500
		return refusal.Status == tooManyRequests || refusal.Status >= serverError && refusal.Code != registryapi.CodeOff
	}
	return kerr.IsRetriable(err) || declared.IsOvertaken(err) || errors.Is(err, context.DeadlineExceeded) ||
		errors.Is(err, kerr.BrokerNotAvailable) || errors.Is(err, kerr.UnknownServerError) || errors.Is(err, errHistory) ||
		clustered && errors.Is(err, kerr.InvalidReplicationFactor)
}
