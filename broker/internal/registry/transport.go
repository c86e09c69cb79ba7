package registry

import (
	"context"

	"gregor/broker/internal/core/relay"
	"gregor/internal/protocol/registryapi"
)

// question is answered by every broker, which forwards it to the leader if it has to.
const question = relay.Question[registryapi.Request, registryapi.Response](registryapi.Question)

// Transport sends REST requests to the registry as the user that c stands for. Responses must not be modified.
func Transport(c relay.Caller) registryapi.Transport {
	return func(ctx context.Context, in registryapi.Request) (registryapi.Response, error) {
		return relay.Ask(ctx, c, c.Cluster().Self, question, in)
	}
}
