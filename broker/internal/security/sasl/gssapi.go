package sasl

import (
	"errors"

	"gregor/broker/internal/security/sasl/gssapi"
	"gregor/broker/internal/security/sasl/replay"
	"gregor/internal/login/kerberos"
)

// gssapiExchange is a login with Kerberos (RFC 4752). The client sends its ticket, then an empty token if it has asked
// for the broker's proof, and then its answer to the offer of security layers.
type gssapiExchange struct {
	acceptor *gssapi.Acceptor
	client   kerberos.Principal
	context  *gssapi.Context // nil before the ticket
	offered  bool
}

func (e *gssapiExchange) Step(token []byte) ([]byte, *Identity, error) {
	response, id, err := e.step(token)
	if err != nil {
		const message = "Authentication failed during authentication due to invalid credentials with SASL mechanism GSSAPI"
		failure := newError(message, e.client.String(), err.Error())
		failure.Temporary = errors.Is(err, replay.ErrNotSaved) || errors.Is(err, replay.ErrNoHistory)
		return nil, nil, failure
	}
	return response, id, nil
}

func (e *gssapiExchange) step(token []byte) (response []byte, id *Identity, err error) {
	switch {
	case e.context == nil:
		if e.context, e.client, err = e.acceptor.Accept(token); err != nil {
			return nil, nil, err
		}
		if e.context.Reply != nil {
			return e.context.Reply, nil, nil
		}
	case e.offered:
		if err := e.context.Finish(token); err != nil {
			return nil, nil, err
		}
		// As in Kafka, the session outlives the ticket: older clients could not renew it.
		return []byte{}, &Identity{Name: e.context.User}, nil
	case len(token) > 0:
		return nil, nil, errors.New("the client has not accepted the broker's proof of its identity")
	}
	e.offered = true
	response, err = e.context.Offer()
	return response, nil, err
}
