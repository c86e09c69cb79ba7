package features

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/controller"
)

// Path is the node that stores the levels. It is not Kafka's /feature, because Apache Kafka 3 exits if it finds these
// levels there.
const Path = "/gregor/features"

// epochKey is the key of that node that is not the name of a feature.
const epochKey = "epoch"

// Levels holds the finalized levels.
type Levels struct {
	control  *controller.Controller
	logger   *slog.Logger
	features []feature
	brokers  atomic.Pointer[Brokers] // nil for a single broker

	mu      sync.Mutex // serializes changes of current; readers do not take it
	current atomic.Pointer[finalized]
}

// finalized is immutable.
type finalized struct {
	levels map[string]int16 // of every supported feature
	epoch  int64            // the number of changes so far
}

// Load reads the levels. It fails on a level that this version does not support.
func Load(ctx context.Context, control *controller.Controller, onZooKeeper bool, logger *slog.Logger) (*Levels, error) {
	l := &Levels{control: control, logger: logger, features: supported(onZooKeeper)}
	stored, err := l.read(ctx)
	if err != nil {
		return nil, err
	}
	l.current.Store(&stored)
	return l, nil
}

// Level returns the finalized level of a feature.
func (l *Levels) Level(feature string) int16 { return l.current.Load().levels[feature] }

// SetBrokers makes the level of streams.version that clients see depend on the other brokers.
func (l *Levels) SetBrokers(b *Brokers) { l.brokers.Store(b) }

// heldBack returns why a feature is reported at level 0 whatever is stored, or nil.
func (l *Levels) heldBack(feature string) error {
	if b := l.brokers.Load(); b != nil && feature == StreamsVersion {
		return b.CheckStreamsGroups()
	}
	return nil
}

// Refresh applies the levels that another broker has finalized. An unsupported level is an error and changes nothing.
func (l *Levels) Refresh(ctx context.Context) error {
	if err := l.control.SameCluster(ctx); err != nil {
		return err // in an emptied tree the missing node would mean the initial level
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	stored, err := l.read(ctx)
	if err != nil {
		return err
	}
	for _, name := range stored.changedSince(*l.current.Swap(&stored)) {
		l.logger.Info("another broker gave a feature another level", "feature", name, "level", stored.levels[name])
	}
	return nil
}

// changedSince returns the features that have another level than before, sorted.
func (f finalized) changedSince(before finalized) []string {
	names := slices.Sorted(maps.Keys(f.levels))
	return slices.DeleteFunc(names, func(name string) bool { return f.levels[name] == before.levels[name] })
}

// Describe adds the supported and the finalized features to an ApiVersions response.
func (l *Levels) Describe(resp *kmsg.ApiVersionsResponse, version int16) {
	resp.FinalizedFeaturesEpoch = -1
	if version < 3 {
		return
	}
	now := l.current.Load()
	resp.FinalizedFeaturesEpoch = now.epoch
	for _, f := range l.features {
		if f.min > 0 || version >= 4 { // Java clients that send v3 fail on a minimum of 0
			s := kmsg.NewApiVersionsResponseSupportedFeature()
			s.Name, s.MinVersion, s.MaxVersion = f.name, f.min, f.max
			resp.SupportedFeatures = append(resp.SupportedFeatures, s)
		}
		if level := now.levels[f.name]; level > 0 && l.heldBack(f.name) == nil {
			out := kmsg.NewApiVersionsResponseFinalizedFeature()
			out.Name, out.MinVersionLevel, out.MaxVersionLevel = f.name, level, level
			resp.FinalizedFeatures = append(resp.FinalizedFeatures, out)
		}
	}
}

func (l *Levels) read(ctx context.Context) (finalized, error) {
	keys, err := l.control.EntityConfig(ctx, Path)
	if err != nil {
		return finalized{}, fmt.Errorf("reading the finalized features: %w", err)
	}
	return l.parse(keys)
}

func (l *Levels) parse(keys map[string]string) (finalized, error) {
	now := finalized{levels: map[string]int16{}}
	now.epoch, _ = strconv.ParseInt(keys[epochKey], 10, 64) // 0 where it is missing
	for _, f := range l.features {
		now.levels[f.name] = f.initial
		text, ok := keys[f.name]
		if !ok {
			continue
		}
		level, err := strconv.ParseInt(text, 10, 16)
		if err != nil || int16(level) < f.min || int16(level) > f.max {
			return now, fmt.Errorf("feature %s is finalized at %q, this version knows %d to %d; "+
				"run the version that set it and set another level", f.name, text, f.min, f.max)
		}
		now.levels[f.name] = int16(level)
	}
	return now, nil
}
