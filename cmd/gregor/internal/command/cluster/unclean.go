package cluster

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// candidate is a running replica of a partition without a leader.
type candidate struct {
	topology.Log
	// Behind is how many offsets its log ends before the best one. LacksCommitted counts those of its missing offsets
	// that a running replica knows to be committed. The brokers that are down may have more.
	Behind         *int64 `json:"behind"`
	LacksCommitted *int64 `json:"lacks_committed"`
}

// ElectUnclean is gregor cluster elect --unclean for some partitions of c. It elects the very replicas that it has
// shown, or fails, if the controller accepts their names.
func ElectUnclean(ctx context.Context, s *admin.Session, c *topology.Cluster, partitions []topology.Partition) error {
	e := &elector{Session: s, unclean: true, leader: -1, onlyShown: true}
	return e.electUnclean(ctx, c, partitions)
}

func (e *elector) electUnclean(ctx context.Context, c *topology.Cluster, partitions []topology.Partition) error {
	offline, err := e.offlinePartitions(c, partitions)
	if err != nil {
		return err
	}
	if len(offline) == 0 {
		return e.Execute(ctx, admin.NothingToChange())
	}
	compares, err := e.controllerCompares(ctx, c)
	switch {
	case err != nil:
		return err
	case !compares && e.leader >= 0:
		return fmt.Errorf("the controller, broker %d, is Apache Kafka or an earlier gregor and would ignore --leader; "+
			"stop the other replicas instead, or upgrade it", c.Controller)
	case !compares:
		e.Warnf("the controller, broker %d, is Apache Kafka or an earlier gregor, and takes the first running replica "+
			"whatever its log", c.Controller)
	}
	var elections []election
	logs := c.Logs(ctx, e.Session, offline)
	for _, p := range offline {
		next := election{Partition: p, NewLeader: logs[p.ID][0].Broker, Candidates: candidates(logs[p.ID])}
		switch {
		case e.leader >= 0 && (!slices.Contains(p.Replicas, e.leader) || !c.IsUp(e.leader)):
			return fmt.Errorf("broker %d has no running replica of %v, whose replicas are %v; choose another --leader, "+
				"or other partitions with -p", e.leader, p.ID, p.Replicas)
		case e.leader >= 0:
			next.NewLeader = e.leader
		case compares:
			next.NewLeader = bestLog(logs[p.ID]).Broker
		}
		elections = append(elections, next)
	}
	change := electionChange(e.Session, kadm.ElectLiveReplica, elections)
	showElections := change.Show
	change.Show = func(p *terminal.Page) {
		showCandidates(p, elections)
		showElections(p)
	}
	if e.leader >= 0 || e.onlyShown && compares {
		change.Apply = func(ctx context.Context) error { return e.electShown(ctx, c.Controller, elections) }
	}
	if e.onlyShown {
		change.Recheck = func(ctx context.Context) error { return e.checkSameBrokers(ctx, c) }
	}
	change.Consequences = admin.Consequences(consequence.ElectUnclean)
	change.Question = "Give up those records of " + terminal.Count(len(elections), "partition") + "?"
	return e.Execute(ctx, change)
}

// checkSameBrokers fails if a broker has returned since the plan, because it may have the records.
func (e *elector) checkSameBrokers(ctx context.Context, planned *topology.Cluster) error {
	now, err := topology.Survey(ctx, e.Session)
	if err == nil && !slices.Equal(now.Running(), planned.Running()) {
		err = advice.Errorf("a broker has started or stopped meanwhile, so nothing was changed; run %s again",
			advice.Command("repair"))
	}
	return err
}

// offlinePartitions returns the offline partitions that have a running replica. It fails if none of them has one.
func (e *elector) offlinePartitions(c *topology.Cluster, partitions []topology.Partition) ([]topology.Partition, error) {
	var offline []topology.Partition
	var hopeless []placement.ID
	for _, p := range partitions {
		switch {
		case c.IsUp(p.Leader):
		case p.Leader >= 0:
			return nil, advice.Errorf("broker %d does not answer, but is still the leader of %v; try again when its "+
				"session has expired and %s shows it as down", p.Leader, p.ID, advice.Command("cluster status"))
		case slices.ContainsFunc(p.Replicas, c.IsUp):
			offline = append(offline, p)
		default:
			hopeless = append(hopeless, p.ID)
		}
	}
	if len(hopeless) == 0 {
		return offline, nil
	}
	err := advice.Errorf("no replica of %s is running; start one of the brokers that %s lists",
		list(hopeless), advice.Command("cluster status"))
	if len(offline) == 0 {
		return nil, err
	}
	e.Warnf("%v", err)
	return offline, nil
}

