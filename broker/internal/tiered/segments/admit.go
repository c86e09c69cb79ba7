package segments

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
)

// RemoverEpoch is the leader epoch under which the segments of a deleted topic are removed.
const RemoverEpoch = math.MaxInt32

// Admit decides whether the leader of an epoch may add records, which it has derived from the given version.
//
// Nothing is therefore decided on an outdated Set, and a write whose outcome is unknown can no longer take effect once
// any other has.
func (s *Set) Admit(epoch int32, version int64) error {
	switch {
	case s.Deleted != (epoch == RemoverEpoch):
		return kafkaerr.UnknownTopic()
	case epoch < s.LeaderEpoch:
		return kafkaerr.New(kerr.FencedLeaderEpoch, "the remote segments of %v belong to leader epoch %d, and this is %d",
			s.Partition, s.LeaderEpoch, epoch)
	case version != s.Version:
		return kafkaerr.New(kerr.InvalidUpdateVersion, "the remote segments of %v have changed", s.Partition)
	}
	return nil
}
