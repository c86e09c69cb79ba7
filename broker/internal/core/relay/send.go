package relay

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
	"gregor/internal/protocol/traits"
	"gregor/wire"
)

// encodedRequest is a Kafka request without its header.
type encodedRequest struct {
	Key, Version int16
	Body         []byte
	Authorized   bool   `json:",omitempty"` // see Caller.Authorized
	Listener     string `json:",omitempty"` // see Caller.OnListener
}

// forwardRequest runs a Kafka request and answers with the encoded response.
const forwardRequest = Question[encodedRequest, []byte]("kafka.request")

// ForwardedKey returns the key of the Kafka request that a question carries, if it does. The body may be nil.
func ForwardedKey(body kmsg.Request) (key int16, forwarded bool) {
	var in struct{ Key int16 }
	q, ok := body.(*protocol.QuestionRequest)
	if !ok || q.Name != string(forwardRequest) || json.Unmarshal(q.Body, &in) != nil {
		return 0, false
	}
	return in.Key, true
}

// Send runs a Kafka request on a broker and returns its response, whose error codes the caller has to look at. The
// request is sent at its own version if that is above 0, and otherwise at the highest that this broker supports. The
// error is an Unreachable if the broker did not answer; a change may then have been made or not.
func Send[R kmsg.Response](ctx context.Context, c Caller, broker int32, req kmsg.Request) (resp R, err error) {
	if req.GetVersion() == 0 {
		_, highest, _ := c.registry.config.Router.Supports(req.Key())
		req.SetVersion(min(highest, req.MaxVersion()))
	}
	answer, err := Forward(ctx, c, broker, req)
	if errors.As(err, new(unsupportedError)) && c.Request().Unrestricted() {
		// Without ACLs it does not matter in whose name Apache Kafka gets the request.
		if answer, err = c.registry.config.Peers.Request(ctx, broker, req); err != nil {
			err = unreachable(broker, err)
		}
	}
	if err != nil {
		return resp, err
	}
	return answer.(R), nil
}

// Forward is Send for a client's own request. It keeps a version of 0, and never sends it in this broker's name.
func Forward(ctx context.Context, c Caller, broker int32, req kmsg.Request) (kmsg.Response, error) {
	encoded, err := encode(req)
	if err != nil {
		return nil, err
	}
	in := encodedRequest{req.Key(), req.GetVersion(), encoded, c.authorized, c.listener}
	body, err := Ask(ctx, c, broker, forwardRequest, in)
	if err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	return resp, resp.ReadFrom(body)
}

// encode returns the body of a request, and refuses the strings that a connection would refuse.
func encode(req kmsg.Request) ([]byte, error) {
	encoded := req.AppendTo([]byte{})
	if encoded == nil {
		return nil, kafkaerr.New(kerr.InvalidRequest, "a name or value is longer than 32767 bytes; use a shorter one")
	}
	return encoded, nil
}

// SendToController is Send to the active controller.
func SendToController[R kmsg.Response](ctx context.Context, c Caller, req kmsg.Request) (resp R, err error) {
	controller := c.Cluster().Controller
	if controller < 0 {
		return resp, kafkaerr.New(kerr.NotController, "the cluster has no controller at the moment; try again")
	}
	return Send[R](ctx, c, controller, req)
}

// Coordinator returns the broker that coordinates a group (key type 0) or a transactional id (key type 1).
func Coordinator(ctx context.Context, c Caller, keyType int8, key string) (int32, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorType, req.CoordinatorKeys = keyType, []string{key}
	resp, err := Send[*kmsg.FindCoordinatorResponse](ctx, c, c.Cluster().Self, req)
	if err != nil {
		return -1, err
	}
	found := resp.Coordinators[0]
	return found.NodeID, ErrorOf(found.ErrorCode, found.ErrorMessage)
}

// ErrorOf returns the error that a code and a message in a Kafka response stand for, or nil for code 0.
func ErrorOf(code int16, message *string) error {
	switch k := kerr.TypedErrorForCode(code); {
	case k == nil:
		return nil
	case message == nil || *message == "":
		return k
	default:
		return kafkaerr.New(k, "%s", *message)
	}
}

// serveForwarded does for one request what a connection does.
func (r *Registry) serveForwarded(ctx context.Context, sender api.Request, in encodedRequest) ([]byte, error) {
	low, high, _ := r.config.Router.Supports(in.Key)
	body := kmsg.RequestForKey(in.Key)
	if !traits.IsForwardable(in.Key) || in.Version < low || in.Version > min(high, body.MaxVersion()) {
		return nil, kafkaerr.New(kerr.UnsupportedVersion, "%s version %d cannot be forwarded",
			kmsg.NameForKey(in.Key), in.Version)
	}
	body.SetVersion(in.Version)
	if err := body.ReadFrom(in.Body); err != nil {
		return nil, kafkaerr.New(kerr.InvalidRequest, "the forwarded %s is incomplete", kmsg.NameForKey(in.Key))
	}
	if _, err := encode(body); err != nil {
		return nil, err
	}
	c := r.Caller(sender)
	c.conn.Listener = cmp.Or(in.Listener, c.conn.Listener)
	c.unrestricted = c.unrestricted || in.Authorized
	if in.Authorized && kmsg.Key(in.Key) == kmsg.Produce { // the router charges no unrestricted request
		r.charge(sender, quota.Produce, float64(len(in.Body)))
	}
	return c.run(ctx, body, len(in.Body))
}

// run passes a request of the given size through the router, and returns the encoded response.
func (c Caller) run(ctx context.Context, body kmsg.Request, size int) ([]byte, error) {
	r, woken := c.registry, make(chan struct{}, 1)
	handle := r.config.Router.Handle
	if c.unrestricted {
		handle = r.config.Router.HandleOwn
	}
	reply := handle(ctx, c.wireRequest(body, size, func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	}))
	if reply.Pending != nil {
		r.throttles.extend(c.client(), reply.Mute)
		var err error
		if reply, err = await(ctx, reply.Pending, woken); err != nil {
			return nil, err
		}
	}
	r.throttles.extend(c.client(), reply.Mute)
	if reply.Body == nil {
		return nil, fmt.Errorf("%s has no response: %s", kmsg.NameForKey(body.Key()), reply.Close)
	}
	var out wire.Payload
	reply.Body.Encode(&out, body.GetVersion())
	return out.Flatten()
}

// await polls p under the rules of wire.Pending.
func await(ctx context.Context, p wire.Pending, woken <-chan struct{}) (wire.Reply, error) {
	for {
		ended := ctx.Err()
		if reply, ready := p.Poll(time.Now()); ready {
			return reply, nil
		}
		if ended != nil {
			p.Cancel()
			return wire.Reply{}, ended
		}
		var due <-chan time.Time
		if deadline := p.Deadline(); !deadline.IsZero() {
			due = time.After(time.Until(deadline))
		}
		select {
		case <-woken:
		case <-due:
		case <-ctx.Done():
		}
	}
}
