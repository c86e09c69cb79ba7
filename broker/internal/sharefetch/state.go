package sharefetch

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/sharepartition"
	"gregor/broker/internal/sharestate"
)

// write passes a write of the machine to the share coordinator, and its outcome back.
func (s *sharePartition) write(w *sharepartition.Write) {
	state := sharestate.State{
		StateEpoch:            s.stateEpoch,
		LeaderEpoch:           s.leaderEpoch,
		StartOffset:           w.StartOffset,
		DeliveryCompleteCount: w.DeliveryCompleteCount,
		Batches:               w.Batches,
	}
	s.handler.config.State.Write(s.key, state, func(failure *kerr.Error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		var err error
		switch {
		case failure == nil:
			s.storedStart = max(s.storedStart, w.StartOffset)
		case superseded(failure):
			err = supersededError(failure)
			s.unload(err)
		default:
			err = kafkaerr.New(kerr.CoordinatorNotAvailable,
				"The share coordinator has not stored the acknowledgement (%s). Send it again.", failure.Message)
			s.warn("the state of a share partition cannot be stored", failure)
		}
		s.apply(s.machine.Written(s.handler.clock(), w.Seq, err))
		s.settle()
	})
}

// verify unloads the share partition if its stored state was altered or deleted. A write would be fenced then, but a
// share partition that has delivered everything does not write. Only a session that has outlived its member keeps a
// share partition loaded while its group is empty, and its locks have usually expired by then. So fetches wait for the
// result only if the share partition is idle, and a member that joins does not hold up those at work.
func (s *sharePartition) verify() {
	if s.verifying {
		return
	}
	s.verifying, s.paused = true, s.machine.Idle()
	start := s.storedStart
	s.handler.config.State.Read(s.key, s.leaderEpoch, func(stored sharestate.State, failure *kerr.Error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.verifying, s.paused = false, false
		// A group that was deleted and created again can have the same state epoch.
		if failure == nil && (stored.StateEpoch != s.stateEpoch || stored.StartOffset < start) {
			s.unload(errReload)
		} else if superseded(failure) {
			s.unload(supersededError(failure))
		}
		s.settle()
	})
}

// superseded reports whether the share coordinator has refused a call because the partition has a newer leader, or its
// state was altered or deleted.
func superseded(failure *kerr.Error) bool {
	switch failure {
	case kerr.FencedLeaderEpoch, kerr.FencedStateEpoch, kerr.InvalidRequest, kerr.UnknownTopicOrPartition:
		return true
	}
	return false
}

// supersededError makes clients look the leader up and fetch again.
func supersededError(failure *kerr.Error) error {
	return kafkaerr.New(kerr.NotLeaderForPartition,
		"The state of the share partition has been changed elsewhere (%s). Fetch again.", failure.Message)
}

func (s *sharePartition) warn(message string, err error) {
	if s.handler.warnings.Allow() {
		s.handler.config.Logger.Warn(message,
			"group", s.key.Group, "topic", s.partition.Topic.Name, "partition", s.key.Partition, "error", err)
	}
}
