package delivery

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/delivery/timetable"
	"gregor/broker/internal/records/produce"
	"gregor/internal/config"
	"gregor/internal/keyhash"
)

// A topic's target is checked once in keyCheckInterval, or in keyWarningInterval after a warning.
const (
	keyCheckInterval   = time.Minute
	keyWarningInterval = time.Hour
)

// samplePatience is how long keys wait for a target that cannot be read, as after a start or a change of leader. One
// that is closed for consumers must not hold them for ever.
const samplePatience = 10 * time.Second

// upgradeCheckInterval is how long the capabilities of the brokers are remembered, and how long reading them may take.
const upgradeCheckInterval = 2 * time.Second

// chooseHash gives a new round the hash of the target's other producers. It is stored with the round, because every
// leader has to repeat that with the same batches.
func (s *session) chooseHash(ctx context.Context, in *intent) error {
	if in.Aligned || in.Partitions < 2 {
		return nil
	}
	sample := produce.SampleKeys(ctx, s.engine.config.Inspector(), in.Target)
	hash := sample.Hash()
	known := hash != keyhash.Default || !sample.Partial
	if cmp.Or(hash, keyhash.Java) != keyhash.Java {
		known = s.checkUpgrade(ctx)
		if s.upgraded {
			in.Hash = hash
		}
	}
	switch {
	case known:
		s.unreadSince = time.Time{}
		return nil
	case s.unreadSince.IsZero():
		s.unreadSince = time.Now()
	case time.Since(s.unreadSince) > samplePatience:
		return nil
	}
	return kafkaerr.New(kerr.LeaderNotAvailable, "the keys of the topic %q cannot be read yet, so their hash is unknown", in.Target)
}

// checkUpgrade brings s.upgraded up to date, and reports whether it is known. A broker of 0.8 cannot repeat a round
// with a hash, so delivery would stand still if one took over. While the metadata is unreadable, the last answer holds.
func (s *session) checkUpgrade(ctx context.Context) (known bool) {
	if time.Since(s.upgradeChecked) < upgradeCheckInterval {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, upgradeCheckInterval)
	defer cancel()
	all, err := s.engine.config.AllBrokersHave(ctx, config.DeliveryHashesCapability, s.partition.Topic.Name)
	switch {
	case err == nil:
		s.upgraded = all
	case s.upgradeChecked.IsZero():
		return false
	}
	s.upgradeChecked = time.Now()
	return true
}

// warnOfSplitKeys logs if the target has a round's keys in other partitions.
func (w *worker) warnOfSplitKeys(ctx context.Context, r *round) {
	if r.Aligned || r.Partitions < 2 || !r.hasKey(func(key []byte) bool { return len(key) > 0 }) {
		return
	}
	now, next := w.engine.config.Now(), w.counters.nextKeyCheck.Load()
	if now.UnixMilli() < next || !w.counters.nextKeyCheck.CompareAndSwap(next, now.Add(keyCheckInterval).UnixMilli()) {
		return
	}
	sample := produce.SampleKeys(ctx, w.engine.config.Inspector(), r.Target)
	routing := sample.Route(keyhash.Default)
	if used := cmp.Or(r.Hash, keyhash.Java); used != routing.Hash { // as during an upgrade
		routing = sample.Route(used)
	}
	if r.hasKey(routing.Splits) {
		w.counters.nextKeyCheck.Store(now.Add(keyWarningInterval).UnixMilli())
		w.logger.Warn("delayed records may go to other partitions of the target than other records with their keys",
			"cause", routing.Describe(),
			"fix", "use a waiting topic with as many partitions as the target, so that each record keeps its partition")
	}
}

func (r *round) hasKey(test func(key []byte) bool) bool {
	for _, entries := range r.shares {
		if slices.ContainsFunc(entries, func(e timetable.Entry) bool { return test(keyOf(e.Payload)) }) {
			return true
		}
	}
	return false
}
