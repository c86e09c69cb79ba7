package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime/debug"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/protocol"
	"gregor/wire"
)

const questionKey = kmsg.Key(protocol.QuestionKey)

// maxOwnQuestion limits the parameters of a question that does not come from another broker.
const maxOwnQuestion = 2 << 20

// Routes returns the route of the questions that arrive on connections.
func (r *Registry) Routes() []api.Route {
	return []api.Route{{Key: questionKey, Handle: r.handle}}
}

// handle answers on a goroutine of its own, so that the connection notices when the client leaves during a long scan.
func (r *Registry) handle(ctx context.Context, req api.Request) wire.Reply {
	q := req.Body.(*protocol.QuestionRequest)
	c, err := r.callerOf(req, q)
	if err != nil {
		return wire.Reply{Body: wire.Message(response(nil, err))}
	}
	ctx, cancel := context.WithCancel(ctx)
	p, wake := &pendingAnswer{cancel: cancel, done: make(chan struct{})}, req.Wake
	go func() {
		defer wake()
		defer close(p.done)
		resp := response(r.answer(ctx, c, q))
		delay := c.Throttled()
		resp.ThrottleMillis = int32(delay.Milliseconds())
		p.reply.Body = wire.Message(resp)
		if q.PrincipalType == "" { // the connection of another broker carries the questions of all its users
			p.reply.Mute = delay
		}
	}()
	return wire.Reply{Pending: p}
}

// callerOf returns the user whom a question is from.
func (r *Registry) callerOf(req api.Request, q *protocol.QuestionRequest) (Caller, error) {
	if q.PrincipalType == "" {
		if q.Name == string(forwardRequest) || len(q.Body) > maxOwnQuestion {
			return Caller{}, kafkaerr.New(kerr.InvalidRequest,
				"only brokers may forward requests, or send questions of more than %d bytes", maxOwnQuestion)
		}
		return r.Caller(req), nil
	}
	from, err := netip.ParseAddrPort(q.Address)
	switch listener, _ := r.config.Listener(); {
	case !r.config.Clustered || req.Conn.Listener != listener:
		err = errors.New("it takes them only on the inter-broker listener of a cluster")
	case err == nil:
		err = req.Check(api.ClusterAction, api.Cluster())
	}
	if err != nil {
		return Caller{}, kafkaerr.New(kerr.PrincipalDeserializationFailure,
			"it refuses questions on behalf of other users: %v", err)
	}
	user := api.Principal{Type: q.PrincipalType, Name: q.PrincipalName}
	return r.newCaller(user, net.TCPAddrFromAddrPort(from), q.ClientID), nil
}

func (r *Registry) answer(ctx context.Context, c Caller, q *protocol.QuestionRequest) (body []byte, err error) {
	a := r.get(q.Name)
	if a.encoded == nil {
		return nil, r.unknown(q.Name)
	}
	defer func() { // package wire contains the panics of its own goroutines only
		if cause := recover(); cause != nil {
			r.config.Logger.Error("answer panicked", "question", q.Name, "panic", cause, "stack", string(debug.Stack()))
			err = fmt.Errorf("answering %s failed; the broker's log has the details", q.Name)
		}
	}()
	return a.encoded(ctx, c.Request(), q.Body)
}

func response(body []byte, err error) *protocol.QuestionResponse {
	resp := &protocol.QuestionResponse{ErrorCode: kafkaerr.Code(err), Body: body}
	if message := kafkaerr.Message(err); message != nil {
		resp.ErrorMessage, resp.Body = *message, encodeAdvice(err)
	}
	return resp
}

// pendingAnswer is a wire.Pending for an answer that a goroutine is working on.
type pendingAnswer struct {
	cancel context.CancelFunc
	done   chan struct{}
	reply  wire.Reply // set before done is closed
}

func (p *pendingAnswer) Poll(time.Time) (wire.Reply, bool) {
	select {
	case <-p.done:
		p.cancel()
		return p.reply, true
	default:
		return wire.Reply{}, false
	}
}

func (*pendingAnswer) Deadline() time.Time { return time.Time{} }

func (p *pendingAnswer) Cancel() {
	p.cancel()
	<-p.done
}
