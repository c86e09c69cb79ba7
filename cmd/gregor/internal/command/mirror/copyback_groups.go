package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/command/mirror/records"
)

// groupOffsets are the local commits in the partitions that are copied back, by group.
type groupOffsets map[string][]groupOffset

type groupOffset struct {
	kadm.Offset
	copy *records.Copy
}

// readGroups tells the copies which offsets to translate. A nil pattern matches every group.
func (b *copyBack) readGroups(ctx context.Context, pattern *string) error {
	matcher, err := regexp.Compile("^(?s:" + *cmp.Or(pattern, new(".*")) + ")$")
	if err != nil {
		return err
	}
	var listed kadm.ListedGroups
	err = b.local.Do(ctx, "listing the groups", func(ctx context.Context) (err error) {
		listed, err = inventory.ListGroups(ctx, b.Session)
		return err
	})
	if err != nil {
		return err
	}
	copies := map[string][]*records.Copy{}
	for _, t := range b.Topics {
		copies[t.Name] = t.copies
	}
	b.offsets = groupOffsets{}
	for _, g := range listed.Sorted() {
		if !matcher.MatchString(g.Group) || g.ProtocolType == "share" {
			continue
		}
		committed, err := fetchOffsets(ctx, b.local, g.Group)
		if err != nil {
			return err
		}
		committed.Each(func(o kadm.OffsetResponse) {
			if of := copies[o.Topic]; o.At >= 0 && int(o.Partition) < len(of) {
				of[o.Partition].Track(o.At)
				b.offsets[g.Group] = append(b.offsets[g.Group], groupOffset{o.Offset, of[o.Partition]})
			}
		})
		if len(b.offsets[g.Group]) > 0 && g.State != "Empty" {
			return fmt.Errorf("group %q still has members here; stop them, or leave it out with --groups", g.Group)
		}
	}
	b.Groups = append([]string{}, slices.Sorted(maps.Keys(b.offsets))...)
	return nil
}

func fetchOffsets(ctx context.Context, c *records.Cluster, group string) (committed kadm.OffsetResponses, err error) {
	err = c.Do(ctx, fmt.Sprintf("reading the offsets of group %q", group), func(ctx context.Context) (err error) {
		committed, err = c.Admin.FetchOffsets(ctx, group)
		return cmp.Or(err, committed.Error())
	})
	return committed, err
}

// commitGroups never moves a group back, since it may have returned to the source after an earlier run.
func (b *copyBack) commitGroups(ctx context.Context) error {
	for _, group := range b.Groups {
		present, err := fetchOffsets(ctx, b.source, group)
		if err != nil {
			return err
		}
		var offsets kadm.Offsets
		for _, o := range b.offsets[group] {
			at := o.copy.Translate(o.At)
			if there, ok := present.Lookup(o.Topic, o.Partition); !ok || there.At < at {
				offsets.Add(kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: at, LeaderEpoch: -1, Metadata: o.Metadata})
			} else if there.At > at {
				b.Warnf("group %q stays at offset %d of %s at the source, which is beyond %d", group, there.At, o.copy.Local, at)
			}
		}
		if len(offsets) == 0 {
			continue
		}
		action := fmt.Sprintf("committing for group %q, which must have no members,", group)
		err = b.source.Do(ctx, action, func(ctx context.Context) error {
			responses, err := b.source.Admin.CommitOffsets(ctx, group, offsets)
			return cmp.Or(err, responses.Error())
		})
		if err != nil {
			return err
		}
	}
	return nil
}
