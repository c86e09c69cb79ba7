package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/tiered/layout"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol/topickey"
)

// maxListed is how many names a note has.
const maxListed = 20

func moment(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

func listed(names []string) string {
	var quoted []string
	for _, name := range names[:min(len(names), maxListed)] {
		quoted = append(quoted, prose.Quote(name))
	}
	if len(names) > maxListed {
		quoted = append(quoted, fmt.Sprintf("and %d more", len(names)-maxListed))
	}
	return strings.Join(quoted, ", ")
}

// describe says what is restored, and up to which moment.
func (p *plan) describe() string {
	var out strings.Builder
	fmt.Fprintf(&out, "%s has a backup of cluster %s.\n", p.Settings.RemoteStore, prose.Quote(p.backup.ClusterID))
	fmt.Fprintf(&out, "Topics, settings, users, ACLs, %s and the offsets of %s are as of %s.\n\n",
		prose.Count(p.subjects, "schema subject"), prose.Count(len(p.groups), "group"), moment(p.backup.Time))
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "TOPIC\tPARTITIONS\tOFFSETS\tSIZE\tRECORDS UP TO")
	for _, t := range p.topics {
		if systemtopic.Named(t.name) == nil {
			fmt.Fprintln(table, t.describe(p.backup.Time))
		}
	}
	_ = table.Flush() // into memory
	out.WriteString("\n" + p.notCarried())
	if len(p.rewound) > 0 {
		fmt.Fprintf(&out, "These groups had read further, and continue with the first new record: %s.\n",
			listed(slices.Sorted(maps.Keys(p.rewound))))
	}
	p.describeOffsets(&out)
	out.WriteString(p.describeStreams())
	if len(p.expiring) > 0 {
		fmt.Fprintf(&out, "Retention may delete the oldest records of %s soon after the start. To keep them, "+
			"add --no-retention.\n", listed(p.expiring))
	}
	for _, note := range p.notes {
		out.WriteString(note + "\n")
	}
	return out.String()
}

func sizeOf(segments []*layout.Manifest) (size int64) {
	for _, m := range segments {
		size += m.Size
	}
	return size
}

// describe returns the topic's row. Without a continuous backup, its moment is that
// of the partition whose copies end first.
func (t *topic) describe(backedUp time.Time) string {
	var offsets, size int64
	var ends []int64
	for _, part := range t.partitions {
		offsets += part.End - part.Start - part.gaps.Offsets()
		size += part.size()
		if n := len(part.Segments); n > 0 {
			ends = append(ends, part.Segments[n-1].Segment.MaxTimestamp)
		}
	}
	var upTo string
	switch empty := len(t.partitions) - len(ends); {
	case t.continuous:
		upTo = moment(backedUp)
	case !t.tiered && backup.OptedOut(t.name, t.config):
		upTo = "empty: " + topickey.BackupEnable + "=false"
	case !t.tiered:
		upTo = "empty: not tiered"
	case len(ends) == 0:
		upTo = "empty: no segment in the bucket"
	case empty > 0:
		upTo = ", and " + prose.Count(empty, "empty partition")
		fallthrough
	default:
		upTo = moment(time.UnixMilli(slices.Min(ends))) + upTo
	}
	return fmt.Sprintf("%s\t%d\t%d\t%s\t%s", t.name, len(t.partitions), offsets, prose.Bytes(size), upTo)
}

func (p *plan) nextStep() string {
	text := fmt.Sprintf("Restored into %s, as the new cluster %s.\nRun gregor serve with the same settings, including "+
		"gregor.remote.url, and restart your clients.", strings.Join(p.Settings.LogDirs, ","), p.clusterID)
	if p.ReadOnly {
		return fmt.Sprintf("Restored into %s for a drill. The bucket keeps its owner, and this broker never changes it.\n"+
			"Run gregor serve with the same settings, including gregor.remote.url.", strings.Join(p.Settings.LogDirs, ","))
	}
	if p.Settings.InQuorum() {
		text += "\nStart the other nodes with empty data directories, and without a restore."
	}
	return text
}
