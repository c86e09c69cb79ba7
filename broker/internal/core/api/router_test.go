package api

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/limits/quota"
	"gregor/wire"
)

// readOnly allows reading the topic "public" and nothing else.
type readOnly struct{}

func (readOnly) Permits(_ Request, op kmsg.ACLOperation, on Resource) bool {
	return op == Read && on == Topic("public")
}

func (a readOnly) Authorize(req Request, op kmsg.ACLOperation, on Resource) bool {
	return a.Permits(req, op, on)
}

func (readOnly) PermitsSome(_ Request, op kmsg.ACLOperation, t kmsg.ACLResourceType) bool {
	return op == Read && t == kmsg.ACLResourceTypeTopic
}

func routerTo(authorizer Authorizer, got *Request) *Router {
	r := NewRouter(quota.New(11, time.Second))
	r.SetAuthorizer(authorizer)
	r.Add(Route{Key: kmsg.Fetch, MaxVersion: 4, Handle: func(_ context.Context, req Request) wire.Reply {
		*got = req
		return wire.Reply{Silent: true}
	}})
	return r
}

func TestHandlersGetPrincipalAndAuthorizer(t *testing.T) {
	for _, c := range []struct {
		authorizer Authorizer
		on         Resource
		want       int32
	}{
		{nil, Topic("any"), 0xdf8},
		{nil, Group("any"), 0xd48},
		{nil, Cluster(), 0x1fa0},
		{readOnly{}, Topic("public"), 1 << kmsg.ACLOperationRead},
		{readOnly{}, Topic("private"), 0},
		{readOnly{}, Group("public"), 0},
	} {
		var req Request
		routerTo(c.authorizer, &req).Handle(t.Context(), &wire.Request{Key: kmsg.Fetch.Int16()})
		if got := req.Principal.String(); got != "User:ANONYMOUS" {
			t.Errorf("principal = %s", got)
		}
		if got := req.AuthorizedOperations(c.on); got != c.want {
			t.Errorf("%T on %v: operations = %#x, want %#x", c.authorizer, c.on, got, c.want)
		}
	}
}

func TestKeyWithoutRouteClosesTheConnection(t *testing.T) {
	r := routerTo(nil, new(Request))
	for _, key := range []int16{-1, 0, 2, math.MaxInt16} {
		if _, _, ok := r.Supports(key); ok || r.Handle(t.Context(), &wire.Request{Key: key}).Close == "" {
			t.Errorf("key %d is served", key)
		}
	}
}

func TestDispatchDoesNotAllocate(t *testing.T) {
	r, req := routerTo(nil, new(Request)), &wire.Request{Key: kmsg.Fetch.Int16()}
	if n := testing.AllocsPerRun(100, func() { r.Handle(t.Context(), req) }); n != 0 {
		t.Errorf("%v allocations per request", n)
	}
}

func TestSecondRouteForAKeyPanics(t *testing.T) {
	silent := func(context.Context, Request) wire.Reply { return wire.Reply{Silent: true} }
	for name, key := range map[string]kmsg.Key{"Kafka": kmsg.Metadata, "private": kmsg.MaxKey + 1} {
		t.Run(name, func(t *testing.T) {
			r := NewRouter(nil)
			r.Add(Route{Key: key, MaxVersion: 1, Handle: silent})
			defer func() {
				if got, want := fmt.Sprint(recover()), fmt.Sprintf("key %d ", key); !strings.Contains(got, want) {
					t.Errorf("panic = %s, want one that names %q", got, want)
				}
				if _, version, _ := r.Supports(key.Int16()); version != 1 {
					t.Errorf("the first route was replaced by one with version %d", version)
				}
			}()
			r.Add(Route{Key: key, MaxVersion: 2, Handle: silent})
		})
	}
}

func TestRouteWithoutTraitsPanics(t *testing.T) {
	defer func() {
		if got, want := fmt.Sprint(recover()), "internal/protocol/traits/table.go"; !strings.Contains(got, want) {
			t.Errorf("panic = %s, want one that names %s", got, want)
		}
	}()
	NewRouter(nil).Add(Route{Key: kmsg.Vote})
}
