package groupcoord

import (
	"context"
	"slices"

	"gregor/broker/internal/coordinator/groupcoord/consumergroup"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/api"
	"gregor/wire"
)

const (
	// maxResolvers is how many groups can have their regular expressions matched at the same time. It bounds the CPU
	// time that clients can claim with expensive expressions.
	maxResolvers = 2
	// topicsPerTurn is how many names are matched against one expression before the next group has its turn, so that
	// expensive expressions do not hold up other groups, or a shutdown.
	topicsPerTurn = 256
)

// resolveRegexes matches the regular expressions of g against the topics, if that is due. The work runs on another
// goroutine, and its result is a later event. req is the heartbeat whose sender must be allowed to describe the topics.
func (p *shard) resolveRegexes(at group.Instant, req api.Request, id string, g *consumerGroup) {
	if g.resolving {
		return
	}
	exprs := g.DueRegexes(at)
	if len(exprs) == 0 {
		return
	}
	g.resolving = true
	// The connection reuses its request once the handler has returned.
	sender := req
	sender.Request = &wire.Request{Key: req.Key, Version: req.Version, ClientID: req.ClientID, Conn: req.Conn}
	p.c.Go(func(ctx context.Context) {
		matches := p.c.matchTopics(ctx, sender, exprs)
		if ctx.Err() != nil {
			return
		}
		p.Event(id, func(m *machine, at group.Instant) group.Effects {
			g.resolving = false
			if m.consumer() != g || m.Err() != nil {
				return group.Effects{} // a group that was rebuilt meanwhile asks again
			}
			m.refreshTopics()
			return m.updateConsumer(at, g.RegexesResolved(at, matches))
		})
	})
}

// matchTopics returns, for each expression, the topics that it matches and that the sender of req may describe. The
// result is incomplete if ctx ends.
func (c *Coordinator) matchTopics(ctx context.Context, req api.Request, exprs []string) map[string][]string {
	var names []string
	for _, t := range c.config.Catalog.All() {
		if req.May(api.Describe, api.Topic(t.Name)) {
			names = append(names, t.Name)
		}
	}
	matches := make(map[string][]string, len(exprs))
	for _, expr := range exprs {
		matches[expr] = nil
		for some := range slices.Chunk(names, topicsPerTurn) {
			select {
			case c.resolvers <- struct{}{}:
			case <-ctx.Done():
				return nil
			}
			matches[expr] = append(matches[expr], consumergroup.MatchTopics(expr, some)...)
			<-c.resolvers
		}
	}
	return matches
}
