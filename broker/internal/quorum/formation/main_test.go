package formation

import (
	"testing"

	"go.uber.org/goleak"

	"gregor/broker/internal/quorum/quorumtest"
)

func TestMain(m *testing.M) {
	quorumtest.AvoidRaceDetectorCrash()
	goleak.VerifyTestMain(m)
}
