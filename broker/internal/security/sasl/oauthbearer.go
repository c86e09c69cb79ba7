package sasl

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"gregor/broker/internal/security/sasl/oauth"
)

// validator checks a bearer token.
type validator interface {
	Validate(ctx context.Context, token string) (oauth.Bearer, error)
}

// bearerExchange is a login with OAUTHBEARER (RFC 7628). A token that is rejected takes a second step: the server sends
// a status, the client acknowledges it, and only then does the login fail.
type bearerExchange struct {
	ctx       context.Context // ends when the broker stops
	validator validator
	scope     string // the scopes that the validator requires
	rejection *Error
}

// Step reads n,[a=ID],^Aauth=Bearer TOKEN^A[KEY=VALUE^A]...^A. Extensions are allowed and have no effect, as in Kafka.
func (e *bearerExchange) Step(message []byte) ([]byte, *Identity, error) {
	if e.rejection != nil {
		return nil, nil, e.rejection
	}
	authorizationID, token, ok := parseBearerMessage(string(message))
	if !ok {
		return nil, nil, newError("Invalid OAUTHBEARER client first message", "", "malformed OAUTHBEARER message")
	}
	bearer, err := e.validator.Validate(e.ctx, token)
	if err != nil {
		status := e.status(err)
		e.rejection = newError(string(status), authorizationID, err.Error())
		return status, nil, nil
	}
	if authorizationID != "" && authorizationID != bearer.Name {
		return nil, nil, newError(messageImpersonation, bearer.Name, reasonImpersonation)
	}
	return []byte{}, &Identity{Name: bearer.Name, Expires: bearer.Expires}, nil
}

// Rejection returns the error with which a login is bound to fail, or nil. Many clients of OAUTHBEARER hang up as soon
// as they learn that their token is rejected, so that Step never returns the error.
func Rejection(e Exchange) *Error {
	if bearer, ok := e.(*bearerExchange); ok {
		return bearer.rejection
	}
	return nil
}

func (e *bearerExchange) status(err error) []byte {
	if !errors.Is(err, oauth.ErrScope) {
		return []byte(`{"status":"invalid_token"}`)
	}
	scope, _ := json.Marshal(e.scope) // a string cannot fail
	return []byte(`{"status":"insufficient_scope", "scope":` + string(scope) + "}")
}

func parseBearerMessage(message string) (authorizationID, token string, ok bool) {
	const separator = "\x01"
	header, pairs, _ := strings.Cut(message, ","+separator)
	id, hasHeader := strings.CutPrefix(header, "n,")
	pairs, complete := strings.CutSuffix(pairs, separator+separator)
	if !hasHeader || !complete {
		return "", "", false
	}
	if id != "" {
		if authorizationID, ok = attributeName(id, "a="); !ok {
			return "", "", false
		}
	}
	for pair := range strings.SplitSeq(pairs, separator) {
		if value, isAuth := strings.CutPrefix(pair, "auth="); isAuth {
			scheme, token, _ := strings.Cut(value, " ")
			return authorizationID, strings.TrimLeft(token, " "), strings.EqualFold(scheme, "Bearer")
		}
	}
	return "", "", false
}
