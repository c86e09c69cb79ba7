package delivery

import (
	"context"
	"encoding/json"

	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/records/delivery/timetable"
)

// SaveRestored gives a partition that has no progress yet that of the deleted partition whose records it has.
func SaveRestored(ctx context.Context, store Store, key deliverystate.Key, leaderEpoch int32, cursor timetable.Cursor) error {
	old, err := store.Load(ctx, key)
	if err != nil || old.Version > 0 {
		return err
	}
	state, err := json.Marshal(progress{Format: progressFormat, LeaderEpoch: leaderEpoch, Cursor: cursor})
	if err != nil {
		return err
	}
	return store.Save(ctx, key, deliverystate.Value{Version: 1, State: state})
}
