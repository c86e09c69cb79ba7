package rest

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net/http"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/registry/compare"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/registry/store"
	"gregor/broker/internal/security/audit"
	"gregor/internal/limits/budget"
	"gregor/internal/protocol/registryapi"
)

const (
	maxPath = 8 << 10
	// parseCost is how many times its size a body takes while its schema is compared and stored.
	parseCost = 32
	// freeBytes is what a request may take without the budget, so that small ones never wait.
	freeBytes = 128 << 10
)

// API is safe for concurrent use.
type API struct {
	routes   []route
	comparer *compare.Comparer
	memory   int64
	audit    *audit.Log
	// working bounds the requests in progress, wherever they have come in.
	working budget.Budget
	// retrying has locks by the hash of a subject, for registrations that another change has overtaken.
	retrying [64]chan struct{}
}

// New returns an API that lets the state grow to so many bytes.
func New(memory int64, server Server, comparer *compare.Comparer, audit *audit.Log) *API {
	a := &API{routes: append(routes(), server.routes()...), comparer: comparer, memory: memory, audit: audit}
	a.working.Limit = memory / 4
	for i := range a.retrying {
		a.retrying[i] = make(chan struct{}, 1)
	}
	return a
}

// Result is a response, and whether it may be cached.
type Result struct {
	registryapi.Response
	// GrantedBy is set for a lookup by id or GUID. Whoever may read that subject may get the same response.
	GrantedBy string `json:"granted_by,omitempty"`
}

// rawText is a body that is not encoded.
type rawText []byte

// AssertUnused is budget.Budget.AssertUnused.
func (a *API) AssertUnused() { a.working.AssertUnused("requests to the schema registry") }

// ServeStatic answers a request that needs no state, and reports false for any other.
func (a *API) ServeStatic(in registryapi.Request) (Result, bool) {
	t, err := a.find(in)
	if err != nil {
		return Failure(err), true
	}
	return success([]byte(t.route.fixed)), t.route.handle == nil
}

// Serve answers a request of req's sender. [Failure] turns its error into a response.
func (a *API) Serve(ctx context.Context, view store.View, req api.Request, in registryapi.Request) (Result, error) {
	t, err := a.find(in)
	if err != nil {
		return Result{}, err
	}
	if t.route.handle == nil {
		return success([]byte(t.route.fixed)), nil
	}
	lease := a.working.Lease()
	defer lease.Release()
	if need := t.route.memory + parseCost*len(in.Body); need > freeBytes && !lease.Grow(ctx, int64(need)) {
		return Result{}, ctx.Err()
	}
	c := &call{API: a, target: t, ctx: ctx, view: view, state: view.State(), req: req, body: in.Body}
	value, err := t.route.handle(c)
	body, raw := value.(rawText)
	if err == nil && !raw {
		body, err = encode(value)
	}
	result := success(body)
	result.GrantedBy = c.grantedBy
	return result, err
}

func success(body []byte) Result {
	return Result{Response: registryapi.Response{Status: http.StatusOK, Body: body}}
}

func encode(value any) ([]byte, error) {
	return json.Marshal(value, json.Deterministic(true), jsontext.AllowInvalidUTF8(true),
		jsontext.AllowDuplicateNames(true))
}

// Failure returns the response for an error.
func Failure(err error) Result {
	e, ok := errors.AsType[*model.Error](err)
	if !ok {
		e = &model.Error{Code: model.StoreFailed, Message: err.Error()}
	}
	if _, denied := errors.AsType[*api.Denial](err); denied {
		e.Code = model.Forbidden
	} else if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		e.Code, e.Message = model.TimedOut, "the request has timed out, and nothing was changed; try again"
	}
	return Result{Response: registryapi.Failure(int(e.Code), e.Message)}
}
