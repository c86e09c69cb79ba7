package link

import (
	"slices"
	"testing"

	"gregor/internal/protocol/topickey"
	"gregor/log"
)

func TestStoredFormOfAStop(t *testing.T) {
	const stored = "old/stopping/AAAAAAAAAAAAAAAAAAAAAA/5/4/+compression.type/forks=7:2,9:0"
	committed := []log.Producer{{ID: 7, Epoch: 2}, {ID: 9}}
	state, _ := ParseTopic(stored)
	if !state.StoresForks || !slices.Equal(state.Committed.List(), committed) || state.Committed != FormatProducers(committed) {
		t.Errorf("read %+v", state)
	}
	keys := map[string]string{topickey.Mirror: stored}
	state.Store(keys)
	if keys[topickey.Mirror] != stored {
		t.Errorf("wrote %s", keys[topickey.Mirror])
	}
}
