package access

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
)

// SaslHandshake (key 17), versions 0 and 1, and SaslAuthenticate (key 36), versions 0 to 2. No listener has SASL. As on
// a PLAINTEXT listener of Kafka, both get ILLEGAL_SASL_STATE and the connection stays open, so that a client configured
// for SASL reports an authentication error instead of an old or unreachable broker.

func handleSASLHandshake(context.Context, api.Request, *kmsg.SASLHandshakeRequest) kmsg.Response {
	resp := kmsg.NewPtrSASLHandshakeResponse()
	resp.ErrorCode = kerr.IllegalSaslState.Code
	return resp
}

func handleSASLAuthenticate(_ context.Context, req api.Request, _ *kmsg.SASLAuthenticateRequest) kmsg.Response {
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	text := fmt.Sprintf("listener %s does not use SASL: set security.protocol=PLAINTEXT in the client",
		req.Conn.Listener)
	resp.ErrorCode, resp.ErrorMessage = kerr.IllegalSaslState.Code, &text
	return resp
}
