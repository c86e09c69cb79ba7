package backup

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/log"
)

const cutQuestion relay.Question[cutRequest, cutReply] = "backup.cut"

// maxPause is the longest that commits wait for a controller that has failed during a cut.
const maxPause = time.Second

// stage is a step of a cut. All brokers complete one before the next begins. What refers to records is read before
// them, and what records refer to is read after them.
type stage int

const (
	ping stage = iota // keeps a broker that hangs from prolonging the pause of the others
	pause
	readProgress
	readRecords
	readSchemas // also ends the pause
)

// stageOf reports false for a topic that no backup has.
func stageOf(topic string) (stage, bool) {
	switch t := systemtopic.Named(topic); {
	case t == nil:
		return readRecords, true
	case topic == systemtopic.Schemas:
		return readSchemas, true
	default:
		return readProgress, t.InBackup || topic == systemtopic.Delivery
	}
}

type cutRequest struct {
	Cut   int64 `json:"cut"` // random
	Stage stage `json:"stage"`
}

type cutReply struct {
	txncoord.Paused
	Positions []position `json:"positions,omitempty"`
}

// position is the committed part of a leader's log.
type position struct {
	Partition
	Bounds
	Epochs      []log.EpochStart `json:"epochs,omitempty"`
	LeaderEpoch int32            `json:"leader_epoch"`
	LogEnd      int64            `json:"log_end"`
	// Source is a random number that changes whenever committed records may have been replaced.
	Source int64 `json:"source"`
	// CompactedBytes is the size of the log if it is compacted.
	CompactedBytes int64 `json:"compacted_bytes,omitempty"`
	Compacted      bool  `json:"compacted,omitempty"`
	// Damaged says that the log has lost records, and that nobody has accepted the loss.
	Damaged bool `json:"damaged,omitempty"`
	// Unavailable says why the other fields are not known.
	Unavailable string `json:"unavailable,omitempty"`

	broker int32
}

// source is a log as this broker has last reported it.
type source struct {
	id, cut  int64
	replica  *replica.Partition
	epoch    int32
	segments []log.SegmentID // nil unless it is compacted
}

// participant is a broker's part in the cuts.
type participant struct {
	config   *Config
	progress func()
	pace     rewritePace

	mu      sync.Mutex
	cut     int64
	resume  func() bool
	sources map[Partition]source
}

var errCutEnded = errors.New("reading the ends of the logs took too long, or another controller has begun")

func (t *participant) answerCut(_ context.Context, in cutRequest) (out cutReply, err error) {
	if in.Stage == ping {
		return out, nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if in.Stage == pause {
		t.cut = in.Cut
		out.Paused, t.resume = t.config.Transactions.Pause(maxPause)
		return out, nil
	}
	if t.resume == nil || t.cut != in.Cut {
		return out, errCutEnded
	}
	if in.Stage == readSchemas && !t.resume() {
		return out, errCutEnded
	}
	for _, topic := range t.config.Catalog.Unsorted() {
		if s, ok := stageOf(topic.Name); !ok || s != in.Stage {
			continue
		}
		id := controller.FormatID(topic.ID)
		for _, p := range topic.Partitions() {
			if l := p.Leadership(); l.IsLeader {
				out.Positions = append(out.Positions, t.read(Partition{topic.Name, id, p.Index}, p, l.Epoch))
			}
		}
	}
	if in.Stage == readSchemas {
		maps.DeleteFunc(t.sources, func(_ Partition, s source) bool { return s.cut != t.cut })
	}
	return out, nil
}

func (t *participant) read(id Partition, p *replica.Partition, epoch int32) position {
	at := position{Partition: id, LeaderEpoch: epoch}
	l, conf := p.Log, p.Topic.Config()
	switch {
	case l == nil, l.Err() != nil && p.EndIsUnconfirmed():
		at.Unavailable = "its log is offline"
		return at
	case p.EndIsUnconfirmed():
		at.Unavailable = "its new leader does not know yet which records are committed"
		return at
	}
	s := t.sources[id]
	if s.replica == nil || s.replica.Log != l || s.epoch != epoch {
		s.id = rand.Int64()
	}
	s.cut, s.replica, s.epoch, s.segments = t.cut, p, epoch, nil
	if conf.CleanupPolicy.Compact || l.CleanBelow() > 0 {
		s.segments = l.SegmentIDs() // before the end, so that no later record has caused a removal from them
		at.Compacted, at.CompactedBytes = true, l.Size()
	}
	t.sources[id] = s
	at.Source, at.Damaged = s.id, len(l.Losses()) > 0
	at.RetentionMs, at.RetentionBytes = retentionOf(conf)

	// Files that have vanished move the start, and must not take their backup along.
	lost := l.FirstMissing(0)
	at.From = min(l.LocalStart(), lost)
	at.Start = min(l.StartOffset(), lost)
	at.From = max(at.From, at.Start)
	at.To = max(l.HighWatermark(), at.From)
	at.LogEnd = l.EndOffset()
	at.Tiered = conf.RemoteStorageEnable || at.From > at.Start
	if at.Tiered {
		at.Epochs = l.Epochs()
	}
	return at
}

func retentionOf(c *config.Topic) (ms, bytes int64) {
	if !c.CleanupPolicy.Delete {
		return -1, -1
	}
	return c.RetentionMs, c.RetentionBytes
}
