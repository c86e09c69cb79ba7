package topics

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/metanode"
	"gregor/internal/meta"
)

// readCordoned returns the brokers whose log directories are all cordoned.
func (p *Planner) readCordoned(ctx context.Context, registered map[int32]meta.BrokerNode) (ids []int32, err error) {
	if p.conf.shared {
		if ids, err = metanode.Cordoned(ctx, p.control.Tree(), registered); err != nil {
			return nil, err
		}
	}
	// This broker's own settings may be newer than what it has stored.
	ids = slices.DeleteFunc(ids, func(id int32) bool { return id == p.control.Config().BrokerID })
	if p.conf.Cordoned != nil && p.conf.Cordoned() {
		ids = append(ids, p.control.Config().BrokerID)
	}
	return ids, nil
}

func (cl *planInput) isCordoned(id int32) bool { return slices.Contains(cl.cordoned, id) }

// ring returns the brokers that may get new replicas.
func (cl *planInput) ring() (ring, error) {
	brokers := slices.DeleteFunc(slices.Clone(cl.brokers), cl.isCordoned)
	if len(brokers) == 0 && len(cl.brokers) > 0 {
		return ring{}, kafkaerr.New(kerr.InvalidReplicationFactor,
			"Broker %d has all its log directories cordoned; remove one from cordoned.log.dirs.", cl.brokers[0])
	}
	return newRing(brokers, cl.racks), nil
}

// withCordons adds the cordoned brokers to the advice for a topic that has too few brokers.
func (cl *planInput) withCordons(fix string) string {
	if len(cl.cordoned) == 0 {
		return fix
	}
	return fmt.Sprintf("%s The brokers %v do not count, because of their cordoned.log.dirs.", fix, cl.cordoned)
}

func (cl *planInput) checkNotCordoned(replicas []int32) error {
	if i := slices.IndexFunc(replicas, cl.isCordoned); i >= 0 {
		return kafkaerr.New(kerr.InvalidReplicaAssignment,
			"The manual partition assignment includes broker %d, but all its log directories are cordoned.", replicas[i])
	}
	return nil
}
