package deliverystate

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
)

// Entry is a key with its value.
type Entry struct {
	Key   Key   `json:"key"`
	Value Value `json:"value"`
}

const listQuestion = relay.Question[struct{}, []Entry]("delivery.states")

// List returns all committed values. Unlike Load, it does not create the internal topic.
func (s *Store) List(ctx context.Context) ([]Entry, error) {
	if n, err := s.config.PartitionCount(ctx, replica.DeliveryTopic); n == 0 || err != nil {
		return nil, err
	}
	if err := s.runtime.EnsureTopic(ctx); err != nil { // a broker without a replica may not have looked it up yet
		return nil, err
	}
	self := s.config.Self()
	leader, err := s.runtime.LeaderFor("", self.Cluster())
	if err != nil {
		return nil, err
	}
	return coordinator.Ask(ctx, self, leader, listQuestion, s.serveList, struct{}{})
}

func (s *Store) serveList(ctx context.Context, _ struct{}) ([]Entry, error) {
	p, code := s.runtime.Find("")
	if code != nil {
		return nil, code
	}
	entries, end := p.list()
	if !p.AwaitCommitted(end, func() bool { return ctx.Err() != nil }) {
		return nil, kerr.CoordinatorNotAvailable
	}
	return entries, nil
}

// list returns entries that hold once the log is committed up to end.
func (p *shard) list() (entries []Entry, end int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, v := range p.values {
		entries = append(entries, Entry{key, v.Value})
		end = max(end, v.end)
	}
	return entries, end
}
