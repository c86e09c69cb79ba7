package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

const electChoice = "elect"

// listing is what waits for a decision in the cluster.
type listing struct {
	Items []protocol.RepairItem `json:"items"`
	// Unchecked are the brokers that may have more items, with the reason.
	Unchecked []protocol.Unreachable `json:"unchecked_brokers"`
	Omitted   int                    `json:"omitted"`
	Hidden    int                    `json:"hidden"`
	// Failures say what could not be checked on a stopped node.
	Failures []string `json:"failures,omitempty"`

	cluster *topology.Cluster
	offline map[string]topology.Partition // by the id of the item
}

func (r *repairer) list(ctx context.Context) (*listing, error) {
	if r.node != nil {
		return r.listOffline(ctx), nil
	}
	c, err := topology.Survey(ctx, r.Session)
	if err != nil {
		return nil, err
	}
	l := &listing{Items: []protocol.RepairItem{}, Unchecked: []protocol.Unreachable{}, cluster: c}
	r.addOffline(l)
	if r.filter.Kind != problem.OfflinePartitions.Name {
		if err := r.askBrokers(ctx, l); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(l.Items, func(a, b protocol.RepairItem) int {
		return cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind))
	})
	return l, nil
}

// brokers returns the brokers to ask. Only the quorum knows a node that is down and has no replicas.
func (r *repairer) brokers(ctx context.Context, c *topology.Cluster) ([]int32, error) {
	known := map[int32]bool{}
	for _, b := range c.Brokers {
		known[b.ID] = true
	}
	ctx, cancel := r.BestEffort(ctx)
	defer cancel()
	if quorum, err := c.ReadQuorum(ctx, r.Session); err == nil && quorum != nil {
		for _, m := range quorum.Members {
			known[m.ID] = true
		}
	}
	all := slices.Sorted(maps.Keys(known))
	if r.broker == nil {
		return all, nil
	}
	if !known[*r.broker] {
		return nil, fmt.Errorf("the cluster has no broker %d; choose one of %v", *r.broker, all)
	}
	return []int32{*r.broker}, nil
}

func (r *repairer) askBrokers(ctx context.Context, l *listing) error {
	brokers, err := r.brokers(ctx, l.cluster)
	if err != nil {
		return err
	}
	ctx, cancel := r.RenewTimeout(ctx) // a broker that hangs has used much of it
	defer cancel()
	answers, errs := make([]protocol.Repairs, len(brokers)), make([]error, len(brokers))
	var asking sync.WaitGroup
	for i, id := range brokers {
		if !l.cluster.IsUp(id) {
			errs[i] = errors.New("it is down, or cannot be reached")
			continue
		}
		asking.Go(func() { errs[i] = ask(ctx, r.Session, id, protocol.ListRepairs, r.filter, &answers[i]) })
	}
	asking.Wait()
	for i, id := range brokers {
		switch answer, err := answers[i], errs[i]; {
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			return err
		case question.IsUnknown(err):
			l.addUnchecked(id, r.Advicef("it runs Apache Kafka or an older gregor; see %s for its problems",
				advice.Command("health")))
		case err != nil:
			l.addUnchecked(id, r.Advicef("%v", r.Connection.Explain(err)))
		default:
			l.Items = append(l.Items, answer.Items...)
			l.Omitted += answer.Omitted
			l.Hidden += answer.Hidden
			for _, failure := range answer.Failures {
				l.addUnchecked(id, failure)
			}
		}
	}
	return nil
}

func ask[In, Out any](
	ctx context.Context, s *admin.Session, broker int32, q protocol.Question[In, Out], in In, out *Out,
) error {
	ctx, cancel := s.Connection.WithTimeout(ctx)
	defer cancel()
	return question.AskBroker(ctx, s.Client.Broker(int(broker)), q, in, out)
}

func (l *listing) addUnchecked(broker int32, reason string) {
	l.Unchecked = append(l.Unchecked, protocol.Unreachable{Broker: broker, Reason: reason})
}

// incomplete returns an error that says why items may be missing.
func (l *listing) incomplete() (err error) {
	for _, failure := range l.Failures {
		err = errors.Join(err, errors.New(failure))
	}
	for _, b := range l.Unchecked {
		err = errors.Join(err, fmt.Errorf("broker %d may have more to repair: %s", b.Broker, terminal.Escape(b.Reason)))
	}
	return err
}

// addOffline adds the partitions without a leader, which belong to no broker.
func (r *repairer) addOffline(l *listing) {
	l.offline = map[string]topology.Partition{}
	for _, p := range l.cluster.Partitions {
		if p.Leader >= 0 || r.broker != nil {
			continue
		}
		if item := offlineItem(l.cluster, p); r.filter.Matches(&item) {
			l.Items, l.offline[item.ID] = append(l.Items, item), p
		}
	}
}

func offlineItem(c *topology.Cluster, p topology.Partition) protocol.RepairItem {
	item := protocol.RepairItem{
		Kind: problem.OfflinePartitions.Name, Topic: p.Topic, Partition: new(p.ID.Partition),
		Stake: fmt.Sprintf("it has no leader; its replicas are on the brokers %v, and its ISR is %v", p.Replicas, p.ISR),
	}
	effect := "lose nothing: start a broker of its ISR or ELR"
	if slices.ContainsFunc(p.ISR, c.IsUp) {
		effect = item.Advice.Addf("a broker of its ISR runs: deal with its other items first, or with the cause in %s",
			advice.Command("health"))
	}
	if down := slices.DeleteFunc(slices.Clone(p.Replicas), c.IsUp); len(down) > 0 {
		item.Stake += fmt.Sprintf("; the brokers %v are down", down)
	}
	item.Choices = []protocol.RepairChoice{{Effect: effect}}
	if len(p.Replicas) > 1 && slices.ContainsFunc(p.Replicas, c.IsUp) {
		item.Choices = append(item.Choices, protocol.RepairChoice{
			Name: electChoice,
			Effect: "elect the running replica with the best log, and lose the records that it lacks; " +
				"--dry-run compares the logs",
		})
	}
	item.Identify("")
	return item
}
