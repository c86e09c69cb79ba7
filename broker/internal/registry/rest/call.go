package rest

import (
	"context"
	"encoding/json/v2"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/registry/store"
	"gregor/internal/files/textfile"
)

// call is a request in progress.
type call struct {
	*API
	target
	ctx   context.Context
	view  store.View
	state *model.State
	req   api.Request
	body  []byte

	grantedBy string // see Result
	details   []any  // of a change, for the audit log
}

// MayRead reports whether the sender of req may see a subject and its schemas.
func MayRead(req api.Request, subject string) bool {
	return req.May(api.Describe, api.Topic(model.TopicOf(subject)))
}

func (c *call) mayRead(subject string) bool { return MayRead(c.req, subject) }

func (c *call) check(op kmsg.ACLOperation, subject string) error {
	return c.req.Check(op, api.Topic(model.TopicOf(subject)))
}

// checkRead lets the caller read a version of its own subjects, and one that those reference.
func (c *call) checkRead(k model.VersionKey) error {
	if c.mayRead(k.Subject) || c.state.ReferencedFrom(k, c.mayRead) {
		return nil
	}
	return c.check(api.Describe, k.Subject)
}

// referenced returns those of some versions that a subject references which the caller may read.
func (c *call) referenced(versions []*model.Version) []*model.Version {
	return slices.DeleteFunc(versions, func(v *model.Version) bool {
		return c.ctx.Err() != nil || !c.state.ReferencedFrom(v.VersionKey, c.mayRead)
	})
}

// inAnyContext searches the path's subject or, if the default context lacks it, those of its name in the others.
func (c *call) inAnyContext(search func(subject string) (*model.Version, error)) (*model.Version, error) {
	for _, subject := range c.state.InOtherContexts(c.subject) {
		// The client will ask for the id with the plain name too, and must then get the same schema.
		if v, err := search(subject); err == nil && c.state.Resolve(v.Schema.ID, c.subject) == v.Schema {
			return v, nil
		}
		if err := c.ctx.Err(); err != nil {
			return nil, err
		}
	}
	return search(c.subject)
}

// flag reads a boolean parameter. Python writes True.
func (c *call) flag(name string) bool { return strings.EqualFold(c.query.Get(name), "true") }

func (c *call) filter() model.Filter {
	switch {
	case c.flag("deletedOnly"):
		return model.OnlyDeleted
	case c.flag("deleted"):
		return model.All
	}
	return model.Live
}

// versionKey returns the version that the path names.
func (c *call) versionKey() (model.VersionKey, error) {
	n, err := strconv.ParseInt(c.number, 10, 32)
	if strings.EqualFold(c.number, "latest") {
		n = model.Latest
	} else if err != nil || n < 1 && n != model.Latest {
		return model.VersionKey{}, model.InvalidVersion.Errorf(
			"%.50q is not a version; use a number from 1 to 2147483647, or latest", c.number)
	}
	return model.VersionKey{Subject: c.subject, Number: int32(n)}, nil
}

// decode reads the body, which curl may have taken from a file. example shows its form in an error.
func (c *call) decode(into any, example string) error {
	body, err := textfile.Decode(c.body)
	if err == nil {
		err = json.Unmarshal([]byte(body), into)
	}
	if err == nil {
		return nil
	}
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		return model.BadRequest.Errorf("%.100q in the body has the wrong type; send %s", wrong.JSONPointer, example)
	}
	if len(c.body) == 0 {
		return model.BadRequest.Errorf("the body is empty; send %s", example)
	}
	return model.BadRequest.Errorf("the body is not JSON (%.200v); send %s", err, example)
}

// change stores what plan returns, and writes the audit log if that is anything.
func (c *call) change(plan func(store.IDs) ([]model.Record, error)) error {
	planned := false
	err := c.view.Change(c.ctx, func(ids store.IDs) ([]model.Record, error) {
		records, err := plan(ids)
		planned = err == nil && len(records) > 0
		return records, err
	})
	if planned && !errors.Is(err, store.ErrUnavailable) {
		c.audit.RegistryChange(c.req.Sender(), c.route.change, err, append([]any{"subject", c.subject}, c.details...)...)
	}
	return err
}

// checkRoom refuses to let the state grow beyond its limit.
func (c *call) checkRoom(size int) error {
	if used := c.state.Stats().Bytes; used+int64(size) > c.memory {
		return model.TooLarge.Errorf("the registry holds %d bytes, and gregor.registry.memory.bytes is %d; delete "+
			"schemas permanently, or raise that setting on every broker", used, c.memory)
	}
	return nil
}
