package delivery

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/records/delivery/timetable"
	"gregor/broker/internal/replication/replica"
)

// Delivered returns the records that a stored value knows to be in their target. With inRound, more may be.
func Delivered(value deliverystate.Value) (cursor timetable.Cursor, inRound bool, err error) {
	stored, err := decodeProgress(value)
	return stored.Cursor, stored.Round != nil, err
}

// SaveMirrored replaces the progress of a mirror's partition with that of its source.
//
// old must have been loaded before the call. A worker starts only after the promotion and begins by saving, so either
// the check here or the version keeps a late copy from undoing its work.
func SaveMirrored(
	ctx context.Context, store Store, p *replica.Partition, old deliverystate.Value, cursor timetable.Cursor,
) error {
	if p.Topic.Config().Mirror == "" {
		return fmt.Errorf("topic %s has just been promoted", p.Topic.Name)
	}
	state, err := json.Marshal(progress{Format: progressFormat, LeaderEpoch: p.Leadership().Epoch, Cursor: cursor})
	if err != nil || bytes.Equal(state, old.State) {
		return err
	}
	return store.Save(ctx, deliverystate.KeyOf(p), deliverystate.Value{Version: old.Version + 1, State: state})
}
