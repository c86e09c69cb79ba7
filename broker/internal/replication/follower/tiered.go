package follower

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
)

var errLeaderCannotTier = errors.New("the topic is tiered, and its leader is an Apache Kafka or an older gregor that " +
	"may lack the remote records; move the leadership to a broker of this version")

// checkLeaderStart returns nil if p may take over its leader's log start. A leader that does not know tiered storage
// reports its first local offset, and this replica would delete the remote records below that once it leads. Any error
// but errLeaderCannotTier is a connectionError.
func (f *fetcher) checkLeaderStart(ctx context.Context, p *partition, start int64) error {
	own := p.Log.StartOffset()
	if start <= own || !p.Topic.Config().RemoteStorageEnable && p.Log.LocalStart() == own {
		return nil
	}
	if f.leaderTiers == nil {
		req := kmsg.NewPtrOffsetForLeaderEpochRequest()
		req.ReplicaID = f.NodeID
		replica.AskForSeed(&req.UnknownTags)
		resp, err := req.RequestWith(ctx, f.conn)
		if err != nil {
			return connectionError{err}
		}
		f.leaderTiers = new(replica.KnowsSeeds(&resp.UnknownTags))
	}
	if !*f.leaderTiers {
		return errLeaderCannotTier
	}
	return nil
}
