package recovery

import (
	"fmt"
	"strings"
)

const warning = `
Recover only if a majority of the voters is lost for good, and only on one node:
the one with the highest term and, among those, the highest index. If a node has
instead reported changes that the leader lacks, choose the node whose metadata
you want to keep. All other nodes must be stopped, or there will be two clusters.

What may be lost:
  - Metadata changes that had not reached this node: topics, partitions,
    reassignments, settings, users, ACLs and quotas. An older, shorter retention
    applies again, and so do deleted users and ACLs.
  - Acknowledged records, committed offsets and transactions of a partition whose
    ISR this node had left without learning of it.
`

// Describe says what the survivor has and what may be lost, for the operator who has to decide.
func (p *Plan) Describe() string {
	var b strings.Builder
	id := p.old.Identity
	fmt.Fprintf(&b, "Node %d of cluster %s, generation %d\n", id.Self.Node, id.Quorum.Cluster, id.Quorum.Generation)
	fmt.Fprintf(&b, "Last entry: term %d, index %d\n", p.old.LastTerm, p.old.LastIndex)
	var members []string
	for _, s := range p.old.Servers {
		member := fmt.Sprintf("%d at %s", s.Node, s.Address)
		if !s.Voter {
			member += " (nonvoter)"
		}
		members = append(members, member)
	}
	fmt.Fprintf(&b, "Members: %s\n", strings.Join(members, ", "))
	fmt.Fprintf(&b, "Topics: %d; this node is in sync for %d of %d partitions\n",
		p.topics, len(p.led), len(p.led)+len(p.behind)+len(p.absent))
	b.WriteString(warning)
	if len(p.behind) > 0 {
		fmt.Fprintf(&b, "  - The newest records of these partitions, where this node is not in sync, unless\n"+
			"    an in-sync node returns with its data: %s\n", List(p.behind))
	}
	if len(p.absent) > 0 {
		fmt.Fprintf(&b, "  - All records of these partitions, which this node does not have, unless another\n"+
			"    node returns with them: %s\n", List(p.absent))
	}
	if len(p.unlisted) > 0 {
		fmt.Fprintf(&b, "\nThe metadata does not assign these partitions to this node, so its next start\n"+
			"renames their directories to *-stray: %s\n", List(p.unlisted))
	}
	return b.String()
}

// NextSteps says what to do after Execute.
func (p *Plan) NextSteps() string {
	steps := []string{
		"Start this node as before.",
		"Start the nodes that still have their data. They join by themselves.",
	}
	if len(p.behind) > 0 {
		// An unclean election takes the first replica that is alive, even an empty one.
		steps = append(steps, "If gregor cluster status still shows partitions without a leader, run\n"+
			"     gregor cluster elect --unclean TOPIC for each of their topics, before step 4.")
	}
	steps = append(steps, "Start the lost nodes with empty data directories. Writes with acks=all fail\n"+
		"     until min.insync.replicas nodes have caught up.")
	var b strings.Builder
	for i, step := range steps {
		fmt.Fprintf(&b, "  %d. %s\n", i+1, step)
	}
	return b.String()
}

// List names the first of some partitions or topics.
func List[T any](items []T) string {
	const shown = 10
	var names []string
	for _, item := range items[:min(len(items), shown)] {
		names = append(names, fmt.Sprint(item))
	}
	if len(items) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(items)-shown)
	}
	return strings.Join(names, ", ")
}
