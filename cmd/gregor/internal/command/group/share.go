package group

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
)

func describeShare(ctx context.Context, client *kadm.Client, groups groupsByName) {
	if len(groups) == 0 {
		return
	}
	described, err := client.DescribeShareGroups(ctx, groups.names()...)
	for name, g := range groups {
		d, ok := described[name]
		if !ok || d.Err != nil {
			g.err = cmp.Or(d.Err, err)
			continue
		}
		g.State, g.MemberCount = d.GroupState, new(len(d.Members))
		g.Epoch, g.AssignmentEpoch, g.Assignor = &d.GroupEpoch, &d.AssignmentEpoch, d.Assignor
		for _, m := range d.Members {
			g.Members = append(g.Members, member{
				ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost, Epoch: &m.MemberEpoch, assigned: m.Assignment,
			})
		}
	}
}

// fetchStartOffsets takes the start offsets of share groups for their committed offsets: in both, every earlier record
// is finished.
func fetchStartOffsets(ctx context.Context, client *kadm.Client, groups groupsByName) {
	if len(groups) == 0 {
		return
	}
	described, err := client.DescribeShareGroupOffsets(ctx, groups.names()...)
	for name, g := range groups {
		d, ok := described[name]
		if !ok {
			g.err = cmp.Or(g.err, err)
			continue
		}
		g.err = cmp.Or(g.err, d.Err, d.Offsets.Error())
		g.shareOffsets = d.Offsets
		d.Offsets.Each(func(o kadm.ShareOffset) {
			offset := kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.StartOffset}
			g.commits.Add(kadm.OffsetResponse{Offset: offset, Err: o.Err})
		})
	}
}
