package replica

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/isr"
)

// CheckNotMirror returns an error with the given code if only a mirror may change the topic's records.
func (t *Topic) CheckNotMirror(code *kerr.Error) error {
	state := t.Config().Mirror
	if state == "" {
		return nil
	}
	link, _, _ := strings.Cut(state, "/")
	return kafkaerr.New(code, "topic %s is a read-only mirror of link %s; write to the source, or end the mirror with "+
		"gregor mirror promote", t.Name, link)
}

// ConfirmMirror notes that the topic was still a mirror after this broker had become the leader under epoch.
func (p *Partition) ConfirmMirror(epoch int32) { p.mirrorEpoch.Store(&epoch) }

// IsConfirmedMirror reports whether the log is known to have no records of local clients. The topic's configuration
// alone does not tell, since a new leader may not have heard of the promotion yet.
func (p *Partition) IsConfirmedMirror() bool {
	epoch := p.mirrorEpoch.Load()
	return epoch != nil && *epoch == p.LeaderEpoch() && p.Topic.Config().Mirror != ""
}

// ReplicasReached reports whether a record below end would be committed if this leader had written it. The high
// watermark alone does not tell: a follower that has not fetched from this leader may have more records than it.
func (p *Partition) ReplicasReached(end int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Log.HighWatermark() < end {
		return false
	}
	if p.followers == nil {
		return true
	}
	silent := func(f isr.Follower) bool { return f.InSync && f.End == isr.Unknown }
	return p.CheckMinISR() == nil && p.limit(p.conditions()) >= end &&
		!slices.ContainsFunc(p.followers.Followers(), silent)
}

// NoteCut follows log.MirrorWriter.Cut, which has lowered the end of a leader's log.
func (p *Partition) NoteCut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	end := p.Log.EndOffset()
	p.inherited.Store(min(p.inherited.Load(), end))
	if p.followers != nil {
		p.followers.Cut(end)
	}
}