// bestLog chooses as the controller does: the latest leader epoch, then the longest log, then the first. The lengths
// decide alone if a broker tells no epoch.
func bestLog(logs []topology.Log) topology.Log {
	known := slices.DeleteFunc(slices.Clone(logs), func(l topology.Log) bool { return l.End == nil })
	if len(known) == 0 {
		return logs[0]
	}
	byLength := slices.ContainsFunc(known, func(l topology.Log) bool { return l.LastEpoch == nil })
	return slices.MaxFunc(known, func(a, b topology.Log) int {
		if byLength {
			return cmp.Compare(*a.End, *b.End)
		}
		return cmp.Or(cmp.Compare(*a.LastEpoch, *b.LastEpoch), cmp.Compare(*a.End, *b.End))
	})
}

func candidates(logs []topology.Log) []candidate {
	var committed int64
	for _, l := range logs {
		if l.HighWatermark != nil {
			committed = max(committed, *l.HighWatermark)
		}
	}
	best := bestLog(logs)
	all := make([]candidate, len(logs))
	for i, l := range logs {
		if all[i].Log = l; l.End != nil {
			all[i].Behind, all[i].LacksCommitted = new(max(0, *best.End-*l.End)), new(max(0, committed-*l.End))
		}
	}
	return all
}

func showCandidates(p *terminal.Page, elections []election) {
	p.Row("PARTITION", "CANDIDATE", "LAST-EPOCH", "END", "BEHIND", "LACKS-COMMITTED")
	showRows(p, elections, func(e election) placement.ID { return e.ID }, func(e election) {
		for _, c := range e.Candidates {
			p.Row(e.ID, c.Broker, c.LastEpoch, c.End, c.Behind, c.LacksCommitted)
		}
	})
	p.Linef("")
	p.Linef("BEHIND and LACKS-COMMITTED count offsets.")
	listed, _ := shown(elections, func(e election) placement.ID { return e.ID })
	for _, e := range listed {
		i := slices.IndexFunc(e.Candidates, func(c candidate) bool { return c.Broker == e.NewLeader })
		if end := e.Candidates[i].End; end == nil {
			p.Linef("%v: broker %d does not tell where its log ends, so the loss is unknown.", e.ID, e.NewLeader)
		} else {
			p.Linef("%v loses all that other replicas have from offset %d on; the ISR was %v.", e.ID, *end, e.ISR)
		}
	}
	p.Linef("")
}

// namedElection returns a request for an unclean election of the given broker, without partitions yet.
func namedElection(leader int32) *kmsg.ElectLeadersRequest {
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType, req.Topics = int8(kadm.ElectLiveReplica), []kmsg.ElectLeadersRequestTopic{}
	req.UnknownTags.Set(protocol.LeaderTag, binary.BigEndian.AppendUint32(nil, uint32(leader)))
	return req
}

// controllerCompares reports whether the controller compares logs and accepts a named leader. One that does repeats
// the name in its response, here to a request that elects nothing.
func (e *elector) controllerCompares(ctx context.Context, c *topology.Cluster) (bool, error) {
	resp, err := namedElection(e.leader).RequestWith(ctx, e.Client.Broker(int(c.Controller)))
	if err != nil {
		return false, admin.Unsupported(err, "leader elections", "2.4")
	}
	return protocol.Tagged(&resp.UnknownTags, protocol.LeaderTag) != nil, nil
}

// electShown elects the new leader that each election names.
func (e *elector) electShown(ctx context.Context, controller int32, elections []election) error {
	byLeader := map[int32][]topology.Partition{}
	for _, one := range elections {
		byLeader[one.NewLeader] = append(byLeader[one.NewLeader], one.Partition)
	}
	for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
		for chunk := range slices.Chunk(byLeader[leader], changes.ChangesPerRequest) {
			if err := e.electNamed(ctx, controller, leader, chunk); err != nil {
				return err
			}
		}
	}
	return nil
}

// electNamed asks only the controller that was probed, because another one might ignore the name.
func (e *elector) electNamed(ctx context.Context, controller, leader int32, partitions []topology.Partition) error {
	req := namedElection(leader)
	for _, p := range partitions {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: p.Topic})
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, p.ID.Partition)
	}
	resp, err := admin.Within(ctx, e.Session, func(ctx context.Context) (*kmsg.ElectLeadersResponse, error) {
		return req.RequestWith(ctx, e.Client.Broker(int(controller)))
	})
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			id, err := placement.ID{Topic: t.Topic, Partition: p.Partition}, kerr.ErrorForCode(p.ErrorCode)
			if errors.Is(err, kerr.ElectionNotNeeded) {
				return advice.Errorf("%v got a leader meanwhile, and keeps it; see %s",
					id, advice.Command("cluster status"))
			} else if err != nil {
				return advice.Errorf("%v: %w; see %s, then run the command again",
					id, admin.BrokerError(err, *cmp.Or(p.ErrorMessage, new(""))), advice.Command("cluster status"))
			}
		}
	}
	return nil
}
