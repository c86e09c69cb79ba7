package backup

import (
	"context"
	"math"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/relay"
	"gregor/internal/config"
)

const noticeQuestion relay.Question[notice, struct{}] = "backup.notice"

// Status is the state of the backup, as the controller has last reported it.
type Status struct {
	// Scope is config.ScopeAll or config.ScopeTiered. It is empty until a controller has read the store.
	Scope string `json:"scope"`
	// Newest is the time of the newest consistent moment that can be restored, or zero. In an idle cluster it advances
	// without a write to the store. It is zero while damage is being repaired.
	Newest time.Time `json:"newest,omitzero"`
	// Oldest is that of the oldest moment, if it is known.
	Oldest time.Time `json:"oldest,omitzero"`
	// Erased is a time such that the records which left the leaders' logs before it have left the backup, or zero.
	Erased time.Time `json:"erased,omitzero"`
	// NotErased says why the store may still have deleted records. Erased does not wait for old versions of objects.
	NotErased []string `json:"not_erased,omitempty"`
	// Behind counts the partitions that the last round could not bring up to date.
	Behind int `json:"behind_partitions"`
	// Bytes is the size of the newest moment's records, without the segments of tiered storage.
	Bytes int64 `json:"size_bytes"`
	// LostObjects counts the objects with those records that the store has lost, until they are stored again.
	LostObjects int `json:"lost_objects"`
}

// notice is what the controller tells all brokers after each round.
type notice struct {
	Status
	// Needed has an entry for each topic id whose tiered segments some moment needs; see expired.starts.
	Needed map[string]map[int32]int64 `json:"needed,omitempty"`
}

func (r *recorder) notice() notice {
	n := notice{Needed: map[string]map[int32]int64{}, Status: Status{
		Scope: config.ScopeAll, Newest: r.wholeAt, Oldest: r.expired.oldest.Taken, Behind: r.behind,
		Erased: r.erased, NotErased: r.notErased, LostObjects: len(r.damage.lost),
	}}
	if r.damage.awaitsWhole {
		n.Oldest = time.Time{}
	} else if r.damage.wholeSince.After(n.Oldest) {
		n.Oldest = r.damage.wholeSince
	}
	for _, l := range r.stored {
		n.Bytes += l.Extents.Bytes()
	}
	if d := r.last.Delta; d != nil {
		for id, last := range d.TieredTopics {
			if last >= r.expired.oldest.Base {
				n.Needed[id] = r.expired.starts[id]
			}
		}
	}
	return n
}

// announce ignores failures. A broker that misses a notice shows an older moment, and keeps more segments.
func (s *Service) announce(ctx context.Context, n notice) {
	_, _, _ = relay.AskAll(ctx, s.config.Asking.Self(), noticeQuestion, n)
}

func (s *Service) answerNotice(_ context.Context, n notice) (struct{}, error) {
	s.noticed.Store(&n)
	return struct{}{}, nil
}

// Status does not wait. It returns the zero value for a nil Service.
func (s *Service) Status() Status {
	if s == nil {
		return Status{}
	}
	return s.noticed.Load().Status
}

// NeededFrom returns the offset from which a moment may need the segments that a partition has in tiered storage, or
// math.MaxInt64. Their objects must stay, even if the partition or its topic has given them up.
func (s *Service) NeededFrom(topic string, topicID [16]byte, partition int32) int64 {
	if s == nil {
		return math.MaxInt64
	}
	n := s.noticed.Load()
	if n.Scope == "" && s.mayBeContinuous() {
		return 0
	}
	if starts, needed := n.Needed[controller.FormatID(topicID)]; needed {
		return starts[partition]
	}
	t := s.config.Catalog.ByName(topic)
	if n.Scope == config.ScopeAll && t != nil && t.ID == topicID &&
		t.Config().RemoteStorageEnable && t.Config().BackupEnable {
		return 0 // the next moment will have it
	}
	return math.MaxInt64
}
