package integration_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/log/vfs/crashfs"
)

const offsetsTopic = replica.OffsetsTopic

// source answers a copier's questions as a leader under epoch 5, which began at offset 0.
type source struct {
	*harness
	topic      string
	start, end int64
	// purges is nil for a leader that does not know the query. Otherwise it has the offset below which each generation
	// has purged.
	purges []int64
	held   int64
}

// nextFetch serves requests until a Fetch comes, which must be as described.
func (s *source) nextFetch(offset int64) *call {
	s.t.Helper()
	for {
		switch c := s.next(); req := c.req.(type) {
		case *kmsg.FetchRequest:
			if got := req.Topics[0].Partitions[0].FetchOffset; got != offset {
				s.t.Fatalf("the fetch offset is %d, want %d", got, offset)
			}
			return c
		case *kmsg.ListOffsetsRequest:
			r := kmsg.ListOffsetsResponseTopicPartition{Offset: s.start}
			if req.Topics[0].Partitions[0].Timestamp == -1 {
				r.Offset = s.end
			}
			c.send(&kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
				{Topic: s.topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{r}},
			}})
		case *kmsg.OffsetForLeaderEpochRequest:
			if len(req.Topics) == 0 {
				c.send(new(kmsg.OffsetForLeaderEpochResponse))
				continue
			}
			c.send(&kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{
				{Topic: s.topic, Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{s.epochEnd(req)}},
			}})
		}
	}
}

func (s *source) epochEnd(req *kmsg.OffsetForLeaderEpochRequest) kmsg.OffsetForLeaderEpochResponseTopicPartition {
	asked := &req.Topics[0].Partitions[0]
	r := kmsg.OffsetForLeaderEpochResponseTopicPartition{LeaderEpoch: asked.LeaderEpoch}
	asked.UnknownTags.Each(func(tag uint32, value []byte) {
		if s.purges == nil || len(value) == 0 { // the query for a seed is empty
			return
		}
		query := kbin.Reader{Src: value}
		s.held = query.Int64()
		below := slices.Max(append([]int64{0}, s.purges[query.Int64():]...))
		r.UnknownTags.Set(tag, kbin.AppendInt64(kbin.AppendInt64(kbin.AppendInt64(nil, below), int64(len(s.purges))), s.end))
	})
	return r
}

// send answers the fetch at an offset with a batch from base up to end.
func (s *source) send(offset, base, end int64) {
	s.t.Helper()
	s.nextFetch(offset).reply(part{topic: s.topic, start: s.start, high: s.end, records: records(5, base, end)})
}

// newSource returns a leader whose follower has the offsets 0 to 9.
func newSource(h *harness, topic string, purges []int64) *source {
	s := &source{harness: h, topic: topic, end: 10, purges: purges}
	h.follow(topic, 1, 5)
	s.send(0, 0, 10)
	return s
}

func TestAGapWithoutPurgesIsCopiedInPlace(t *testing.T) {
	run(t, func(h *harness) {
		s := newSource(h, "a", []int64{10})
		s.end = 30
		s.send(10, 20, 30) // shows the gap
		s.send(10, 20, 30)
		s.nextFetch(30)
		h.wantOffsets("a", 0, 30, 30)
		h.wantLogged("rebuilding", 0)
		if s.held != math.MaxInt64 {
			t.Errorf("the leader still keeps tombstones from offset %d", s.held)
		}
	})
}

func TestAReplicaThatMayHaveMissedAPurgeIsRebuilt(t *testing.T) {
	for name, purges := range map[string][]int64{"the leader says so": {11}, "the leader cannot tell": nil} {
		t.Run(name, func(t *testing.T) {
			run(t, func(h *harness) {
				s := newSource(h, "a", purges)
				s.end = 30
				s.send(10, 20, 30)
				s.send(0, 5, 8)
				last := s.nextFetch(8)
				h.wantOffsets("a", 0, 10, 10)
				last.reply(part{topic: "a", high: 30, records: records(5, 20, 30)})
				s.nextFetch(30)
				h.wantOffsets("a", 0, 30, 30)
				h.wantLogged("replaced a replica", 1)
			})
		})
	}
}

func TestANewReplicaStartsAgainIfTheLeaderPurgesAheadOfIt(t *testing.T) {
	run(t, func(h *harness) {
		s := &source{harness: h, topic: "a", end: 30, purges: []int64{25}}
		h.follow("a", 1, 5)
		s.send(0, 5, 8)
		s.send(0, 5, 8)
		next := s.nextFetch(8) // what was purged before the copy began does no harm
		s.purges = append(s.purges, 12)
		next.reply(part{topic: "a", high: 30, records: records(5, 20, 30)})
		s.send(0, 20, 30)
		s.nextFetch(30)
		h.wantLogged("replaced a replica", 1)
	})
}

