package relay

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/peers"
	"gregor/internal/protocol"
	"gregor/internal/sockerr"
)

// GatherTimeout is how long AskEach waits for another broker. A page is late by this much when a broker hangs.
const GatherTimeout = 2 * time.Second

// Unreachable is a broker that did not answer.
type Unreachable = protocol.Unreachable

// unsupportedError is the Unreachable of a broker that is running, but takes no questions.
type unsupportedError struct{ Unreachable }

func (e unsupportedError) Unwrap() error { return e.Unreachable }

func unreachable(broker int32, err error) error {
	switch {
	case errors.Is(err, peers.ErrLeft):
		return Unreachable{Broker: broker, Reason: "it is not registered in the cluster"}
	case errors.Is(err, peers.ErrUnsupported):
		return unsupportedError{Unreachable{Broker: broker, Reason: "it runs Apache Kafka or an older gregor", Unsupported: true}}
	case errors.Is(err, context.DeadlineExceeded):
		return Unreachable{Broker: broker, Reason: "the request timed out"}
	case errors.Is(err, sockerr.Refused):
		return Unreachable{Broker: broker, Reason: "it refuses connections"}
	case errors.Is(err, io.EOF), errors.Is(err, sockerr.Reset), errors.Is(err, sockerr.Aborted):
		return Unreachable{Broker: broker, Reason: "it has closed the connection"}
	}
	return Unreachable{Broker: broker, Reason: err.Error()}
}

// Ask puts a question to one broker. The error is an Unreachable if that broker did not answer. Otherwise it is the
// error of the answer, of which only Kafka's code and the message travel between brokers. If ctx has no deadline,
// another broker is given cluster.RequestTimeout.
func Ask[In, Out any](ctx context.Context, c Caller, broker int32, q Question[In, Out], in In) (out Out, err error) {
	if broker == c.Cluster().Self {
		f, ok := c.registry.get(string(q)).typed.(func(context.Context, api.Request, In) (Out, error))
		if !ok {
			return out, c.registry.unknown(string(q))
		}
		return f(ctx, c.Request(), in)
	}
	body, err := json.Marshal(in)
	if err == nil {
		body, err = c.askRemote(ctx, broker, string(q), body)
	}
	if err == nil {
		err = protocol.DecodeAnswer(body, &out)
	}
	return out, err
}

func (c Caller) askRemote(ctx context.Context, broker int32, name string, body []byte) ([]byte, error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cluster.RequestTimeout)
		defer cancel()
	}
	user := c.principal()
	answer, err := c.registry.config.Peers.Request(ctx, broker, &protocol.QuestionRequest{
		Name: name, Body: body,
		PrincipalType: user.Type, PrincipalName: user.Name, Address: c.conn.Remote.String(), ClientID: c.clientID,
	})
	if errors.Is(err, context.Canceled) {
		return nil, err
	}
	if err != nil {
		return nil, unreachable(broker, err)
	}
	resp := answer.(*protocol.QuestionResponse)
	c.registry.throttles.extend(c.client(), time.Duration(resp.ThrottleMillis)*time.Millisecond)
	switch code := kerr.TypedErrorForCode(resp.ErrorCode); code {
	case nil:
		return resp.Body, nil
	case kerr.UnsupportedVersion, kerr.PrincipalDeserializationFailure: // no verdict on the user's question
		return nil, Unreachable{Broker: broker, Reason: resp.ErrorMessage, Unsupported: code == kerr.UnsupportedVersion}
	default:
		return nil, Refuse(code, decodeAdvice(resp.ErrorMessage, resp.Body))
	}
}

// Reply is the answer of one broker.
type Reply[Out any] struct {
	Broker int32
	Value  Out
}

// AskAll is AskEach for all live brokers, with the same parameters for each.
func AskAll[In, Out any](
	ctx context.Context, c Caller, q Question[In, Out], in In,
) ([]Reply[Out], []Unreachable, error) {
	return AskEach(ctx, c, c.Cluster().IDs(), q, func(int32) In { return in })
}

// AskEach puts a question to several brokers at once, and returns their replies in the order given. Brokers that do
// not answer within GatherTimeout are listed as silent; that list is never nil. If an answer is an error, such as a
// denial, AskEach returns the first one.
func AskEach[In, Out any](
	ctx context.Context, c Caller, brokers []int32, q Question[In, Out], in func(broker int32) In,
) ([]Reply[Out], []Unreachable, error) {
	values, errs := make([]Out, len(brokers)), make([]error, len(brokers))
	limited, cancel := context.WithTimeout(ctx, GatherTimeout)
	defer cancel()
	var others sync.WaitGroup
	self, own := c.Cluster().Self, -1
	for i, broker := range brokers {
		if broker == self {
			own = i
			continue
		}
		params := in(broker)
		others.Go(func() { values[i], errs[i] = Ask(limited, c, broker, q, params) })
	}
	if own >= 0 {
		values[own], errs[own] = Ask(ctx, c, self, q, in(self))
	}
	others.Wait()

	replies, silent := make([]Reply[Out], 0, len(brokers)), []Unreachable{}
	for i, err := range errs {
		if s, ok := errors.AsType[Unreachable](err); ok {
			silent = append(silent, s)
		} else if err != nil {
			return nil, nil, err
		} else {
			replies = append(replies, Reply[Out]{brokers[i], values[i]})
		}
	}
	return replies, silent, nil
}
