package recordweb

import (
	"math"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/internal/protocol"
)

// matches is a step of a search as the page shows it.
type matches struct {
	protocol.Found
	Limit int
	// KeepSearching says that the search has stopped only because its step was over.
	KeepSearching bool
	// Seen counts the matches up to the last one of this step, and Count all that are known. There may be more unless
	// Counted is set.
	Seen, Count int64
	Counted     bool
	PaddedKey   bool
	ExportURL   string
	// MayHideValue says that the latest record of a key is a tombstone, or was found by an earlier step and may be one.
	MayHideValue bool
}

// Searched returns the number of offsets that the search has behind it.
func (m *matches) Searched() int64 { return m.Total - m.Remaining }

// HasMore reports whether another step may find something.
func (m *matches) HasMore() bool { return m.Next != "" && (!m.Counted || m.Count > m.Seen) }

// search takes a step. The address has the position and the number of matches before it, so that a link opens the same
// page.
func (s *screen) search(r *web.Request, page recordview.Query, d defaults) error {
	q, err := searchOf(r, s.Conditions, d)
	if err != nil {
		return err
	}
	m := &matches{Limit: q.Limit, PaddedKey: q.KeyIsPadded(), ExportURL: exportURL(r)}
	if q.After != "" {
		if m.Seen, err = r.Int("seen", 0, 0, math.MaxInt32); err != nil {
			return err
		}
	}
	if m.Found, err = recordview.Search(r.Context(), r.Caller, q); err != nil {
		return err
	}
	m.Seen += int64(len(m.Records))
	if q.Latest {
		m.Seen = min(m.Seen, 1)
		m.MayHideValue = q.Key != nil && m.Seen > 0 && (len(m.Records) == 0 || m.Records[0].Value.Null())
	}
	m.Count, m.Counted = m.Seen, m.Complete
	if m.Remaining > 0 && len(m.Unavailable) == 0 {
		m.KeepSearching = q.Latest || len(m.Records) < q.Limit
		if !m.KeepSearching {
			q.After = m.Next
			rest, all := recordview.CountRest(r.Context(), r.Caller, q)
			m.Count, m.Counted = m.Seen+rest, all
		}
	}
	s.Found, s.Gaps, s.Partitions = m, m.Gaps, m.Partitions
	s.setRows(page, m.Records)
	return nil
}
