package control

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/internal/admin/inventory"
)

// uncreated is the gap for a topic that a later round may still create.
func uncreated(name string) inventory.Gap {
	return inventory.Gap{
		Kind: inventory.Records, Level: inventory.Missing, Name: name, Topic: name,
		What: "these topics of the source were not copied yet",
	}
}

// isLackingTopic reports whether a gap is a topic that the link should have.
func isLackingTopic(g inventory.Gap) bool {
	return g.Kind == inventory.Records && g.Level == inventory.Missing && g.Name != "" && g.Name == g.Topic
}

// compareTopics finds the topics that the link should have, and that have no mirror here.
func (c *comparison) compareTopics(context.Context) error {
	if c.definition.Stopped {
		return nil
	}
	free, taken := c.here.candidates(c.definition, c.listing)
	for _, name := range taken {
		if !c.includes(name) { // a plan may adopt it
			c.lacks(inventory.Gap{
				Level: inventory.Missing, Name: name, Topic: name,
				What: "these topics of the source were not copied, because they exist here",
				Fix:  "delete them here, or add them to the link's --exclude", Update: inventory.UpdateExclude,
			})
		}
	}
	c.compareNamesakes()
	if c.planning {
		return c.dependenciesErr
	}
	for _, name := range free {
		if c.final && slices.ContainsFunc(c.needed[name], func(by string) bool { return by == "" || c.includes(by) }) {
			return fmt.Errorf("the application needs topic %s, which is not copied yet", name)
		}
		c.lacks(uncreated(name))
	}
	return c.dependenciesErr
}

// compareNamesakes names the source's topics that are not copied, although they may be newer than a promoted topic of
// the same name.
func (c *comparison) compareNamesakes() {
	for _, name := range slices.Sorted(maps.Keys(c.definition.records)) {
		record := c.definition.records[name]
		source, listed := c.listing[name]
		if record.Stop == nil || !listed || !c.definition.matchTopic(name) {
			continue
		}
		gap := inventory.Gap{Level: inventory.Notice, Name: name} // with Topic, it would end with the promotion
		switch exists := c.here.Catalog.ByName(name) != nil; {
		case exists && !c.definition.hasMoved(source):
			gap.What = "these topics were created again at the source, and are not copied while the promoted ones exist"
			gap.Fix = "to copy one, delete it here"
		case !exists && sourceID(record.Stop) == [16]byte{}:
			gap.What = "these promoted topics were deleted here, and the source may have created them again"
			gap.Fix, gap.Update = "to copy them, give the link its --topics again", inventory.UpdateTopics
		default:
			continue
		}
		c.lacks(gap)
	}
}

// deletedHere returns the mirrors that are to be copied anew. That shows without a look at the source.
func (w *worker) deletedHere(s *stored) (gaps []inventory.Gap) {
	for name, record := range s.records {
		if record.Stop == nil && w.Catalog.ByName(name) == nil && s.matchTopic(name) {
			gaps = append(gaps, uncreated(name))
		}
	}
	return gaps
}

// pending returns the lacking topics that the user may describe.
func pending(req api.Request, gaps []inventory.Gap) (names []string) {
	for _, g := range gaps {
		if isLackingTopic(g) && req.May(api.Describe, api.Topic(g.Name)) {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
