package activecontroller

import (
	"slices"
	"strings"

	"gregor/broker/internal/core/peers"
	"gregor/internal/meta"
)

// Only the tests of the area use this file. They run in a package of their own, so it cannot be an export_test.go.

// BacklogEvent is the event that makes the controller reconcile the topics that it has put off.
const BacklogEvent = backlogEvent

// ErrNotRegistered is the error of a controller whose own broker is not registered.
var ErrNotRegistered = errNotRegistered

// HandleResponse handles a broker's response to a control request.
func (c *Controller) HandleResponse(a peers.Answer) { c.term.Load().handleResponse(a) }

// WatchedTopics returns the topics that the current term watches, sorted.
func (c *Controller) WatchedTopics() (names []string) {
	t := c.term.Load()
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for path := range t.watches {
		if name, ok := strings.CutPrefix(path, meta.TopicsPath+"/"); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
