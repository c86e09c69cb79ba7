package progress

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config/systemtopic"
)

// A moment is read like the cut of a backup: no commit begins or ends while the leaders tell their ends.

const (
	stepQuestion relay.Question[stepRequest, stepReply] = "progress.moment_step"

	// maxPause is the longest that commits wait for a broker that has failed during a moment.
	maxPause = time.Second
	// restFactor is how much longer than a pause the commits run before the next, since any reader may ask for one.
	restFactor = 9
)

// step is done by all brokers before the next begins.
type step int

const (
	ping step = iota // keeps a broker that hangs from prolonging the pause of the others
	pause
	readEnds
	resume
)

type stepRequest struct {
	ID     int64    `json:"id"` // random
	Step   step     `json:"step"`
	Topics []string `json:"topics,omitempty"`
}

type stepReply struct {
	txncoord.Paused
	Ends map[string][]leaderEnd `json:"ends,omitempty"`
}

// leaderEnd has a partition, its leader epoch and its high watermark, which is -1 if the leader cannot tell.
type leaderEnd [3]int64

// pauses is a broker's part in the moments.
type pauses struct {
	mu        sync.Mutex
	id        int64
	resume    func() bool // nil between two pauses
	began     time.Time
	restUntil time.Time
}

func busy() error {
	return kafkaerr.New(kerr.ConcurrentTransactions, "the source is busy with a backup or another mirror")
}

func (s *Stores) answerStep(_ context.Context, in stepRequest) (out stepReply, _ error) {
	if in.Step == readEnds {
		return stepReply{Ends: s.ledEnds(in.Topics)}, nil
	}
	p := &s.pauses
	p.mu.Lock()
	defer p.mu.Unlock()
	switch in.Step {
	case pause:
		if time.Now().Before(p.restUntil) {
			return out, busy()
		}
		paused, resume := s.Transactions.TryPause(maxPause)
		if resume == nil {
			return out, busy()
		}
		p.id, p.resume, p.began = in.ID, resume, time.Now()
		p.restUntil = p.began.Add(2 * maxPause) // if nobody ends it
		out.Paused = paused
	case resume:
		if p.id != in.ID || p.resume == nil {
			return out, busy()
		}
		lasted := p.resume()
		p.resume = nil
		p.restUntil = time.Now().Add(restFactor * min(time.Since(p.began), maxPause))
		if !lasted {
			return out, busy()
		}
	}
	return out, nil
}

func (s *Stores) ledEnds(topics []string) map[string][]leaderEnd {
	ends := map[string][]leaderEnd{}
	for _, name := range topics {
		t := s.Catalog.ByName(name)
		if t == nil {
			continue
		}
		for _, p := range t.Partitions() {
			l := p.Leadership()
			if !l.IsLeader {
				continue
			}
			end := int64(-1)
			if p.Log != nil && !p.EndIsUnconfirmed() {
				end = p.Log.HighWatermark()
			}
			ends[name] = append(ends[name], leaderEnd{int64(p.Index), int64(l.Epoch), end})
		}
	}
	return ends
}

// moment leaves out the topics that do not exist, or that the user may not read.
func (s *Stores) moment(ctx context.Context, req api.Request, names []string) (m Moment, _ error) {
	var topics []*replica.Topic
	var readable []string
	for _, name := range api.Distinct(names) {
		if t := s.Catalog.ByName(name); t != nil && req.May(api.Read, api.Topic(name)) {
			topics, readable = append(topics, t), append(readable, name)
		}
	}
	if len(topics) == 0 {
		return m, nil
	}
	replies, err := s.takeSteps(ctx, readable)
	if err != nil {
		return m, err
	}
	if m.Committing, err = s.committing(replies[pause]); err != nil {
		return Moment{}, err
	}
	m.Ends = map[string][]int64{}
	for _, t := range topics {
		m.Ends[t.Name] = newestEnds(t, replies[readEnds])
		if t.Config().Mirror != "" {
			m.Mirrors = append(m.Mirrors, t.Name)
		}
	}
	return m, nil
}

// takeSteps returns the replies of all brokers by step.
func (s *Stores) takeSteps(ctx context.Context, topics []string) (replies [resume + 1][]relay.Reply[stepReply], err error) {
	self, id := s.Self(), rand.Int64()
	live := self.Cluster()
	others := slices.DeleteFunc(live.IDs(), func(id int32) bool { return id == live.Self })
	take := func(ctx context.Context, at step) error {
		request := stepRequest{ID: id, Step: at}
		if at == readEnds {
			request.Topics = topics
		}
		answers, silent, err := relay.AskEach(ctx, self, others, stepQuestion, func(int32) stepRequest { return request })
		own, ownErr := s.answerStep(ctx, request) // which needs no rights
		replies[at] = append(answers, relay.Reply[stepReply]{Broker: live.Self, Value: own})
		switch {
		case len(silent) == 0:
			return cmp.Or(err, ownErr)
		case silent[0].Unsupported:
			return kafkaerr.New(kerr.UnsupportedVersion, "%v", silent[0])
		}
		return kafkaerr.New(kerr.BrokerNotAvailable, "%v", silent[0])
	}
	if err := take(ctx, ping); err != nil {
		return replies, err
	}
	if err = take(ctx, pause); err == nil {
		err = take(ctx, readEnds)
	}
	resumed := take(context.WithoutCancel(ctx), resume) // also after an error
	return replies, cmp.Or(err, resumed)
}

// committing fails unless each partition of __transaction_state had exactly one coordinator.
func (s *Stores) committing(replies []relay.Reply[stepReply]) (producers []int64, _ error) {
	coordinated := map[int32]bool{}
	for _, reply := range replies {
		producers = append(producers, reply.Value.Committing...)
		for n := range reply.Value.Epochs {
			if coordinated[n] {
				return nil, kafkaerr.New(kerr.NotCoordinator, "%s-%d is changing its leader", systemtopic.Transactions, n)
			}
			coordinated[n] = true
		}
	}
	if t := s.Catalog.ByName(systemtopic.Transactions); t != nil && len(coordinated) < len(t.Partitions()) {
		return nil, kafkaerr.New(kerr.CoordinatorNotAvailable, "some transactions have no coordinator")
	}
	slices.Sort(producers)
	return producers, nil
}

// newestEnds ignores the leaders that have been replaced without knowing it.
func newestEnds(t *replica.Topic, replies []relay.Reply[stepReply]) []int64 {
	partitions := t.Partitions()
	ends, epochs := slices.Repeat([]int64{-1}, len(partitions)), make([]int64, len(partitions))
	for n, p := range partitions {
		epochs[n] = int64(p.LeaderEpoch())
	}
	for _, reply := range replies {
		for _, e := range reply.Value.Ends[t.Name] {
			if n, epoch, end := e[0], e[1], e[2]; n < int64(len(ends)) && epoch >= epochs[n] {
				ends[n], epochs[n] = end, epoch
			}
		}
	}
	return ends
}
