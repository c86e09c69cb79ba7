package ledger

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
	"gregor/internal/protocol/topickey"
)

// producerIDJump takes the producer ids past all that lost metadata may have given out.
const producerIDJump = 1_000_000_000

// skipUsedProducerIDs keeps old metadata from giving out a producer id that a log knows. The log would acknowledge the
// first batches of the new producer as duplicates, without writing them.
func (l *Ledger) skipUsedProducerIDs(ctx context.Context, topics []controller.Topic) error {
	used := l.producerIDs(topics)
	for len(used) > 0 {
		block := meta.ProducerIDBlock{End: -1}
		data, version, err := l.config.Tree.Get(ctx, meta.ProducerIDBlockPath)
		if err == nil && len(data) > 0 {
			block, err = meta.DecodeProducerIDBlock(data)
		}
		if err != nil {
			return fmt.Errorf("reading %s: %w", meta.ProducerIDBlockPath, err)
		}
		// A client can make up any id, which must not use up the others.
		upcoming := func(id int64) bool { return id > block.End && id <= block.End+producerIDJump }
		if block.End > math.MaxInt64-2*producerIDJump || !slices.ContainsFunc(used, upcoming) {
			return nil
		}
		block = meta.ProducerIDBlock{Broker: l.config.NodeID, Start: block.End + 1, End: block.End + producerIDJump}
		err = l.config.Tree.Multi(ctx, meta.SetOp(meta.ProducerIDBlockPath, block.Encode(), version))
		if err == nil {
			l.config.Logger.Info("skipping producer ids, because the logs have some that the metadata has not given out",
				"next", block.End+1)
		} else if !errors.Is(err, meta.ErrBadVersion) {
			return fmt.Errorf("skipping used producer ids: %w", err)
		}
	}
	return nil
}

// producerIDs returns the ids that the logs know, except those that mirrors have copied from other clusters.
func (l *Ledger) producerIDs(topics []controller.Topic) (ids []int64) {
	named := byName(topics)
	for _, dir := range l.dirs.Unsorted() {
		if t := named[dir.ID().Topic]; dir.Log() == nil || t != nil && t.Config[topickey.Mirror] != "" {
			continue
		}
		for _, p := range dir.Log().Producers() {
			ids = append(ids, p.ProducerID)
		}
	}
	return ids
}
