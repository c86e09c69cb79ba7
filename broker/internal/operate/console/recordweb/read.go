package recordweb

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/internal/protocol"
)

// readMemory is what a read reserves until the size of its response is known: a full page as it is found, as the
// leader encodes it, and as JSON or HTML.
const readMemory = 4 * recordview.MaxPageBytes

func apiDefaults() defaults {
	return defaults{limit: 100, cut: maxCut, orders: []string{"oldest", "newest"}}
}

type pageJSON struct {
	Items []recordJSON `json:"items"`
	// Next continues in the same order, and also finds records that are written later. Previous is for the other order.
	Next     string `json:"next"`
	Previous string `json:"previous"`
	More     bool   `json:"more"`
	Partial  bool   `json:"partial,omitempty"`
	Held     int64  `json:"held_offsets,string"`
	Expired  int64  `json:"deleted_offsets,string,omitempty"`
	protocol.Gaps
}

type foundJSON struct {
	Items []recordJSON `json:"items"` // hides the records of Found
	protocol.Found
}

func readJSON(w http.ResponseWriter, r *web.Request) error {
	if err := r.Reserve(readMemory); err != nil {
		return err
	}
	if conditions := conditionsOf(r); len(conditions) > 0 {
		q, err := searchOf(r, conditions, apiDefaults())
		if err != nil {
			return err
		}
		found, err := recordview.Search(r.Context(), r.Caller, q)
		if err != nil {
			return err
		}
		return web.JSON(w, http.StatusOK, foundJSON{encodeRecords(found.Records), found})
	}
	if r.URL.Query().Has("latest") {
		return web.BadRequest("latest belongs to a search; add a key, text, field, header, since or until, " +
			"or use order=newest")
	}
	q, err := queryOf(r, apiDefaults())
	if err != nil {
		return err
	}
	if q.From, err = recordview.ParseCursor(r.Param("after")); err != nil {
		return err
	}
	page, err := recordview.Read(r.Context(), r.Caller, q)
	if err != nil {
		return pointToNearest(err, func(offset string) string {
			query := r.URL.Query()
			query.Set("offset", offset)
			return r.URL.EscapedPath() + "?" + query.Encode()
		})
	}
	next, previous, more := page.Newer, page.Older, page.HasNewer
	if q.NewestFirst {
		next, previous, more = page.Older, page.Newer, page.HasOlder
	}
	more = more || len(page.Unavailable) > 0 // a partition that could not be read is not at its end
	return web.JSON(w, http.StatusOK, pageJSON{
		Items: encodeRecords(page.Records), Next: next.String(), Previous: previous.String(), More: more,
		Partial: page.Partial, Held: page.Held, Expired: page.Expired, Gaps: page.Gaps,
	})
}

// pointToNearest adds the nearest valid offset and its URL to the error for an offset outside the log.
func pointToNearest(err error, location func(offset string) string) error {
	outside, ok := errors.AsType[*recordview.OutOfRange](err)
	if !ok {
		return err
	}
	return web.ProblemOf(err).With("nearest_offset", web.Int64(outside.Nearest)).
		With("start_offset", web.Int64(outside.Start)).With("end_offset", web.Int64(outside.End)).
		WithHeader("Location", location(strconv.FormatInt(outside.Nearest, 10)))
}

// valueURL returns the path at which a value is downloaded.
func valueURL(s protocol.Source, partition int32, offset string) string {
	path := fmt.Sprintf("%s/%d/records/%s/value", apiURL(s.Topic), partition, offset)
	if s.Uncommitted {
		path += "?isolation=read_uncommitted"
	}
	return path
}

// download responds with one value as it is stored.
func download(w http.ResponseWriter, r *web.Request) error {
	source, err := sourceOf(r, maxCut)
	if err != nil {
		return err
	}
	offset, err := offsetParam(r)
	if err != nil {
		return err
	}
	if offset == nil || source.Partition == nil {
		return web.BadRequest("the partition and the offset in the path must be whole numbers")
	}
	if err := r.Reserve(readMemory); err != nil {
		return err
	}
	partition := *source.Partition
	value, found, err := recordview.Value(r.Context(), r.Caller, source, *offset)
	if outside, ok := errors.AsType[*recordview.OutOfRange](err); ok && outside.Start == outside.End {
		return err // there is no value to point to
	}
	switch {
	case err != nil:
		return pointToNearest(err, func(offset string) string { return valueURL(source, partition, offset) })
	case !found:
		return web.Errorf(http.StatusNotFound, "offset %d of partition %d has no record to read: compaction has "+
			"removed it, it is a transaction marker, or it needs isolation=read_uncommitted", *offset, partition)
	case value == nil:
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	h := w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s-%d-%d.bin"`, source.Topic, partition, *offset))
	h.Set("Content-Length", strconv.Itoa(len(value)))
	_, _ = w.Write(value) // fails only if the client is gone
	return nil
}
