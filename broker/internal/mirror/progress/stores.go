package progress

import (
	"context"
	"slices"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// Stores is where a cluster keeps the progress and the settings of its readers.
type Stores struct {
	Catalog       *replica.Catalog
	Groups        *groupcoord.Coordinator
	GroupSettings *configsync.Resources
	Shares        *sharecoord.Client
	Deliveries    *deliverystate.Store
	Transactions  *txncoord.Coordinator
	// Self returns the caller with which this broker asks others in its own name.
	Self func() relay.Caller

	pauses pauses
}

// Register answers the questions of this package, and protocol.TopicOrigins.
func (s *Stores) Register(r *relay.Registry) {
	relay.AnswerWaiting(r, AskShares, s.shares)
	relay.AnswerWaiting(r, AskDeliveries, s.deliveries)
	relay.AnswerWaiting(r, AskWaiting, s.waiting)
	relay.AnswerWaiting(r, AskCommits, s.commits)
	relay.AnswerWaiting(r, AskMoment, s.moment)
	relay.AnswerBrokers(r, stepQuestion, s.answerStep)
	relay.Answer(r, AskGroupSettings, s.groupSettings)
	relay.Answer(r, protocol.TopicOrigins, s.origins)
}

func mayDescribe(req api.Request, t *replica.Topic) bool {
	return t != nil && req.May(api.Describe, api.Topic(t.Name))
}

func (s *Stores) shares(ctx context.Context, req api.Request, group []byte) (shares []Share, err error) {
	if err := req.Check(api.Describe, api.Group(string(group))); err != nil {
		return nil, err
	}
	keys, err := s.Groups.ShareKeys(string(group))
	if err != nil {
		return nil, err
	}
	states, err := s.Shares.ReadStates(ctx, keys)
	for i, state := range states {
		if t := s.Catalog.ByID(keys[i].TopicID); mayDescribe(req, t) {
			shares = append(shares, NewShare(t.Name, keys[i].Partition, state))
		}
	}
	return shares, err
}

func (s *Stores) deliveries(ctx context.Context, req api.Request, _ struct{}) (all []Delivery, err error) {
	entries, err := s.Deliveries.List(ctx)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		t := s.Catalog.ByName(e.Key.Topic)
		if !mayDescribe(req, t) || controller.FormatID(t.ID) != e.Key.TopicID {
			continue
		}
		cursor, inRound, err := delivery.Delivered(e.Value)
		if err != nil {
			return nil, err
		}
		all = append(all, Delivery{t.Name, e.Key.Partition, cursor, inRound})
	}
	return all, nil
}

// waiting goes by the stored cursors, because a new leader counts its waiting records only once it has read them.
func (s *Stores) waiting(ctx context.Context, req api.Request, _ struct{}) (all []Waiting, _ error) {
	deliveries, err := s.deliveries(ctx, req, struct{}{})
	if err != nil {
		return nil, err
	}
	floors := map[placement.ID]int64{}
	for _, d := range deliveries {
		floors[placement.ID{Topic: d.Topic, Partition: d.Partition}] = d.Cursor.Floor
	}
	for _, t := range s.Catalog.Unsorted() {
		if t.Config().Delivery.To == "" || !mayDescribe(req, t) {
			continue
		}
		target := s.Catalog.ByName(t.Config().Delivery.To)
		if !mayDescribe(req, target) || !slices.ContainsFunc(target.Partitions(), isWritable) {
			continue
		}
		for _, p := range t.Partitions() {
			floor := floors[placement.ID{Topic: t.Name, Partition: p.Index}]
			if p.CheckLeader() == nil && max(floor, p.Log.StartOffset()) < p.Log.EndOffset() {
				all = append(all, Waiting{t.Name, target.Name})
			}
		}
	}
	return all, nil
}

func isWritable(p *replica.Partition) bool {
	open := p.Topic.Config().Writable
	return open == nil || open.Has(p.Index)
}

func (s *Stores) groupSettings(_ context.Context, req api.Request, _ struct{}) (all []GroupSettings, _ error) {
	for _, id := range s.GroupSettings.Names() {
		switch {
		case req.May(api.DescribeConfigs, api.Group(id)):
			all = append(all, GroupSettings{Group: []byte(id), Keys: s.GroupSettings.Keys(id)})
		case req.May(api.Describe, api.Group(id)):
			all = append(all, GroupSettings{Group: []byte(id), Denied: true})
		}
	}
	return all, nil
}

func (s *Stores) origins(_ context.Context, req api.Request, _ struct{}) (map[string]protocol.Origins, error) {
	all := map[string]protocol.Origins{}
	for _, t := range s.Catalog.Unsorted() {
		if text := t.Config().MirrorOrigins; text != "" && mayDescribe(req, t) {
			all[t.Name] = protocol.ParseOrigins(text)
		}
	}
	return all, nil
}
