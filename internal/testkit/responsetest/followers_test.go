package responsetest

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestErrorsOfAFollower(t *testing.T) {
	refused := read{rack: "a", err: kerr.NotLeaderForPartition}
	// repeat plays a round every second, for just longer than a follower may fail.
	repeat := func(round func(s *script)) func(*script) {
		return func(s *script) {
			for range maxFollowerErrorTime/time.Second + 2 {
				round(s)
				pass(time.Second)
			}
		}
	}
	both := func(leader, follower read) func(*script) {
		return repeat(func(s *script) {
			s.on(0).fetch(leader)
			s.on(1).fetch(follower)
		})
	}
	check(t, []history{
		{"the leader serves", FollowerServes, both(read{}, refused)},
		{"the leader has another error", FollowerServes, both(read{err: kerr.OffsetOutOfRange, end: none}, refused)},
		{"a storage error", FollowerServes, both(read{}, read{rack: "a", err: kerr.KafkaStorageError})},
		{"the leader has the same error", legal, both(refused, refused)},
		{"no rack", legal, both(read{}, read{err: kerr.NotLeaderForPartition})},
		{"an old epoch", legal, both(read{}, read{rack: "a", err: kerr.FencedLeaderEpoch})},
		{"the leader is silent", legal, repeat(func(s *script) { s.on(1).fetch(refused) })},
		{"the follower is separated", legal, func(s *script) {
			s.Separate(1)
			both(read{}, refused)(s)
		}},
		{"in turns with a redirect", legal, repeat(func(s *script) {
			s.on(0).fetch(read{})
			s.on(1).fetch(refused)
			redirect := s.fetchResponse(read{end: none}, 0)
			redirect.Topics[0].Partitions[0].PreferredReadReplica = 0
			s.send(s.fetchRequest(refused, 0))(redirect)
		})},
		{"the consumer was away", legal, func(s *script) {
			s.on(1).fetch(refused)
			pass(2 * maxFollowerErrorTime)
			s.on(0).fetch(read{})
			s.on(1).fetch(refused)
		}},
	})
}
