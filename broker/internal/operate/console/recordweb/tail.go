package recordweb

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/internal/protocol"
)

const (
	tailCut = 64 << 10
	// maxPartitionsForIDs is the number of partitions up to which every record has an id. An id names all partitions,
	// so with more, only the last record of a step has one, and a reader that resumes may get that step again.
	maxPartitionsForIDs = 64
)

type skippedJSON struct {
	Count  int64  `json:"count,string"`
	Reason string `json:"reason"`
}

// tail sends new records as the events "record". A "status" begins the stream and follows whenever the partitions
// that cannot be read change, "skipped" counts what the reader has lost, and "problem" ends the stream.
func tail(w http.ResponseWriter, r *web.Request) error {
	source, err := sourceOf(r, tailCut)
	if err != nil {
		return err
	}
	from, err := recordview.ParseCursor(cmp.Or(r.Header.Get("Last-Event-ID"), r.Param("after")))
	if err != nil {
		return err
	}
	t, err := recordview.NewTail(r.Context(), r.Caller, source, from)
	if err != nil {
		return err
	}
	// The first step fixes where the end is, so a client that has the response misses nothing that is written later.
	step, err := t.Next(r.Context())
	if err != nil {
		return err
	}
	events := web.Events(w, r)
	defer events.Close()
	for changed := true; sendStep(events, step, changed) == nil; {
		before := step.Unavailable
		if step, err = t.Next(events.Context()); err != nil {
			return events.Fail(err)
		}
		changed = !slices.EqualFunc(before, step.Unavailable, func(a, b protocol.Unavailable) bool {
			return a.Partition == b.Partition && a.Error == b.Error
		})
	}
	return nil
}

// sendStep returns an error if the stream is over. Only the last write is checked, since all fail after one has.
func sendStep(events *web.EventStream, step recordview.TailStep, withStatus bool) error {
	if !withStatus && step.Expired == 0 && step.Skipped == 0 && len(step.Records) == 0 {
		return nil
	}
	if step.Expired > 0 {
		_ = events.Queue("skipped", step.Before.String(), skippedJSON{step.Expired, "deleted"})
	}
	if withStatus {
		_ = events.Queue("status", step.Before.String(), step.Gaps)
	}
	at := maps.Clone(step.Before)
	for i := range step.Records {
		record, id := &step.Records[i], ""
		if at[record.Partition] = record.Offset + 1; len(at) <= maxPartitionsForIDs || i == len(step.Records)-1 {
			id = at.String()
		}
		_ = events.Queue("record", id, encodeRecord(record))
	}
	if step.Skipped > 0 {
		_ = events.Queue("skipped", step.After.String(), skippedJSON{step.Skipped, "behind"})
	}
	return events.Flush()
}
