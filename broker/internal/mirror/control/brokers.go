package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/rules"
)

// What the controller asks the brokers of its own cluster.
const (
	reportQuestion  = relay.Question[reportRequest, []link.PartitionReport]("mirror.report")
	fitnessQuestion = relay.Question[link.Link, fitness]("mirror.fitness")
	offsetsQuestion = relay.Question[offsetsRequest, []groupResult]("mirror.offsets")
	sharesQuestion  = relay.Question[sharesRequest, []shareResult]("mirror.shares")
	copiesQuestion  = relay.Question[struct{}, copyCounts]("mirror.copies")
	renewQuestion   = relay.Question[map[string]bool, struct{}]("mirror.renew")
	releaseQuestion = relay.Question[[]link.Release, struct{}]("mirror.release")
	extentsQuestion = relay.Question[[]string, extents]("mirror.extents")
)

func (m *Manager) answerController() {
	relay.AnswerBrokers(m.Questions, reportQuestion, m.report)
	relay.AnswerBrokers(m.Questions, fitnessQuestion, m.fitness)
	relay.AnswerBrokers(m.Questions, offsetsQuestion, m.commitOffsets)
	relay.AnswerBrokers(m.Questions, sharesQuestion, m.commitShares)
	relay.AnswerBrokers(m.Questions, copiesQuestion, m.countCopies)
	relay.AnswerBrokers(m.Questions, readersQuestion, m.localReaders)
	relay.AnswerBrokers(m.Questions, renewQuestion, m.renewCopies)
	relay.AnswerBrokers(m.Questions, extentsQuestion, m.extents)
	relay.AnswerBrokers(m.Questions, releaseQuestion, m.releasePoints)
	relay.AnswerBrokers(m.Questions, endingQuestion, m.endingProducers)
	relay.AnswerBrokers(m.Questions, openQuestion, m.openTransactions)
	relay.AnswerBrokers(m.Questions, commitsQuestion, m.findCommits)
	relay.AnswerBrokers(m.Questions, schemaSummaryQuestion, m.summarizeSchemas)
}

// askAll returns the answers of the live brokers that give one. This broker answers with local, which needs no rights.
func askAll[In, Out any](
	ctx context.Context, self relay.Caller, q relay.Question[In, Out], in In, local func(context.Context, In) (Out, error),
) ([]relay.Reply[Out], error) {
	live := self.Cluster()
	others := slices.DeleteFunc(live.IDs(), func(id int32) bool { return id == live.Self })
	replies, _, err := relay.AskEach(ctx, self, others, q, func(int32) In { return in })
	own, ownErr := local(ctx, in)
	return append(replies, relay.Reply[Out]{Broker: live.Self, Value: own}), errors.Join(err, ownErr)
}

type reportRequest struct {
	Link string `json:"link"`
	// Final leaves out the partitions that have not failed, stopped, been cut or skipped offsets, which are usually all.
	Final bool `json:"final,omitempty"`
	// Holding leaves out those that hold no commit back, and have released none early.
	Holding bool `json:"holding,omitempty"`
}

func (m *Manager) report(_ context.Context, r reportRequest) ([]link.PartitionReport, error) {
	return slices.DeleteFunc(m.Report(r.Link), func(p link.PartitionReport) bool {
		ordinary := p.Failure == "" && !p.Stopped && !p.NeedsEpoch && p.Skipped == 0
		return (r.Final && ordinary) || (r.Holding && !p.Holds && p.ReleasedEarly == 0)
	}), nil
}

// gather returns an entry for each of the topics.
func (w *worker) gather(ctx context.Context, topics []topic, final bool) map[string]rules.Reports {
	return w.gatherSome(ctx, topics, reportRequest{Final: final})
}

func (w *worker) gatherSome(ctx context.Context, topics []topic, request reportRequest) map[string]rules.Reports {
	request.Link = w.name
	if len(topics) == 0 {
		return nil
	}
	reports, byName := make(map[string]rules.Reports, len(topics)), make(map[string]*topic, len(topics))
	for i, t := range topics {
		reports[t.name], byName[t.name] = make(rules.Reports, len(t.local.Partitions())), &topics[i]
	}
	// A broker that does not answer shows as partitions without a report.
	replies, _ := askAll(ctx, w.Self(), reportQuestion, request, w.manager.report)
	for _, reply := range replies {
		for i := range reply.Value {
			r := &reply.Value[i]
			if t := byName[r.Topic]; r.Partition >= 0 && int(r.Partition) < len(reports[r.Topic]) &&
				rules.Counts(r, t.Topic, t.local.Partition(r.Partition).Leadership().Epoch) {
				reports[r.Topic][r.Partition] = r
			}
		}
	}
	return reports
}

// fitness says whether a broker could work for a link.
type fitness struct {
	Decrypts bool  `json:"decrypts"`
	Room     int64 `json:"room"`
}

func (m *Manager) fitness(_ context.Context, l link.Link) (fitness, error) {
	_, _, err := l.Unseal(m.Settings())
	return fitness{err == nil, m.Room()}, nil
}

// checkFitness returns the bytes that the live brokers can take together, or -1.
func (m *Manager) checkFitness(ctx context.Context, l link.Link) (room int64, err error) {
	replies, err := askAll(ctx, m.Self(), fitnessQuestion, l, m.fitness)
	for _, r := range replies {
		if !r.Value.Decrypts {
			return 0, refuse("broker %d cannot decrypt the source's login; give every broker the same "+
				"password.encoder.secret", r.Broker)
		}
		if room >= 0 && r.Value.Room >= 0 {
			room += r.Value.Room
		} else {
			room = -1
		}
	}
	return room, err
}

// checkCapable refuses a cluster with a broker that might lead a mirror topic without knowing what that is.
func (c *Config) checkCapable(ctx context.Context) error {
	lacking, err := c.brokersWithout(ctx, link.Capability)
	if len(lacking) > 0 {
		return fmt.Errorf("broker %d runs Apache Kafka or an older gregor, which cannot lead a mirror topic; "+
			"start it with this version", lacking[0])
	}
	return err
}

// brokersWithout returns the brokers that lack a capability, whether they run or not.
func (c *Config) brokersWithout(ctx context.Context, capability string) (lacking []int32, _ error) {
	if !c.Settings().InCluster() {
		return nil, nil
	}
	known, err := metanode.KnownBrokers(ctx, c.Tree)
	if err != nil {
		return nil, err
	}
	live, err := c.Controller.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.AppendSeq(c.Members(), maps.Keys(live)) {
		capabilities := known[id].Capabilities
		if node, ok := live[id]; ok {
			capabilities = node.Capabilities
		}
		if !slices.Contains(capabilities, capability) {
			lacking = append(lacking, id)
		}
	}
	return lacking, nil
}

// reseal encrypts the login with the current secret, once every broker can read that.
func (w *worker) reseal(ctx context.Context) error {
	l := w.stored().Link
	before := l.Source
	if before == w.sealChecked {
		return nil
	}
	source, outdated, err := l.Unseal(w.Settings())
	if err != nil || !outdated {
		w.sealChecked = before
		return err
	}
	if l.Source, err = link.Seal(w.Settings(), source); err != nil {
		return err
	}
	if _, err := w.manager.checkFitness(ctx, l); err != nil {
		return err
	}
	return w.change(ctx, func(ctx context.Context) error {
		if w.stored().Source != before {
			return nil
		}
		return w.storeLink(ctx, func(next *link.Link) { next.Source = l.Source })
	})
}
