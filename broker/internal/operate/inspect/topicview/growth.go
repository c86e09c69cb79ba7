package topicview

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/outlook"
	"gregor/internal/protocol"
	"gregor/internal/protocol/diskapi"
)

// sharesQuestion is answered for the disks of one broker. A change without values asks about a topic as it is.
const sharesQuestion = relay.Question[protocol.RetentionChange, []outlook.Share]("topics.growth.own")

// maxDisksNamed is the number of disks that get a clause of their own.
const maxDisksNamed = 3

func (l *local) shares(ctx context.Context, req api.Request, q protocol.RetentionChange) ([]outlook.Share, error) {
	change, err := l.boundsAfter(req, q)
	if err != nil || len(change) == 0 {
		return nil, err
	}
	shares, err := l.Outlook.Shares(ctx, change, diskspace.VisibleTo(req))
	if !req.May(api.Describe, api.Cluster()) {
		for i := range shares {
			shares[i].Outlook = diskapi.Outlook{}
		}
	}
	return shares, err
}

// boundsAfter returns the topics that q lets keep more.
func (l *local) boundsAfter(req api.Request, q protocol.RetentionChange) (outlook.Change, error) {
	change := outlook.Change{}
	if len(q.Values) == 0 {
		err := req.Check(api.DescribeConfigs, api.Topic(q.Topic))
		if t := l.Catalog.ByName(q.Topic); t != nil {
			change[t.Name] = l.Maintenance.Bounds(t)
		}
		return change, err
	}
	topics, err := l.affectedBy(req, q)
	for _, t := range topics {
		overrides, changed := overridesAfter(t, q)
		if !changed {
			continue
		}
		bounds, err := l.Maintenance.PreviewBounds(t, overrides)
		if err == nil && bounds.KeepsMoreThan(l.Maintenance.Bounds(t)) { // the change itself reports an invalid value
			change[t.Name] = bounds
		}
	}
	return change, err
}

// diskShare is a share of a disk of some broker.
type diskShare struct {
	broker int32
	outlook.Share
}

// PreviewGrowth returns clauses about what the topics of a change will take on the disks, and whether these will last.
// There are none unless such a topic is being written. The disks need DESCRIBE on the cluster.
func PreviewGrowth(ctx context.Context, c relay.Caller, change protocol.RetentionChange) ([]string, error) {
	replies, silent, err := relay.AskAll(ctx, c, sharesQuestion, change)
	var shares []diskShare
	for _, reply := range replies {
		for _, s := range reply.Value {
			shares = append(shares, diskShare{reply.Broker, s})
		}
	}
	if len(shares) == 0 {
		return []string{}, err
	}
	clauses := []string{describeGrowth(change, shares)}
	shares = slices.DeleteFunc(shares, func(s diskShare) bool { return s.Outlook.State == "" })
	slices.SortStableFunc(shares, func(a, b diskShare) int {
		return cmp.Or(cmp.Compare(a.lastsMs(), b.lastsMs()), cmp.Compare(b.Outlook.LevelBytes, a.Outlook.LevelBytes))
	})
	for _, s := range shares[:min(len(shares), maxDisksNamed)] {
		clause := fmt.Sprintf("the disk of %s on broker %d %s", strings.Join(s.Outlook.Dirs, " and "), s.broker, s.Outlook.Text)
		if len(change.Values) > 0 {
			clause = "with this change, " + clause
		}
		clauses = append(clauses, clause)
	}
	if rest := len(shares) - maxDisksNamed; rest > 0 {
		clauses = append(clauses, "this leaves out "+prose.Count(rest, "disk")+" that will last at least as long")
	}
	for _, s := range silent {
		if s.Unsupported {
			s.Reason = "it runs Apache Kafka or an older gregor"
		}
		clauses = append(clauses, fmt.Sprintf("the forecast leaves out broker %d: %s", s.Broker, s.Reason))
	}
	return clauses, nil
}

func (s diskShare) lastsMs() int64 {
	switch o := s.Outlook; {
	case o.State == diskapi.Full:
		return 0
	case o.FullInMs != nil:
		return *o.FullInMs
	}
	return math.MaxInt64
}

func describeGrowth(change protocol.RetentionChange, shares []diskShare) string {
	var rate float64
	level := new(int64)
	for _, s := range shares {
		rate += s.Growth.BytesPerSecond
		if own := s.Growth.LevelBytes; own == nil || level == nil || *own > math.MaxInt64-*level {
			level = nil
		} else {
			*level += *own
		}
	}
	subject, end := "the topic is", "needs up to"
	switch {
	case change.Topic == "":
		subject, end = "the topics that inherit this are", "would need up to"
	case len(change.Values) > 0:
		end = "would need up to"
	}
	text := subject + " written at " + outlook.Rate(rate)
	if len(shares) > 1 {
		text += " on " + prose.Count(len(shares), "disk") + " together"
	}
	if level == nil {
		return text + ", and nothing limits that growth"
	}
	text += ", and " + end + " " + prose.Bytes(*level)
	if slices.ContainsFunc(shares, func(s diskShare) bool { return s.Compacted }) {
		text += ", unless compaction finds new keys"
	}
	return text
}

// explainGrowth is PreviewGrowth for a topic as it is, in sentences. The explanation does without them if they fail.
func explainGrowth(ctx context.Context, c relay.Caller, topic string) []string {
	clauses, _ := PreviewGrowth(ctx, c, protocol.RetentionChange{Topic: topic})
	for i, clause := range clauses {
		clauses[i] = strings.ToUpper(clause[:1]) + clause[1:] + "."
	}
	return clauses
}
