package unfinished

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

func (w *Watcher) register(r *relay.Registry) {
	answerBrokers(r, w.Relay, askReaders, w.answerReaders)
	answerBrokers(r, w.Relay, askPositions, w.answerPositions)
	answerBrokers(r, w.Relay, askQueues, w.answerQueues)
	answerBrokers(r, w.Relay, askFindings, w.answerFindings)
	answerBrokers(r, w.Relay, askForget, w.answerForget)
	answerBrokers(r, w.Relay, askGone, w.answerGone)
	relay.Answer(r, protocol.ListQueues, w.list)
	relay.Answer(r, protocol.GroupBacklog, w.Describe)
	relay.Answer(r, protocol.AcceptLoss, w.acceptLoss)
}

// answerBrokers makes f answer other brokers, and this one, which has no principal when it asks itself.
func answerBrokers[In, Out any](
	public, own *relay.Registry, q relay.Question[In, Out], f func(context.Context, In) (Out, error),
) {
	relay.AnswerBrokers(public, q, f)
	relay.AnswerLocally(own, q, func(ctx context.Context, _ api.Request, in In) (Out, error) { return f(ctx, in) })
}

func mayDescribeTopic(req api.Request) func(string) bool {
	return func(topic string) bool { return req.May(api.Describe, api.Topic(topic)) }
}

// read returns what the sender of req may see of one group, or of all if only is empty. Findings are not filtered by
// group.
func (w *Watcher) read(ctx context.Context, req api.Request, only string) (status, []relay.Unreachable, error) {
	var s status
	var silent []relay.Unreachable
	mayDescribe := func(key subscription) bool { return req.May(api.Describe, api.Group(key.group)) }
	err := relay.Together(
		func() (err error) {
			s.findings, _, err = w.readFindings(ctx, only)
			return err
		},
		func() (err error) {
			s.queues, silent, err = w.readQueues(ctx, only, mayDescribe)
			return err
		},
	)
	return s.visible(mayDescribeTopic(req)), silent, err
}

func (w *Watcher) list(ctx context.Context, req api.Request, _ struct{}) (protocol.Queues, error) {
	s, silent, err := w.read(ctx, req, "")
	findings := map[[2]string][]finding{}
	for _, f := range s.findings {
		key := [2]string{f.Topic, f.Group}
		findings[key] = append(findings[key], f)
	}
	list := protocol.Queues{Items: []protocol.Queue{}, Silent: silent}
	for _, q := range s.queues {
		alone := status{findings: findings[[2]string{q.Topic, q.Group}], queues: []queue{q}}
		for _, p := range alone.problems(q.Group) {
			q.Warnings = append(q.Warnings, q.Advice.Add(p.Text()))
		}
		list.Items = append(list.Items, q.Queue)
	}
	return list, err
}

// Describe returns the queues and the problems of a group, which need not exist.
func (w *Watcher) Describe(ctx context.Context, req api.Request, group protocol.Subject) (protocol.Backlog, error) {
	if err := req.Check(api.Describe, api.Group(group.Name)); err != nil || group.Name == "" {
		return protocol.Backlog{}, err
	}
	s, _, err := w.read(ctx, req, group.Name)
	b := protocol.Backlog{Problems: s.problems(group.Name)}
	b.ExpiredLocks, _ = s.sum(finding.expiredLocks)
	for _, q := range s.queues {
		b.Queues = append(b.Queues, q.Queue)
	}
	return b, err
}

// LastProblems returns what the last check found for a group that this broker coordinates. It asks nobody. The caller
// checks the right to describe the group.
func (w *Watcher) LastProblems(req api.Request, group string) []problem.Problem {
	w.mu.Lock()
	s := w.groups[group]
	w.mu.Unlock()
	return s.visible(mayDescribeTopic(req)).problems(group)
}

// acceptLoss needs the rights of a reset: READ on the group and on its topics. It leaves hidden topics alone.
func (w *Watcher) acceptLoss(
	ctx context.Context, req api.Request, group protocol.Subject,
) (accepted protocol.AcceptedLoss, _ error) {
	if err := req.Check(api.Read, api.Group(group.Name)); err != nil {
		return accepted, err
	}
	findings, _, err := w.readFindings(ctx, group.Name)
	if err != nil {
		return accepted, err
	}
	findings = slices.DeleteFunc(findings, func(f finding) bool {
		return f.Group != group.Name || f.Deleted == 0 || !req.May(api.Describe, api.Topic(f.Topic))
	})
	for _, f := range findings {
		if err := req.Check(api.Read, api.Topic(f.Topic)); err != nil {
			return accepted, err
		}
	}
	replies, silent, err := relay.AskAll(ctx, w.Relay.Self(), askForget, findings)
	for _, r := range replies {
		accepted.Records += r.Value
	}
	if len(silent) > 0 && accepted.Records == 0 {
		return accepted, kafkaerr.New(kerr.BrokerNotAvailable, "no loss was found, but %v; try again later", silent[0])
	}
	return accepted, err
}
