package control

import (
	"context"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

func (m *Manager) pause(ctx context.Context, req api.Request, s mirrorapi.Selection) (mirrorapi.Result, error) {
	return m.setState(ctx, req, mirrorapi.StopRequest{Selection: s}, "mirror paused", mirrorapi.Paused)
}

func (m *Manager) resume(ctx context.Context, req api.Request, s mirrorapi.Selection) (mirrorapi.Result, error) {
	return m.setState(ctx, req, mirrorapi.StopRequest{Selection: s}, "mirror resumed", mirrorapi.Mirroring)
}

func (m *Manager) failover(ctx context.Context, req api.Request, r mirrorapi.StopRequest) (mirrorapi.Result, error) {
	return m.setState(ctx, req, r, "mirror failed over", mirrorapi.Stopping)
}

// setState contacts the source only to resume a failed topic. Its result has the topics that are in the new state.
func (m *Manager) setState(
	ctx context.Context, req api.Request, s mirrorapi.StopRequest, event string, to mirrorapi.State,
) (result mirrorapi.Result, err error) {
	w, err := m.find(ctx, s.Selection)
	if err != nil {
		return result, err
	}
	result.Link = w.name
	topics, err := w.selected(s.Topics)
	if err != nil {
		return result, err
	}
	if to == mirrorapi.Mirroring {
		if topics, result.Warnings = w.resumable(ctx, topics); len(s.Topics) > 0 && len(result.Warnings) > 0 {
			return result, refuse("%s", result.Warnings[0])
		}
	}
	err = w.change(ctx, func(ctx context.Context) (err error) {
		if to != mirrorapi.Mirroring { // no topic may be missed that was added or has failed since
			if topics, err = w.selected(s.Topics); err != nil {
				return err
			}
		}
		var committed map[string]link.Producers
		if to == mirrorapi.Stopping { // no point is stored meanwhile
			if committed, err = w.committedElsewhere(ctx); err != nil {
				w.logger.Warn("not every partition was searched for the outcome of open transactions", "error", err)
			}
		}
		result.Topics = []string{}
		for i, t := range topics {
			topics[i].record.CaughtUp = false // an interrupted promotion may have set it
			topics[i].committed = committed[t.name]
			if _, ok := rules.Next(t.Topic, to); ok || t.State == to || to == mirrorapi.Stopping {
				result.Topics = append(result.Topics, t.name)
			} else if len(s.Topics) > 0 {
				return refuse("topic %s is %s, and cannot become %s; see %s", t.name, t.State, to,
					advice.Command("mirror status", advice.Operand(t.name)))
			}
		}
		if to == mirrorapi.Stopping {
			result.Warnings = append(w.stopWarnings(s.Topics, topics), w.splitWarnings(ctx, topics)...)
			if err := w.skipSchemaIDs(ctx, topics); err != nil {
				return err
			}
			reopened, err := w.reopen(ctx, topics, s.Reopen, false)
			if err != nil { // nothing holds up a failover
				reopened = append(reopened, err.Error())
			}
			result.Warnings = append(result.Warnings, reopened...)
		}
		return w.command(ctx, req, event, topics, len(s.Topics) == 0, to)
	})
	return result, err
}

// command moves topics for a user. For the whole link it first stores that, so that no topic is added behind the
// user's back. The caller holds changing.
func (w *worker) command(
	ctx context.Context, req api.Request, event string, topics []topic, whole bool, to mirrorapi.State,
) (err error) {
	if whole {
		err = w.storeLink(ctx, func(l *link.Link) {
			l.Paused, l.Stopped = to == mirrorapi.Paused, l.Stopped || to == mirrorapi.Stopping
		})
	}
	if err == nil {
		err = w.move(ctx, topics, to)
	}
	w.manager.audit(req, event, err, "link", w.name, "whole_link", whole, "topics", listed(namesOf(topics)))
	if to == mirrorapi.Mirroring {
		w.sourceDue.send()
	}
	return err
}
