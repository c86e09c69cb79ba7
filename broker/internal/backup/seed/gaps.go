package seed

import (
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/log/batch"
)

// maxNamedGaps is how many gaps of a partition Describe names.
const maxNamedGaps = 20

// Gaps is what a plan lacks because packs cannot be read. Call Inspect and download its target, and then call Apply.
type Gaps struct {
	// Compacted and Transactional keep the records after a gap from being used. A gap could bring a deleted key back,
	// or join an aborted transaction to a committed one.
	Compacted, Transactional bool

	plan    *Plan
	missing map[extents.Pack]bool
	first   extents.Pack
	lacking []extents.Span
	dropped bool // lacking includes records that the bucket has
}

// FindGaps takes a plan that has been chosen. It returns nil if that needs none of the missing packs.
func (p *Plan) FindGaps(missing map[extents.Pack]bool, compacted bool) *Gaps {
	g := &Gaps{Compacted: compacted, plan: p, missing: missing}
	needed := p.Extents(p.LocalStart())
	i := slices.IndexFunc(needed, g.isMissing)
	if i < 0 {
		return nil
	}
	g.first = needed[i].Pack
	return g
}

func (g *Gaps) isMissing(e extents.Extent) bool { return g.missing[e.Pack] }

// split returns the extents that a later log start leaves out, and the others.
func (g *Gaps) split() (leading, rest extents.List) {
	all := g.plan.Extents(g.plan.LocalStart())
	n := 0
	for g.plan.Segments == nil && n < len(all) && g.isMissing(all[n]) {
		n++
	}
	return all[:n], all[n:]
}

// Inspect returns the download that sets Transactional. It is empty if that makes no difference.
func (g *Gaps) Inspect() extents.Target {
	_, rest := g.split()
	first := slices.IndexFunc(rest, g.isMissing)
	intact := slices.DeleteFunc(slices.Clone(rest), g.isMissing)
	if g.Compacted || first < 0 || first == len(intact) {
		return extents.Target{}
	}
	return extents.Target{Extents: intact, Write: g.findTransactions}
}

func (g *Gaps) findTransactions(batches []byte) error {
	for len(batches) > 0 && !g.Transactional {
		e, err := batch.ReadEntry(batches)
		var h batch.Header
		if err == nil && e.Magic == 2 {
			h, err = batch.ReadHeader(batches)
		}
		if err != nil {
			return err
		}
		g.Transactional = h.Transactional()
		batches = batches[e.Size:]
	}
	return nil
}

// Apply leaves the gaps out of the plan and its stored log. They become extents without batches, as after compaction,
// so that their offsets are not used again.
func (g *Gaps) Apply() {
	p, l := g.plan, g.plan.Stored
	leading, rest := g.split()
	l.From = max(l.From, p.LocalStart())
	if len(leading) > 0 {
		g.lacking = append(g.lacking, extents.Span{From: p.Start, To: leading.Span().To})
		p.Start = leading.Span().To
		l.Start, l.From = p.Start, p.Start
	}
	l.Extents = nil
	inGap := false
	for _, e := range rest {
		continues := inGap && (g.Compacted || g.Transactional)
		switch {
		case !g.isMissing(e) && !continues:
			l.Extents, inGap = append(l.Extents, e), false
		case inGap:
			l.Extents[len(l.Extents)-1].To = e.To
			g.lacking[len(g.lacking)-1].To = e.To
			g.dropped = g.dropped || !g.isMissing(e) && e.Size > 0
		default:
			gap := extents.Span{From: max(e.From, l.From), To: e.To}
			l.Extents, inGap = append(l.Extents, extents.Extent{Span: gap}), true
			g.lacking = append(g.lacking, gap)
		}
	}
}

// Offsets counts those that Apply has left out above the plan's start. It returns 0 for nil.
func (g *Gaps) Offsets() (n int64) {
	if g == nil {
		return 0
	}
	for _, s := range g.lacking {
		if s.From >= g.plan.Start {
			n += s.To - s.From
		}
	}
	return n
}

// Describe returns a clause that names what Apply has left out.
func (g *Gaps) Describe() string {
	var spans []string
	for _, s := range g.lacking[:min(len(g.lacking), maxNamedGaps)] {
		spans = append(spans, fmt.Sprintf("%d to %d", s.From, s.To-1))
	}
	if more := len(g.lacking) - maxNamedGaps; more > 0 {
		spans = append(spans, fmt.Sprintf("and %d more ranges", more))
	}
	text := fmt.Sprintf("%s lacks the offsets %s, because %s is missing, damaged or archived", g.plan.Partition,
		strings.Join(spans, ", "), g.first.Key())
	switch {
	case g.dropped && g.Compacted:
		text += "; it is compacted, so the records after the gap are left out too"
	case g.dropped:
		text += "; it has transactions, so the records after the gap are left out too"
	}
	return text
}

// IsCompacted reports whether a topic of a backup counts as compacted. settings stand in for the old broker's file.
func IsCompacted(tree backup.Tree, topic string, settings *config.Server) bool {
	own, errOwn := tree.Config(meta.TopicConfigPath(topic))
	cluster, errCluster := tree.Config(meta.DefaultBrokerConfigPath)
	if errOwn != nil || errCluster != nil || systemtopic.Named(topic) != nil {
		return true
	}
	if policy, set := own["cleanup.policy"]; set {
		return strings.Contains(policy, "compact")
	}
	if policy, set := cluster["log.cleanup.policy"]; set {
		return strings.Contains(policy, "compact")
	}
	return settings.Defaults.CleanupPolicy.Compact
}
