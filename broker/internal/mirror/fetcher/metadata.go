package fetcher

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/replication/replica"
)

const (
	// reliableEpochVersion is the first version of Metadata whose leader epochs stay current during a reassignment.
	reliableEpochVersion = 9
)

// metadata is where the source's partitions are led.
type metadata struct {
	brokers map[int32]string
	topics  map[string]sourceTopic
}

type sourceTopic struct {
	id      [16]byte
	err     error
	leaders map[int32]leader
}

type leader struct {
	address string // empty if there is none
	epoch   int32
}

// askMetadata also checks that the broker belongs to the link's source.
func askMetadata(ctx context.Context, conn *peers.Conn, source *link.Source, topics []string) (*metadata, error) {
	if err := link.CheckFetchVersion(conn); err != nil {
		return nil, err
	}
	req := &kmsg.MetadataRequest{Topics: make([]kmsg.MetadataRequestTopic, len(topics))}
	for i := range topics {
		req.Topics[i].Topic = &topics[i]
	}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	resp, err := req.RequestWith(ctx, conn)
	if err != nil {
		return nil, err
	}
	switch id := resp.ClusterID; {
	case source.ClusterID == "":
	case id == nil || *id == "":
		return nil, errors.New("a broker of the source does not tell its cluster id")
	case *id != source.ClusterID:
		restored, err := link.Continues(ctx, conn, source.ClusterID)
		if err != nil {
			return nil, err
		}
		if restored {
			break
		}
		return nil, failf("another cluster answers at the source's address: its id is %.100q instead of %q; %s",
			*id, source.ClusterID, link.OtherClusterAdvice)
	}
	m := &metadata{brokers: map[int32]string{}, topics: map[string]sourceTopic{}}
	for _, b := range resp.Brokers {
		m.brokers[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	for _, t := range resp.Topics {
		if t.Topic == nil {
			continue
		}
		leaders := make(map[int32]leader, len(t.Partitions))
		for _, p := range t.Partitions {
			if resp.Version < reliableEpochVersion {
				p.LeaderEpoch = replica.NoEpoch
			}
			leaders[p.Partition] = leader{m.brokers[p.Leader], p.LeaderEpoch}
		}
		m.topics[*t.Topic] = sourceTopic{t.TopicID, kerr.ErrorForCode(t.ErrorCode), leaders}
	}
	return m, nil
}

// locate returns where to fetch p. A missing topic is no failure here, because a broker that has just started may not
// know it yet; the controller decides.
func (m *metadata) locate(p *partition) (leader, error) {
	t := m.topics[p.Topic.Name]
	switch l := t.leaders[p.Index]; {
	case t.err != nil:
		return l, refusal(t.err)
	case !replica.SameID(t.id, p.state.SourceID):
		return l, failf("the source's topic was deleted and created again: its id is %s instead of %s; %s",
			controller.FormatID(t.id), controller.FormatID(p.state.SourceID), keepOrCopyAgain)
	case l.address == "":
		return l, errors.New("the partition has no leader at the source")
	default:
		return l, nil
	}
}

// refusal explains an error code of the source.
func refusal(err error) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return errors.New("the source denies access; give the link's user READ on the topic there")
	}
	return fmt.Errorf("the source responds with %w", err)
}
