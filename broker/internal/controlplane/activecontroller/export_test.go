package activecontroller

import (
	"maps"
	"slices"

	"gregor/broker/peers"
)

const BacklogEvent = backlogEvent

var ErrNotRegistered = errNotRegistered

func (c *Controller) HandleResponse(a peers.Answer) { c.term.Load().handleResponse(a) }

func (c *Controller) WatchedTopics() []string {
	if t := c.term.Load(); t != nil {
		return slices.Sorted(maps.Keys(t.watchedTopics()))
	}
	return nil
}
