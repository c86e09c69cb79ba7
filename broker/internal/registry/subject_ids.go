package registry

import (
	"context"
	"net/netip"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/registry/store"
	"gregor/broker/internal/registry/validation"
)

const subjectQuestion = relay.Question[validation.Query, reply[[]validation.ID]]("registry.leader.subject")

// subjectIDs implements validation.Source with the rights of this broker.
func (s *Service) subjectIDs(ctx context.Context, q validation.Query) ([]validation.ID, error) {
	self := s.config.Validation.NewCaller(api.Principal{}, netip.AddrPort{})
	return atLeader(ctx, s.config.Store, true, func(leader int32) (reply[[]validation.ID], error) {
		if leader == self.Cluster().Self {
			return s.listSubject(ctx, q)
		}
		return whileLeading(ctx, s.config.Store, leader, true, func(ctx context.Context) (reply[[]validation.ID], error) {
			return relay.Ask(ctx, self, leader, subjectQuestion, q)
		})
	})
}

func (s *Service) answerSubject(
	ctx context.Context, req api.Request, q validation.Query,
) (reply[[]validation.ID], error) {
	if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
		return reply[[]validation.ID]{}, err
	}
	return s.listSubject(ctx, q)
}

func (s *Service) listSubject(ctx context.Context, q validation.Query) (reply[[]validation.ID], error) {
	return withView(ctx, s, func(ctx context.Context, view store.View) (ids []validation.ID, err error) {
		for _, schema := range s.schemasFor(ctx, view.State(), q) {
			ids = append(ids, validation.ID{Number: schema.ID, GUID: schema.GUID})
			for _, alias := range schema.Aliases {
				ids = append(ids, validation.ID{Number: schema.ID, GUID: alias})
			}
		}
		if err := ctx.Err(); err != nil { // the list may be incomplete
			return nil, err
		}
		if q.Confirm {
			err = view.Confirm(ctx)
		}
		return ids, err
	})
}

func (s *Service) schemasFor(ctx context.Context, state *model.State, q validation.Query) (schemas []*model.Schema) {
	if q.Subject != "" {
		for _, v := range state.Versions(q.Subject, model.Live) {
			schemas = append(schemas, v.Schema)
		}
		return schemas
	}
	for _, id := range q.Numbers {
		schemas = append(schemas, state.ByID(model.DefaultContext, id))
	}
	for _, guid := range q.GUIDs {
		schemas = append(schemas, state.ByGUID(guid)...)
	}
	return slices.DeleteFunc(schemas, func(schema *model.Schema) bool {
		return schema == nil || schema.Context != model.DefaultContext ||
			!s.comparer.NamedAfterRecord(ctx, state, schema, q.Prefix)
	})
}
