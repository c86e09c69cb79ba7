package control

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/group"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/mirrorapi"
)

// offsetsRequest asks a group coordinator to commit copied offsets. The answer has an error code for each group.
type offsetsRequest struct {
	Link   string         `json:"link"`
	Stamp  stamp          `json:"stamp"`
	Groups []groupOffsets `json:"groups"`
}

// stamp orders the readings of a source. A request that arrives late would look as if the source had moved back.
type stamp struct {
	Epoch    int32 `json:"epoch"` // of the controller
	Sequence int64 `json:"sequence"`
}

func (s stamp) before(other stamp) bool {
	return s.Epoch < other.Epoch || s.Epoch == other.Epoch && s.Sequence < other.Sequence
}

// groupOffsets has bytes in place of strings, because JSON would change those that are not UTF-8.
type groupOffsets struct {
	ID      []byte         `json:"id"`
	Offsets []copiedOffset `json:"offsets"`
	size    int            // an estimate of the bytes
}

type copiedOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Capped    int64  `json:"capped"`
	Source    int64  `json:"source"`
	Metadata  []byte `json:"metadata,omitempty"`
}

func (m *Manager) commitOffsets(ctx context.Context, req offsetsRequest) ([]int16, error) {
	results, err := m.beginCommits(req)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, m.Settings().OffsetsCommitTimeout)
	defer cancel()
	codes := make([]int16, len(results))
	for i, result := range results {
		select {
		case err := <-result:
			if err != nil {
				codes[i] = err.Code
			}
		case <-ctx.Done():
			codes[i] = kerr.CoordinatorNotAvailable.Code
		}
	}
	return codes, nil
}

// beginCommits starts all commits before any is waited for, so that they share their syncs.
func (m *Manager) beginCommits(req offsetsRequest) (results []<-chan *kerr.Error, err error) {
	m.committing.Lock()
	defer m.committing.Unlock()
	if req.Stamp.before(m.lastCopy[req.Link]) {
		return nil, kafkaerr.New(kerr.StaleControllerEpoch, "newer offsets have been copied")
	}
	checked := map[string]bool{}
	for _, g := range req.Groups {
		offsets := make([]group.PartitionOffset, len(g.Offsets))
		for i, o := range g.Offsets {
			if !checked[o.Topic] && !m.isMirroring(req.Link, o.Topic) {
				return nil, kafkaerr.New(kerr.UnknownTopicOrPartition, "topic %.300q has just changed its state", o.Topic)
			}
			checked[o.Topic], m.lastCopy[req.Link] = true, req.Stamp
			offsets[i].Partition = group.Partition{Topic: o.Topic, Number: o.Partition}
			offsets[i].Offset = group.Offset{Offset: o.Capped, Metadata: string(o.Metadata)}
		}
		results = append(results, m.Groups.CommitCopied(string(g.ID), offsets, func(i int, local int64, copied bool) bool {
			return rules.Replaces(local, copied, g.Offsets[i].Capped, g.Offsets[i].Source)
		}))
	}
	return results, nil
}

func (m *Manager) isMirroring(linkName, topic string) bool {
	t := m.Catalog.ByName(topic)
	if t == nil {
		return false
	}
	state, _ := link.ParseTopic(t.Config().Mirror)
	return state.Link == linkName && state.State == mirrorapi.Mirroring
}
