package topicview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
)

// Partition is a row of the list of a topic's partitions.
type Partition struct {
	Partition   int32   `json:"partition"`
	Health      Health  `json:"health"`
	Leader      int32   `json:"leader"` // -1 if there is none
	LeaderEpoch int32   `json:"leader_epoch"`
	Replicas    []int32 `json:"replicas"`
	ISR         []int32 `json:"isr"`
	Offline     []int32 `json:"offline_replicas"`
	// Open is nil if the user may not see the topic's settings.
	Open *Access `json:"open,omitempty"`
	// Log is nil unless the leader has answered.
	Log *Log `json:"log,omitempty"`
}

// Access says whom a partition is open for.
type Access struct {
	Write bool `json:"write"`
	Read  bool `json:"read"`
}

func accessTo(conf *config.Topic, partition int32) Access {
	return Access{
		Write: conf.Writable == nil || conf.Writable.Has(partition),
		Read:  conf.Readable == nil || conf.Readable.Has(partition),
	}
}

// Log describes the leader's log.
type Log struct {
	Start         int64     `json:"start_offset,string"`
	LastStable    int64     `json:"last_stable_offset,string"`
	HighWatermark int64     `json:"high_watermark,string"`
	End           int64     `json:"end_offset,string"`
	Records       int64     `json:"records"` // as in Usage
	Bytes         int64     `json:"size_bytes"`
	LastWrite     time.Time `json:"last_write,omitzero"`
	Remote        *Remote   `json:"remote,omitempty"` // nil unless the topic is tiered
}

// figures returns the Log of p, or zeros.
func (p *Partition) figures() Log {
	if p.Log == nil {
		return Log{}
	}
	return *p.Log
}

// Partitions is a page of partitions.
type Partitions struct {
	listing.Page[Partition]
	Silent []relay.Unreachable `json:"silent_brokers"`
}

// ListPartitions returns a page of a topic's partitions. Sort is partition, leader, health, records, size or
// last_write.
func ListPartitions(ctx context.Context, c relay.Caller, topic string, q listing.Query) (list Partitions, err error) {
	all, err := relay.Ask(ctx, c, c.Cluster().Self, partitionsQuestion, partitionSet{Topic: topic})
	if err != nil {
		return Partitions{}, err
	}
	switch q.Sort = cmp.Or(q.Sort, "partition"); strings.TrimPrefix(q.Sort, "-") {
	case "health", "records", "size", "last_write":
		if list.Silent, err = askLeaders(ctx, c, topic, all); err != nil {
			return Partitions{}, err
		}
		list.Page, err = partitionTable().Page(all, q)
		return list, err
	}
	if list.Page, err = partitionTable().Page(all, q); err != nil {
		return Partitions{}, err
	}
	list.Silent, err = askLeaders(ctx, c, topic, list.Items)
	return list, err
}

// PartitionDetail is one partition.
type PartitionDetail struct {
	Partition
	Silent []relay.Unreachable `json:"silent_brokers"`
}

// GetPartition returns one partition.
func GetPartition(ctx context.Context, c relay.Caller, topic string, n int32) (PartitionDetail, error) {
	found, err := relay.Ask(ctx, c, c.Cluster().Self, partitionsQuestion, onePartition(topic, n))
	if err != nil {
		return PartitionDetail{}, err
	}
	silent, err := askLeaders(ctx, c, topic, found)
	return PartitionDetail{found[0], silent}, err
}

func partitionTable() listing.Table[Partition] {
	return listing.Table[Partition]{
		Name:     func(p *Partition) string { return fmt.Sprintf("%010d", p.Partition) }, // sorts like the number
		Searched: func(p *Partition) string { return strconv.Itoa(int(p.Partition)) },
		Columns: map[string]func(*Partition) listing.Value{
			"partition":  func(p *Partition) listing.Value { return listing.Number(p.Partition) },
			"leader":     func(p *Partition) listing.Value { return listing.Number(p.Leader) },
			"health":     func(p *Partition) listing.Value { return p.Health.rank() },
			"records":    func(p *Partition) listing.Value { return listing.Number(p.figures().Records) },
			"size":       func(p *Partition) listing.Value { return listing.Number(p.figures().Bytes) },
			"last_write": func(p *Partition) listing.Value { return listing.Number(p.figures().LastWrite.UnixMilli()) },
		},
	}
}

// askLeaders replaces the partitions that other brokers lead with what those say about them.
func askLeaders(ctx context.Context, c relay.Caller, topic string, partitions []Partition) ([]relay.Unreachable, error) {
	byNumber := make(map[int32]*Partition)
	var remote []Partition
	for i, p := range partitions {
		if p.Log == nil {
			byNumber[p.Partition], remote = &partitions[i], append(remote, p)
		}
	}
	answers, silent, err := askByLeader(ctx, c, partitionsQuestion, topic, remote)
	for _, answer := range answers {
		if p := byNumber[answer.Partition]; p != nil && answer.Log != nil {
			answer.Open = p.Open // a change that was made here reaches the leader a moment later
			*p = answer
		}
	}
	return silent, err
}

