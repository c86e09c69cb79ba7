package control

import (
	"context"

	"gregor/broker/internal/mirror/remote"
	"gregor/internal/admin/inventory"
)

const groupsAdvice = "if they are to go on here, add them to the link's " + inventory.GroupsFlag

// compareGroups names the groups that read the link's topics, and that its pattern leaves out. That takes the offsets
// of all groups at the source, so only a thorough comparison does it.
func (c *comparison) compareGroups(ctx context.Context) error {
	if c.definition.carries(inventory.Offsets) {
		c.nameHidden(ctx)
	}
	switch {
	case c.definition.Groups == ".*", c.planning && c.definition.Groups == "": // the command says that none is copied
		return nil
	case !c.thorough || len(c.names) == 0:
		for _, g := range c.previous {
			if g.Kind == inventory.Offsets && g.Fix == groupsAdvice {
				c.lacks(g)
			}
		}
		return nil
	}
	groups, err := c.client.Groups(ctx, func(id string) bool { return !c.definition.matchGroup(id) }, nil)
	if err == nil {
		err = c.client.Offsets(ctx, remote.OffsetQuery{Groups: groups, Topic: c.includes}, func(id string, read []remote.Offset) {
			for _, name := range topicsOf(read) {
				c.lacks(inventory.Gap{
					Level: inventory.Notice, Name: id, Topic: name, Fix: groupsAdvice, Update: inventory.UpdateGroups,
					What: "the offsets of these groups of the source are not copied",
				})
			}
		})
	}
	if err != nil { // groups that were not asked for hold nothing up
		c.lacks(inventory.Gap{
			Level: inventory.Unknown, Fix: groupsAdvice,
			What: "other groups of the source may read the topics (" + err.Error() + ")",
		})
	}
	return nil
}

// topicsOf returns the topics of a group's offsets, which come topic by topic.
func topicsOf(offsets []remote.Offset) (names []string) {
	for i, o := range offsets {
		if i == 0 || o.Topic != offsets[i-1].Topic {
			names = append(names, o.Topic)
		}
	}
	return names
}
