package features

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/controller"
)

// Path is the node that stores the levels. It is not Kafka's /feature, because Apache Kafka 3 exits if it finds these
// levels there.
const Path = "/gregor/features"

// The keys of that node.
const (
	transactionVersion = "transaction.version"
	epochKey           = "epoch"
)

// The supported levels of transaction.version.
const minLevel, maxLevel = 1, 2

// Levels holds the finalized levels.
type Levels struct {
	control *controller.Controller
	logger  *slog.Logger
	initial int16 // the level until one is stored

	mu      sync.Mutex // serializes changes of current; readers do not take it
	current atomic.Pointer[finalized]
}

type finalized struct {
	level int16 // of transaction.version
	epoch int64 // the number of changes so far
}

// Load reads the levels. It fails on a level that this version does not support.
//
// On ZooKeeper, transaction.version starts at 1, because any other broker may be an Apache Kafka 3 now or after a
// rollback. A client that hears of level 2 from one broker stops sending AddPartitionsToTxn to all of them.
func Load(ctx context.Context, control *controller.Controller, onZooKeeper bool, logger *slog.Logger) (*Levels, error) {
	l := &Levels{control: control, logger: logger, initial: maxLevel}
	if onZooKeeper {
		l.initial = minLevel
	}
	stored, err := l.read(ctx)
	if err != nil {
		return nil, err
	}
	l.current.Store(&stored)
	return l, nil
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
	if before := l.current.Swap(&stored); *before != stored {
		l.logger.Info("another broker gave a feature another level",
			"feature", transactionVersion, "level", stored.level)
	}
	return nil
}

// Describe adds the supported and the finalized features to an ApiVersions response.
func (l *Levels) Describe(resp *kmsg.ApiVersionsResponse, version int16) {
	resp.FinalizedFeaturesEpoch = -1
	if version < 3 {
		return
	}
	now := l.current.Load()
	resp.FinalizedFeaturesEpoch = now.epoch
	s := kmsg.NewApiVersionsResponseSupportedFeature()
	s.Name, s.MinVersion, s.MaxVersion = transactionVersion, minLevel, maxLevel
	resp.SupportedFeatures = append(resp.SupportedFeatures, s)
	f := kmsg.NewApiVersionsResponseFinalizedFeature()
	f.Name, f.MinVersionLevel, f.MaxVersionLevel = transactionVersion, now.level, now.level
	resp.FinalizedFeatures = append(resp.FinalizedFeatures, f)
}

func (l *Levels) read(ctx context.Context) (finalized, error) {
	keys, err := l.control.EntityConfig(ctx, Path)
	if err != nil {
		return finalized{}, fmt.Errorf("reading the finalized features: %w", err)
	}
	return l.parse(keys)
}

func (l *Levels) parse(keys map[string]string) (finalized, error) {
	now := finalized{level: l.initial}
	if text, ok := keys[transactionVersion]; ok {
		level, err := strconv.ParseInt(text, 10, 16)
		if err != nil || level < minLevel || level > maxLevel {
			return now, fmt.Errorf("feature %s is finalized at %q, this version knows %d to %d; "+
				"run the version that set it and set another level", transactionVersion, text, minLevel, maxLevel)
		}
		now.level = int16(level)
		now.epoch, _ = strconv.ParseInt(keys[epochKey], 10, 64) // 0 where it is missing
	}
	return now, nil
}
