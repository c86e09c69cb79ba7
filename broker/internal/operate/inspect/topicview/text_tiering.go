package topicview

import (
	"fmt"
	"slices"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/remotelog"
	"gregor/internal/protocol"
)

// smallSegment is the size below which the requests to a store start to cost more than the bytes.
const smallSegment = 64 << 20

func describeRemote(u remotelog.Usage) string {
	if u.Failing > 0 && u.Segments == 0 && u.PendingBytes == 0 { // as without a store, or without its metadata
		return "What the remote store holds is unknown."
	}
	return fmt.Sprintf("The remote store holds %s in %s, and %s.",
		prose.Bytes(u.Bytes), prose.Count(u.Segments, "segment"), u.Backlog())
}

// addTiering completes the plan of a tiered partition, whose rows are the local segments.
func (l *local) addTiering(plan *protocol.PartitionPlan, p *replica.Partition, n *narrator) {
	remote, err := l.remote(p)
	if err != nil {
		warn(plan, "Tiering fails, and what is not copied stays on the disk: %v.", err)
	}
	text := describeRemote(remote.Usage)
	if start := p.Log.StartOffset(); start < remote.LocalStart {
		text += fmt.Sprintf(" Offsets %d to %d are only in the store.", start, remote.LocalStart-1)
	}
	plan.Summary = slices.Insert(plan.Summary, 0, text)
	plan.Policy = append(plan.Policy, n.tieringPolicy()...)
	if l.Tiered.Service == nil {
		return
	}
	view, err := l.Tiered.Service.View(p)
	if err != nil {
		return // nothing is known about single segments yet
	}
	for i, row := range plan.Segments {
		switch {
		case row.Count > 1 || row.Active || row.Due:
		case view.FirstMissing(max(row.Base, p.Log.StartOffset())) >= row.Next:
			plan.Segments[i].Text += " It is copied, and leaves this disk when its local retention ends."
		case row.Next > p.Log.LastStable():
			plan.Segments[i].Text += " It is not copied until the last stable offset has passed it."
		default:
			plan.Segments[i].Text += " It is not copied yet."
		}
	}
}

func (n *narrator) tieringPolicy() (sentences []string) {
	say := func(key, text string) {
		sentences = append(sentences, fmt.Sprintf("%s (%s, %s).", text, key, n.settings.Find(key).Origin()))
	}
	c := n.Config
	switch {
	case c.RemoteCopyDisable:
		say("remote.log.copy.disable", "No more segments are copied to the remote store")
	case c.SegmentBytes < smallSegment:
		say("segment.bytes", "Segments of "+prose.Bytes(int64(c.SegmentBytes))+" cause many requests to the store; "+
			"use at least "+prose.Bytes(smallSegment))
	}
	if c.LocalRetentionMs >= 0 {
		say("local.retention.ms", "A copied segment leaves the disk "+prose.Millis(c.LocalRetentionMs)+
			" after its newest record")
	}
	if c.LocalRetentionBytes >= 0 {
		say("local.retention.bytes", "A copied segment leaves the disk once the newer ones hold "+
			prose.Bytes(c.LocalRetentionBytes))
	}
	return sentences
}