// askByLeader asks each leader about its own partitions.
func askByLeader[T any](
	ctx context.Context, c relay.Caller, q relay.Question[partitionSet, []T], topic string, partitions []Partition,
) (answers []T, silent []relay.Unreachable, err error) {
	led := make(map[int32][]int32)
	for _, p := range partitions {
		if p.Leader != replica.NoLeader {
			led[p.Leader] = append(led[p.Leader], p.Partition)
		}
	}
	replies, silent, err := relay.AskEach(ctx, c, slices.Sorted(maps.Keys(led)), q,
		func(leader int32) partitionSet {
			return partitionSet{Topic: topic, Numbers: led[leader], IfKnown: true}
		})
	for _, reply := range replies {
		answers = append(answers, reply.Value...)
	}
	return answers, silent, err
}

// partitionsQuestion is answered with a Log only for the partitions that the broker leads.
const partitionsQuestion = relay.Question[partitionSet, []Partition]("topics.partitions")

// partitionSet names partitions of a topic, or all of them if Numbers is empty.
type partitionSet struct {
	Topic   string  `json:"topic"`
	Numbers []int32 `json:"partitions,omitempty"`
	// IfKnown leaves out what the broker has not heard of yet, instead of failing.
	IfKnown bool `json:"if_known,omitempty"`
	// IfTiered leaves out all partitions unless the topic is tiered.
	IfTiered bool `json:"if_tiered,omitempty"`
}

func onePartition(topic string, n int32) partitionSet {
	return partitionSet{Topic: topic, Numbers: []int32{n}}
}

// findPartitions returns the partitions that s names, each once.
func (l *local) findPartitions(req api.Request, s partitionSet) (partitions []*replica.Partition, err error) {
	t, err := l.find(req, api.Describe, s.Topic)
	if s.IfKnown && errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, nil
	}
	if err != nil || s.IfTiered && !t.Config().RemoteStorageEnable {
		return nil, err
	}
	all := t.Announced()
	if len(s.Numbers) == 0 {
		return all, nil
	}
	for _, n := range slices.Compact(slices.Sorted(slices.Values(s.Numbers))) {
		if n >= 0 && int(n) < len(all) {
			partitions = append(partitions, all[n])
		} else if !s.IfKnown {
			return nil, unknownPartition(t.Name, n, len(all))
		}
	}
	return partitions, nil
}

func (l *local) partitions(_ context.Context, req api.Request, s partitionSet) ([]Partition, error) {
	partitions, err := l.findPartitions(req, s)
	if len(partitions) == 0 {
		return nil, err
	}
	t := partitions[0].Topic
	view, conf, showSettings := l.Cluster.Snapshot(), t.Config(), req.May(api.DescribeConfigs, api.Topic(t.Name))
	rows := make([]Partition, len(partitions))
	for i, p := range partitions {
		if rows[i] = describePartition(view, p); showSettings {
			rows[i].Open = new(accessTo(conf, p.Index))
		}
		if log := rows[i].Log; log != nil && conf.RemoteStorageEnable {
			log.Remote, _ = l.remote(p) // Explain gives the cause, to those who may see the settings
		}
	}
	return rows, nil
}

func describePartition(view *cluster.Snapshot, p *replica.Partition) Partition {
	m := p.Metadata(view)
	row := Partition{
		Partition: p.Index, Leader: m.Leader, LeaderEpoch: m.Epoch,
		Replicas: append([]int32{}, m.Replicas...), ISR: append([]int32{}, m.ISR...), Offline: m.Offline,
	}
	leads := p.Log != nil && p.Leadership().IsLeader
	switch {
	case m.Leader == replica.NoLeader, leads && p.Log.Err() != nil:
		row.Health = Offline
	case !leads:
		row.Health = Unknown
	case p.UnderMinISR():
		row.Health = UnderMinISR
	case p.UnderReplicated():
		row.Health = UnderReplicated
	default:
		row.Health = Healthy
	}
	if leads {
		// The offsets only grow, so reading the smallest first keeps them in order.
		row.Log = &Log{
			Start: p.Log.StartOffset(), LastStable: p.Log.LastStable(), HighWatermark: p.Log.HighWatermark(),
			End: p.Log.EndOffset(), Bytes: p.Log.Size(), LastWrite: timeOf(p.Log.LastWrite()),
		}
		row.Log.Records = p.Log.Skips().Count(row.Log.Start, row.Log.HighWatermark)
	}
	return row
}

// OfflineBrokers returns the brokers on which a replica of the topic is offline. It asks no other broker.
func OfflineBrokers(ctx context.Context, c relay.Caller, topic string) (brokers []int32, err error) {
	partitions, err := relay.Ask(ctx, c, c.Cluster().Self, partitionsQuestion, partitionSet{Topic: topic})
	for _, p := range partitions {
		brokers = append(brokers, p.Offline...)
	}
	slices.Sort(brokers)
	return slices.Compact(brokers), err
}
