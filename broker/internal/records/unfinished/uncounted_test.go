package unfinished

import (
	"slices"
	"testing"
)

func TestOnlyShareGroupsWaitForTheShareCoordinator(t *testing.T) {
	at := func(p position) map[string]*topicState {
		return map[string]*topicState{"a": {Positions: []position{p}}}
	}
	answer := readerState{Shards: []int32{0}, Groups: []groupState{
		{ID: "workers", Type: shareType, Topics: at(position{Unknown: true})},
		{ID: "readers", Type: "classic", Topics: at(position{Offset: 3})},
	}}
	groups, unheard := answer.complete(1)
	if len(groups) != 1 || groups[0].ID != "readers" || !slices.Equal(unheard, []groupSet{{share: true}}) {
		t.Errorf("groups %v are counted at once, and %v later", groups, unheard)
	}
}
