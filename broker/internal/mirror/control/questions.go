package control

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/limits/backoff"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

const (
	// requestTimeout limits one question of a user, whatever the source does.
	requestTimeout = 2 * time.Minute
	// electionWait is how long a question waits for the cluster to have a controller.
	electionWait = 5 * time.Second
	// maxAtOnce is how many questions of one kind the controller works on. Each may hold a report of every partition.
	maxAtOnce = 4
)

// The questions of the console.
const (
	StatusQuestion = relay.Question[mirrorapi.StatusRequest, mirrorapi.Report](mirrorapi.Status)
	// VisibleQuestion tells from this broker's memory whether there are links, and the user may ask for their status.
	VisibleQuestion = relay.Question[struct{}, bool]("mirror.visible")
)

func (m *Manager) answerUsers() {
	relay.AnswerLocally(m.Questions, VisibleQuestion, func(_ context.Context, req api.Request, _ struct{}) (bool, error) {
		return m.hasLinks.Load() && req.May(api.Describe, api.Cluster()), nil
	})
	relay.Answer(m.Questions, schemaIDsQuestion, m.schemaIDs)
	relay.Answer(m.Questions, credentialsQuestion, m.revealCredentials)
	onController(m, mirrorapi.Create, api.Alter, m.create)
	onController(m, mirrorapi.Update, api.Alter, m.update)
	onController(m, mirrorapi.Delete, api.Alter, m.delete)
	onController(m, mirrorapi.Pause, api.Alter, m.pause)
	onController(m, mirrorapi.Resume, api.Alter, m.resume)
	onController(m, mirrorapi.Promote, api.Alter, m.promote)
	onController(m, mirrorapi.Failover, api.Alter, m.failover)
	onController(m, mirrorapi.Return, api.Alter, m.beginReturn)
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
			if m.Drill && right == api.Alter {
				return out, kafkaerr.New(kerr.PolicyViolation, "this broker was restored with --read-only, and has no "+
					"mirror links, because they can change their source; use another broker")
			}
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			return f(ctx, req, in)
		})
	}
	forwarded := relay.Question[In, Out](name + ".controller")
	turns := make(chan struct{}, maxAtOnce)
	answer(forwarded, func(ctx context.Context, req api.Request, in In) (out Out, err error) {
		select {
		case turns <- struct{}{}:
			defer func() { <-turns }()
			return f(ctx, req, in)
		case <-ctx.Done():
			return out, ctx.Err()
		}
	})
	// A creation or deletion whose answer was lost would fail the second time.
	repeatable := name != mirrorapi.Create && name != mirrorapi.Delete
	answer(relay.Question[In, Out](name), func(ctx context.Context, req api.Request, in In) (out Out, err error) {
		for waited := time.Duration(0); ; waited += roleInterval {
			out, err = askController(ctx, m.Questions.Caller(req), forwarded, in)
			again := errors.Is(err, kerr.NotController) || repeatable && errors.Is(err, kerr.BrokerNotAvailable)
			if !again || waited >= electionWait || backoff.Sleep(ctx, roleInterval) != nil {
				return out, err
			}
		}
	})
}

// askController gives up on a controller that is replaced, since one that hangs does not close its connections.
func askController[In, Out any](ctx context.Context, user relay.Caller, q relay.Question[In, Out], in In) (out Out, err error) {
	controller := user.Cluster().Controller
	if controller < 0 {
		return out, noController()
	}
	asking, cancel := context.WithCancel(ctx)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer cancel()
	watch.Go(func() {
		for backoff.Sleep(asking, roleInterval) == nil {
			if user.Cluster().Controller != controller {
				cancel()
			}
		}
	})
	if out, err = relay.Ask(asking, user, controller, q, in); err != nil && asking.Err() != nil && ctx.Err() == nil {
		err = relay.Unreachable{Broker: controller, Reason: "it is no longer the controller"}
	}
	return out, err
}

// find returns the worker of the link that a selection means.
func (m *Manager) find(ctx context.Context, s mirrorapi.Selection) (*worker, error) {
	workers, err := m.links(ctx)
	if err != nil {
		return nil, err
	}
	if len(workers) == 0 {
		return nil, refuse("there is no mirror link; gregor mirror create --help says how to make one")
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
		return nil, refuse("no link has the topic %.300q; %s lists their topics", s.Topics[0], advice.Command("mirror status"))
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
			return nil, refuse("link %s has no topic %.300q; %s lists its topics", w.name, name,
				advice.Command("mirror describe", w.name))
		}
		topics = append(topics, t)
	}
	return topics, nil
}
