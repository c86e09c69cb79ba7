package activecontroller

import (
	"maps"
	"slices"
)

const BacklogEvent = backlogEvent

var ErrNotRegistered = errNotRegistered

func (c *Controller) WatchedTopics() []string {
	if t := c.term.Load(); t != nil {
		return slices.Sorted(maps.Keys(t.watchedTopics()))
	}
	return nil
}
