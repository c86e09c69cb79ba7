package relay

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
)

// SendLocal runs a Kafka request on this broker, at the highest version that it supports. Unlike [Send], it also takes
// the requests that must not travel in another user's name, such as those for ACLs and credentials. So it must not be
// called by the answer to a question that other brokers can ask.
func SendLocal[R kmsg.Response](ctx context.Context, c Caller, req kmsg.Request) (resp R, err error) {
	_, highest, _ := c.registry.config.Router.Supports(req.Key())
	req.SetVersion(min(highest, req.MaxVersion()))
	encoded, err := encode(req)
	if err != nil {
		return resp, err
	}
	body, err := c.run(ctx, req, len(encoded))
	if err != nil {
		return resp, err
	}
	resp = req.ResponseKind().(R)
	return resp, resp.ReadFrom(body)
}

// IsRelayed reports whether a request comes from a [Caller], and not from a client's connection.
func IsRelayed(req api.Request) bool {
	if req.Conn == nil {
		return false
	}
	_, ok := req.Conn.Session.(identity)
	return ok
}
