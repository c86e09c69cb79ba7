package control

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/mirror/progress"
)

// sharesRequest asks the coordinator of a share group to store copied progress. The answer has a result for each entry.
type sharesRequest struct {
	Link   string        `json:"link"`
	Stamp  stamp         `json:"stamp"`
	Group  []byte        `json:"group"`
	Shares []copiedShare `json:"shares"`
}

type copiedShare struct {
	progress.Share
	TopicID [16]byte `json:"topic_id"`
	// Copied is the digest of what this controller has last stored, or 0. Kafka's records have no room to mark a copy.
	Copied      uint64 `json:"copied,omitempty"`
	Adopted     bool   `json:"adopted,omitempty"`
	Provisional bool   `json:"provisional,omitempty"` // only for a group that has no start offset here
}

type shareResult struct {
	Copied uint64 `json:"copied,omitempty"`
	Ahead  bool   `json:"ahead,omitempty"` // workers here have finished records that the source has not
}

func (s copiedShare) key(group string) sharestate.Key {
	return sharestate.Key{Group: group, TopicID: s.TopicID, Partition: s.Partition}
}

// mayRewind reports whether the state here is the link's own, or from before the application left this cluster.
func (s copiedShare) mayRewind(local sharestate.State) bool {
	return s.Copied == shareDigest(local) || s.Copied == 0 && s.Adopted
}

func shareDigest(s sharestate.State) uint64 {
	h := fnv.New64a()
	fmt.Fprint(h, s.StartOffset, s.Batches)
	return h.Sum64()
}

// commitShares initializes a partition only if it has no state or has to go back, because that raises the group's epoch.
// If it is interrupted before the batches are written, jobs are repeated but not skipped.
func (m *Manager) commitShares(ctx context.Context, req sharesRequest) ([]shareResult, error) {
	id := string(req.Group)
	stored, err := m.localShares(ctx, id, req.Shares)
	if err != nil {
		return nil, err
	}
	results, starts := make([]shareResult, len(req.Shares)), map[string]map[int32]int64{}
	var keys []sharestate.Key
	var changes []sharestate.State
	for i, s := range req.Shares {
		source, err := s.State()
		if err != nil {
			return nil, refuse("the source's state of %.300s-%d is invalid: %v", s.Topic, s.Partition, err)
		}
		local, exists := stored[s.key(id)]
		results[i].Copied = shareDigest(source)
		switch {
		case exists && local.SameProgress(source):
			continue
		case exists && s.Provisional && local.StartOffset != sharestate.Unset:
			results[i].Copied = s.Copied
			continue
		case exists && local.AheadOf(source) && !s.mayRewind(local):
			results[i] = shareResult{Copied: s.Copied, Ahead: true}
			continue
		case !exists || !local.LeadsTo(source):
			if starts[s.Topic] == nil {
				starts[s.Topic] = map[int32]int64{}
			}
			starts[s.Topic][s.Partition] = source.StartOffset
		}
		keys = append(keys, s.key(id))
		changes = append(changes, source)
	}
	if len(keys) == 0 {
		return results, nil
	}
	if err := m.admitShares(req); err != nil {
		return nil, err
	}
	if err := m.Groups.StartCopiedShares(ctx, id, starts); err != nil {
		return nil, err
	}
	if err := m.Progress.Shares.WriteStates(ctx, keys, changes); err != nil {
		return nil, err
	}
	return results, nil
}

// localShares returns the states of those of the partitions that the group has initialized.
func (m *Manager) localShares(ctx context.Context, id string, shares []copiedShare) (map[sharestate.Key]sharestate.State, error) {
	keys, err := m.Groups.ShareKeys(id)
	if err != nil {
		return nil, err
	}
	wanted := make(map[sharestate.Key]bool, len(shares))
	for _, s := range shares {
		wanted[s.key(id)] = true
	}
	keys = slices.DeleteFunc(keys, func(key sharestate.Key) bool { return !wanted[key] })
	states, err := m.Progress.Shares.ReadStates(ctx, keys)
	byKey := make(map[sharestate.Key]sharestate.State, len(states))
	for i, state := range states {
		byKey[keys[i]] = state
	}
	return byKey, err
}

// admitShares refuses a request that arrives after a newer one, or after the end of the copy.
func (m *Manager) admitShares(req sharesRequest) error {
	m.committing.Lock()
	defer m.committing.Unlock()
	if req.Stamp.before(m.lastCopy[req.Link]) {
		return kafkaerr.New(kerr.StaleControllerEpoch, "newer progress has been copied")
	}
	for _, s := range req.Shares {
		t := m.Catalog.ByName(s.Topic)
		if t == nil || t.ID != s.TopicID || t.Partition(s.Partition) == nil || !m.isMirroring(req.Link, s.Topic) {
			return kafkaerr.New(kerr.UnknownTopicOrPartition, "topic %.300q has just changed its state", s.Topic)
		}
	}
	m.lastCopy[req.Link] = req.Stamp
	return nil
}
