package control

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/ctxtime"
	"gregor/broker/internal/core/relay"
	"gregor/internal/mirrorapi"
)

const (
	// requestTimeout limits one question of a user, whatever the source does.
	requestTimeout = 2 * time.Minute
	// electionWait is how long a question waits for the cluster to have a controller.
	electionWait = 5 * time.Second
)

// StatusQuestion is mirrorapi.Status for the console.
const StatusQuestion = relay.Question[mirrorapi.StatusRequest, mirrorapi.Report](mirrorapi.Status)

func (m *Manager) answerUsers() {
	onController(m, mirrorapi.Create, api.Alter, m.create)
	onController(m, mirrorapi.Update, api.Alter, m.update)
	onController(m, mirrorapi.Delete, api.Alter, m.delete)
	onController(m, mirrorapi.Pause, api.Alter, m.pause)
	onController(m, mirrorapi.Resume, api.Alter, m.resume)
	onController(m, mirrorapi.Promote, api.Alter, m.promote)
	onController(m, mirrorapi.Failover, api.Alter, m.failover)
	onController(m, mirrorapi.Status, api.Describe, m.status)
}

// onController has f answer a question on the controller. It travels there under another name, so that two brokers that
// each take the other for the controller do not pass it back and forth.
func onController[In, Out any](
	m *Manager, name string, right kmsg.ACLOperation, f func(context.Context, api.Request, In) (Out, error),
) {
	answer := func(q relay.Question[In, Out], f func(context.Context, api.Request, In) (Out, error)) {
		relay.AnswerWaiting(m.Questions, q, func(ctx context.Context, req api.Request, in In) (out Out, err error) {
			if err := req.Check(right, api.Cluster()); err != nil {
				return out, err
			}
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			return f(ctx, req, in)
		})
	}
	forwarded := relay.Question[In, Out](name + ".controller")
	answer(forwarded, f)
	// A creation or deletion whose answer was lost would fail the second time.
	repeatable := name != mirrorapi.Create && name != mirrorapi.Delete
	answer(relay.Question[In, Out](name), func(ctx context.Context, req api.Request, in In) (out Out, err error) {
		for user, began := m.Questions.Caller(req), time.Now(); ; {
			err = noController()
			if controller := user.Cluster().Controller; controller >= 0 {
				out, err = relay.Ask(ctx, user, controller, forwarded, in)
			}
			again := errors.Is(err, kerr.NotController) || repeatable && errors.Is(err, kerr.BrokerNotAvailable)
			if !again || time.Since(began) > electionWait || ctxtime.Sleep(ctx, roleInterval) != nil {
				return out, err
			}
		}
	})
}

// find returns the worker of the link that a selection means.
func (m *Manager) find(ctx context.Context, s mirrorapi.Selection) (*worker, error) {
	workers, err := m.links(ctx)
	if err != nil {
		return nil, err
	}
	if len(workers) == 0 {
		return nil, refuse("there is no mirror link; create one with gregor mirror create")
	}
	var names []string
	for _, w := range workers {
		if w.name == s.Link || s.Link == "" && len(workers) == 1 {
			return w, w.refresh(ctx)
		}
		if s.Link == "" && len(s.Topics) > 0 && w.refresh(ctx) == nil {
			if _, has := w.topic(s.Topics[0]); has {
				return w, nil
			}
		}
		names = append(names, w.name)
	}
	switch {
	case s.Link != "":
		return nil, refuse("there is no link %.100q; the links are %s", s.Link, listed(names))
	case len(s.Topics) > 0:
		return nil, refuse("no link has the topic %.300q; gregor mirror status lists their topics", s.Topics[0])
	}
	return nil, refuse("there are several links; name one of %s", listed(names))
}

// selected returns the named topics, or all, by name.
func (w *worker) selected(names []string) (topics []topic, err error) {
	if len(names) == 0 {
		return w.topics(), nil
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		t, ok := w.topic(name)
		if !ok {
			return nil, refuse("link %s has no topic %.300q; gregor mirror status lists its topics", w.name, name)
		}
		topics = append(topics, t)
	}
	return topics, nil
}
