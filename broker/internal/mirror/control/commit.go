package control

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/protocol/mirrorapi"
)

// offsetsRequest asks a group coordinator to commit copied offsets. The answer has a result for each group.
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
	// AdoptedAt is that of the topic's record. What clients committed here before it is from before they left.
	AdoptedAt int64 `json:"adopted_at,omitempty"`
}

type groupResult struct {
	Code  int16 `json:"code,omitempty"`
	Ahead bool  `json:"ahead,omitempty"` // a client has committed more here than the source has
	done  <-chan *kerr.Error
}

// copyCounts has the number of copied offsets by group and topic.
type copyCounts map[string]map[string]int

func (m *Manager) countCopies(context.Context, struct{}) (copyCounts, error) {
	return m.Groups.CountCopied(), nil
}

func (m *Manager) renewCopies(_ context.Context, topics map[string]bool) (struct{}, error) {
	m.Groups.RenewCopied(topics)
	return struct{}{}, nil
}

func (m *Manager) commitOffsets(ctx context.Context, req offsetsRequest) ([]groupResult, error) {
	results, err := m.beginCommits(req)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, m.Settings().OffsetsCommitTimeout)
	defer cancel()
	for i, result := range results {
		select {
		case err := <-result.done:
			if err != nil {
				results[i].Code = err.Code
			}
		case <-ctx.Done():
			results[i].Code = kerr.CoordinatorNotAvailable.Code
		}
	}
	return results, nil
}

// beginCommits starts all commits before any is waited for, so that they share their syncs.
func (m *Manager) beginCommits(req offsetsRequest) (results []groupResult, err error) {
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
		var result groupResult
		result.done = m.Groups.CommitCopied(string(g.ID), offsets, func(i int, local group.Offset, copied bool) bool {
			o := g.Offsets[i]
			replaces := rules.Replaces(local.Offset, copied || local.Committed < o.AdoptedAt, o.Capped, o.Source)
			result.Ahead = result.Ahead || !replaces && local.Offset > o.Source
			return replaces
		})
		results = append(results, result)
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
