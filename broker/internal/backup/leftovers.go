package backup

import (
	"context"
	"encoding/json"
	"errors"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
)

// leftoversKey lists the tiered segments that the last restore has not used. No leader knows of them, so an erasure
// deletes them by this list.
const leftoversKey = Prefix + "leftovers"

// Leftover is such a segment.
type Leftover struct {
	// Key is that of one of its objects.
	Key string `json:"key"`
	// KeepBelow is set for a second copy of records that are in use, which a leader that has lost its metadata may take
	// up. It stays while the log starts below this offset.
	KeepBelow int64 `json:"keep_below,omitempty"`
}

type leftovers struct {
	// Restore is the number of the restore's index.
	Restore  int64      `json:"restore"`
	Segments []Leftover `json:"segments"`
}

func (o objects) writeLeftovers(ctx context.Context, list leftovers) error {
	content, err := json.Marshal(list)
	if err != nil {
		return err
	}
	return o.write(ctx, leftoversKey, version, content)
}

// eraseLeftovers acts once the user has given up the past, and no moment from before the restore is left.
func (e *expiry) eraseLeftovers(ctx context.Context) error {
	restore := e.number - e.number%seriesLength
	if e.retention > 0 || restore == 0 || e.oldest.Base <= restore || len(e.last.Delta.Behind) > 0 {
		return nil
	}
	var list leftovers
	if err := e.readJSON(ctx, leftoversKey, &list); errors.Is(err, objectstore.ErrNotFound) {
		return nil
	} else if err != nil || list.Restore != restore {
		return err
	}
	var keys []string
	kept := leftovers{Restore: restore}
	for _, segment := range list.Segments {
		name, valid := layout.ParseKey(segment.Key)
		l := e.logs[Partition{name.Topic, controller.FormatID(name.TopicID), name.Partition}]
		if l.Tiered && l.Start < segment.KeepBelow {
			kept.Segments = append(kept.Segments, segment)
		} else if valid {
			keys = append(keys, name.Keys()...)
		}
	}
	if err := objectstore.DeleteAll(ctx, e.store, keys); err != nil || len(keys) == 0 {
		return err
	}
	return e.writeLeftovers(ctx, kept)
}
