package recordview

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol/topickey"
)

// askLayout is the first step of everything. It is put to the broker that the user talks to.
const askLayout = relay.Question[layoutRequest, layout]("records.layout")

// purpose is why a layout is wanted. It decides the right that is checked, and what the audit log says.
type purpose string

const (
	toRead     purpose = "page"
	toDownload purpose = "value"
	toSearch   purpose = "search"
	toTail     purpose = "tail"
	toContinue purpose = "" // what is in the audit log already, or shows no record
	toProduce  purpose = "produce"
)

type layoutRequest struct {
	Topic   string
	Purpose purpose
}

// layout is where the partitions of a topic are led.
type layout struct {
	Topic           string
	ID              [16]byte
	Leaders         []int32          // by partition
	Closed          map[int32]string // why a partition takes no records; only toProduce
	MaxMessageBytes int
}

func (s *server) layout(_ context.Context, req api.Request, in layoutRequest) (layout, error) {
	op := api.Read
	if in.Purpose == toProduce {
		op = api.Write
	}
	t, err := s.topic(req, op, in.Topic)
	if err != nil {
		return layout{}, err
	}
	config, brokers, partitions := t.Config(), s.Cluster.Snapshot(), t.Announced()
	out := layout{
		Topic: t.Name, ID: t.ID, Leaders: make([]int32, len(partitions)), MaxMessageBytes: int(config.MaxMessageBytes),
	}
	for i, p := range partitions {
		if out.Leaders[i] = p.Leadership().Leader; !brokers.IsLive(out.Leaders[i]) {
			out.Leaders[i] = replica.NoLeader
		}
	}
	switch in.Purpose {
	case toRead, toDownload, toSearch, toTail:
		s.Audit.RecordsRead(req.Sender(), t.Name, string(in.Purpose))
	case toProduce:
		out.Closed = make(map[int32]string)
		for _, p := range partitions {
			if err := t.CheckNotMirror(kerr.NotLeaderForPartition); err != nil {
				out.Closed[p.Index] = whyClosed(err)
			} else if err := p.CheckOpen(config.Writable, topickey.WriteEnabled); err != nil {
				out.Closed[p.Index] = whyClosed(err)
			}
		}
	}
	return out, nil
}

func layoutOf(ctx context.Context, c relay.Caller, topic string, p purpose) (layout, error) {
	return relay.Ask(ctx, c, c.Cluster().Self, askLayout, layoutRequest{topic, p})
}

// partitions returns the numbers of all partitions, or only the given one.
func (l layout) partitions(only *int32) ([]int32, error) {
	if only != nil {
		return []int32{*only}, l.checkPartition(*only)
	}
	all := make([]int32, len(l.Leaders))
	for i := range all {
		all[i] = int32(i)
	}
	return all, nil
}

func (l layout) checkPartition(n int32) error {
	if n < 0 || int(n) >= len(l.Leaders) {
		return kafkaerr.New(kerr.UnknownTopicOrPartition,
			"topic %s has no partition %d; choose one from 0 to %d", l.Topic, n, len(l.Leaders)-1)
	}
	return nil
}

func (l layout) needsPartition(offset int64) error {
	return kafkaerr.New(kerr.InvalidRequest,
		"each of the %d partitions of %s has its own offsets; choose a partition for offset %d",
		len(l.Leaders), l.Topic, offset)
}

func (l layout) noLeader(partition int32) error {
	return kafkaerr.New(kerr.LeaderNotAvailable,
		"partition %s-%d has no leader; start a broker that has a replica of it", l.Topic, partition)
}
