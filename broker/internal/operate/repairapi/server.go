package repairapi

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/security/audit"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

// Config is what a Server uses.
type Config struct {
	NodeID   int32
	Sources  map[string]decision.Source // by the kind of their problem
	SetAside decision.Source
	Audit    *audit.Log
}

// Server answers the questions.
type Server struct {
	Config
	relay *relay.Registry

	deciding sync.Mutex

	mu       sync.Mutex
	lastRead *item
}

// item is an item with its id, and in the form that clients get.
type item struct {
	decision.Item
	shown protocol.RepairItem
}

// Register makes r answer the questions of gregor repair.
func Register(r *relay.Registry, c Config) {
	s := &Server{Config: c, relay: r}
	s.Sources = maps.Clone(c.Sources)
	s.Sources[protocol.SetAsideKind] = c.SetAside
	relay.Answer(r, protocol.ListRepairs, s.list)
	relay.AnswerWaiting(r, protocol.DecideRepair, s.decide)
	relay.Answer(r, protocol.ReadSetAside, s.read)
}

// find returns the items that f selects, and why there may be more.
func (s *Server) find(ctx context.Context, f protocol.RepairFilter) (items []*item, failures []string) {
	for _, kind := range slices.Sorted(maps.Keys(s.Sources)) {
		if f.Kind != "" && f.Kind != kind {
			continue
		}
		found, err := s.Sources[kind](ctx)
		if err != nil {
			failures = append(failures, fmt.Sprintf("%s: %v", kind, err))
		}
		for _, one := range found {
			if it := (&item{one, one.Shown(kind, &s.NodeID)}); f.Matches(&it.shown) {
				items = append(items, it)
			}
		}
	}
	return items, failures
}

func (it *item) isVisibleTo(req api.Request) bool {
	return (it.Topic == "" || req.May(api.Describe, api.Topic(it.Topic))) &&
		(it.Group == "" || req.May(api.Describe, api.Group(it.Group)))
}

// list needs DESCRIBE on the cluster, except for the losses of groups, which their owners settle.
func (s *Server) list(ctx context.Context, req api.Request, f protocol.RepairFilter) (list protocol.Repairs, _ error) {
	if f.Group != "" {
		f.Kind = cmp.Or(f.Kind, problem.UnreadDeleted.Name)
	}
	denied := checkKind(req, f.Kind)
	if denied != nil && f.Kind != "" {
		return list, denied
	}
	if denied != nil {
		f.Kind = problem.UnreadDeleted.Name
	}
	// The filter applies only to visible items, or the number of hidden ones would give their names away.
	var items []*item
	items, list.Failures = s.find(ctx, protocol.RepairFilter{Kind: f.Kind})
	if denied != nil {
		list.Failures = append(list.Failures, denied.Error())
	}
	for _, it := range items {
		switch {
		case !it.isVisibleTo(req):
			list.Hidden++
		case !f.Matches(&it.shown):
		case len(list.Items) == protocol.MaxRepairItems:
			list.Omitted++
		default:
			list.Items = append(list.Items, it.shown)
		}
	}
	return list, nil
}

func checkKind(req api.Request, kind string) error {
	if kind == problem.UnreadDeleted.Name {
		return nil
	}
	return req.Check(api.Describe, api.Cluster())
}

func (s *Server) decide(
	ctx context.Context, req api.Request, d protocol.RepairDecision,
) (failures []protocol.RepairFailure, _ error) {
	if err := checkKind(req, d.Kind); err != nil {
		return nil, err
	}
	if s.Sources[d.Kind] == nil || len(d.IDs) > protocol.MaxRepairItems {
		return nil, kafkaerr.New(kerr.InvalidRequest, "a decision needs a kind of item that gregor repair lists, and "+
			"at most %d ids", protocol.MaxRepairItems)
	}
	s.deciding.Lock()
	defer s.deciding.Unlock()
	items, _ := s.find(ctx, protocol.RepairFilter{Kind: d.Kind})
	current := map[string]*item{}
	for _, it := range items {
		if it.isVisibleTo(req) {
			current[it.shown.ID] = it
		}
	}
	for _, id := range d.IDs {
		err := decision.ErrChanged
		if it := current[id]; it != nil {
			delete(current, id)
			err = s.carryOut(ctx, req, it, d.Choice)
		}
		if err != nil {
			failures = append(failures, protocol.RepairFailure{ID: id, Error: err.Error()})
		}
	}
	return failures, nil
}

func (s *Server) carryOut(ctx context.Context, req api.Request, it *item, name string) error {
	i := slices.IndexFunc(it.Choices, func(c decision.Choice) bool { return c.Name == name && c.Do != nil })
	if i < 0 {
		return fmt.Errorf("it has no choice %.40q", name)
	}
	choice := it.Choices[i]
	if err := it.checkRights(req, choice); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	err := choice.Do(ctx, s.relay.Caller(req))
	s.Audit.Repair(req.Sender(), name, err, it.attrs()...)
	return err
}

func (it *item) checkRights(req api.Request, choice decision.Choice) error {
	if choice.Check != nil {
		return choice.Check(req)
	}
	if err := req.Check(api.Alter, api.Cluster()); err != nil || it.Topic == "" {
		return err
	}
	return req.Check(api.Delete, api.Topic(it.Topic))
}

// attrs describes the item for the audit log.
func (it *item) attrs() []any {
	attrs := []any{"kind", it.shown.Kind, "id", it.shown.ID}
	for _, pair := range [][2]string{{"topic", it.Topic}, {"group", it.Group}, {"path", it.Path}} {
		if pair[1] != "" {
			attrs = append(attrs, pair[0], pair[1])
		}
	}
	if it.Partition != nil {
		attrs = append(attrs, "partition", *it.Partition)
	}
	return append(attrs, "stake", it.Stake)
}