func TestACopyThatRetentionOvertakesBeginsAgainWithoutAWarning(t *testing.T) {
	for name, code := range map[string]*kerr.Error{
		"retention": kerr.OffsetOutOfRange, "local retention": kerr.OffsetMovedToTieredStorage,
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(h *harness) {
				s := newSource(h, "a", []int64{11})
				s.end = 30
				s.send(10, 20, 30)
				overtaken := s.nextFetch(0)
				s.start = 5
				overtaken.reply(part{topic: "a", err: code})
				s.send(10, 20, 30)
				s.send(5, 5, 8)
				s.send(8, 20, 30)
				s.nextFetch(30)
				h.wantOffsets("a", 5, 30, 30)
				h.wantLogged("cannot replicate", 0)
			})
		})
	}
}

func TestOnlyACopyThatKeepsBeingOvertakenWarns(t *testing.T) {
	run(t, func(h *harness) {
		s := newSource(h, "a", []int64{11})
		s.end = 30
		s.nextFetch(10).reply(part{topic: "a", err: kerr.UnknownLeaderEpoch})
		for warnings := range 2 {
			s.send(10, 20, 30)
			slow := s.nextFetch(0)
			s.expectNothing(6 * time.Second)
			slow.reply(part{topic: "a", err: kerr.OffsetOutOfRange})
			h.wantLogged("no longer has the records", warnings)
		}
		h.wantLogged("cannot hold both", 0)
	})
}

func TestAnInternalTopicKeepsItsStateUntilItHasTheRewrite(t *testing.T) {
	run(t, func(h *harness) {
		s := newSource(h, offsetsTopic, nil)
		s.start, s.end = 100, 120
		s.nextFetch(10).reply(part{topic: offsetsTopic, err: kerr.OffsetOutOfRange})
		s.send(100, 100, 110)
		last := s.nextFetch(110)
		h.wantOffsets(offsetsTopic, 0, 10, 10)

		cut := newHarness(h.t, h.disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.Random()))
		cut.follow(offsetsTopic, replica.NoLeader, 6)
		if l := cut.log(offsetsTopic); l.StartOffset() != 0 || l.EndOffset() != 10 {
			t.Errorf("after a power cut the log has offsets %d to %d, want 0 to 10", l.StartOffset(), l.EndOffset())
		}

		last.reply(part{topic: offsetsTopic, start: 100, high: 120, records: records(5, 110, 120)})
		s.nextFetch(120)
		h.wantOffsets(offsetsTopic, 100, 120, 120)
	})
}

func TestAnInternalTopicAdoptsTheLogStartAfterTheRewrite(t *testing.T) {
	run(t, func(h *harness) {
		s := newSource(h, offsetsTopic, nil)
		s.start, s.end = 10, 30
		s.send(10, 10, 20)
		last := s.nextFetch(20)
		h.wantOffsets(offsetsTopic, 0, 20, 20)
		last.reply(part{topic: offsetsTopic, start: 10, high: 30, records: records(5, 20, 30)})
		s.nextFetch(30)
		h.wantOffsets(offsetsTopic, 10, 30, 30)
	})
}

func TestARebuildEndsWithItsLeaderEpoch(t *testing.T) {
	run(t, func(h *harness) {
		s := newSource(h, "a", nil)
		s.end = 30
		s.send(10, 20, 30)
		s.send(0, 5, 8)
		s.nextFetch(8)
		h.follow("a", self, 6)
		h.wantOffsets("a", 0, 10, 10)
		if _, err := h.disk.Stat(h.log("a").Dir() + "/rebuild"); err == nil {
			t.Error("the incomplete copy is still there")
		}
	})
}

func TestALogThatLosesItsRewriteIsRebuilt(t *testing.T) {
	run(t, func(h *harness) {
		h.arbiter.unclean.Store(true)
		s := newSource(h, offsetsTopic, nil)
		s.start, s.end = 10, 20
		s.send(10, 10, 20)
		last := s.nextFetch(20)
		h.wantOffsets(offsetsTopic, 10, 20, 20)

		s.start, s.end = 0, 8 // a leader from outside the ISR, which never got the rewrite
		last.reply(part{topic: offsetsTopic, diverging: diverging(5, 8)})
		last = s.nextFetch(8)
		cut := newHarness(h.t, h.disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll()))
		cut.follow(offsetsTopic, replica.NoLeader, 6)
		if !cut.log(offsetsTopic).NeedsRebuild() {
			t.Error("a power cut makes the replica forget that it must be rebuilt")
		}
		last.reply(part{topic: offsetsTopic, high: 8})
		s.send(0, 0, 8)
		s.nextFetch(8).reply(part{topic: offsetsTopic, high: 8})
		h.wantOffsets(offsetsTopic, 0, 8, 8)
		h.wantLogged("rebuilding", 1)
	})
}
