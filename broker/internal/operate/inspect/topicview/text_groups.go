package topicview

import (
	"fmt"
	"strings"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/protocol"
)

// addHolds says what the groups of gregor.retention.groups keep.
func (n *narrator) addHolds(p *protocol.PartitionPlan, logStart int64) {
	if len(n.Holds) == 0 {
		return
	}
	p.Policy = append(p.Policy, fmt.Sprintf("No record expires before it is finished by %s (gregor.retention.groups).",
		nameGroups(n.Config.RetentionGroups)))
	for _, h := range n.Holds {
		if bytes := n.HeldBytes(h); bytes > 0 {
			warn(p, "Group %s holds %s beyond the retention, because %s.", prose.Quote(h.Group), prose.Bytes(bytes), whyHeld(h))
		}
		if n.Config.RemoteStorageEnable && max(h.From, logStart) < n.Segments[0].Base {
			p.Summary = append(p.Summary, fmt.Sprintf("Group %s holds records in the remote store, because %s.",
				prose.Quote(h.Group), whyHeld(h)))
		}
	}
}

func whyHeld(h maintenance.Hold) string {
	const fix = ". Let it catch up, or remove it from gregor.retention.groups"
	switch h.Basis {
	case maintenance.OffsetUnknown:
		return "its coordinator has not answered"
	case maintenance.OffsetMissing:
		return "it has no offset here: it has never run, was deleted, or its offset has expired" + fix
	case maintenance.OffsetAtLoss:
		return "it needs the missing offsets if their files are put back"
	case maintenance.OffsetBeyondEnd:
		return "its offset is beyond the end of the log. Reset its offsets"
	}
	return "it has not finished these records" + fix
}

// unfinished names the groups that keep the segment that ends before the offset next.
func (n *narrator) unfinished(next int64) string {
	var groups []string
	for _, h := range n.Holds {
		if h.From < next {
			groups = append(groups, h.Group)
		}
	}
	return fmt.Sprintf("It is kept at least until its records are finished by %s.", nameGroups(groups))
}

func nameGroups(groups []string) string {
	names := make([]string, len(groups))
	for i, group := range groups {
		names[i] = "group " + prose.Quote(group)
	}
	return strings.Join(names, " and ")
}
