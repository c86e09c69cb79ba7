package produce

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
)

func TestProducersRetryWhileTheCoordinatorMoves(t *testing.T) {
	for _, err := range []*kerr.Error{kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress} {
		for version := int16(batchVersion); version <= topicIDVersion; version++ {
			txn := transaction{version: version}
			if got := txn.errorForVersion(err); kafkaerr.Of(got) != kerr.NotEnoughReplicas {
				t.Errorf("v%d: %s becomes %v", version, err.Message, got)
			}
		}
	}
}
