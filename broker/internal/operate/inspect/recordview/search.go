package recordview

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/recordmatch"
	"gregor/broker/internal/records/produce"
)

// SearchQuestion has any one broker take a step of a Search in the whole cluster.
const SearchQuestion = relay.Question[SearchQuery, Found]("records.search")

// filteredSearchQuestion is SearchQuestion with a Filter. See askFilteredStep for why it has its own name.
const filteredSearchQuestion = relay.Question[SearchQuery, Found]("records.search.filtered")

// notJSONMark ends Found.Next once NotJSON is set, so that the last step can still say it.
const notJSONMark = "-"

// SearchQuery asks for the records that have a key and meet a filter. With a filter, a nil Key stands for any key.
// Otherwise null keys are never found.
type SearchQuery struct {
	Source
	Key    []byte             `json:"key"`
	Filter recordmatch.Filter `json:"filter,omitzero"`
	Since  time.Time          `json:"since,omitzero"`
	// Latest asks only for the last matching record; if several partitions have one, for the newest of those.
	// A step then returns a record only if it is newer than what earlier steps have returned.
	Latest bool   `json:"latest"`
	Limit  int    `json:"limit"`
	After  string `json:"after"` // Found.Next of the step before
}

// Found is the result of one step of a search.
type Found struct {
	Gaps
	Records []Record `json:"items"`
	// Complete reports whether every partition has been searched to its start, by this step and those before it.
	Complete bool   `json:"complete"`
	Next     string `json:"next"` // empty if Complete
	Summary  string `json:"summary"`
	// Total is the number of offsets to search in the available partitions, and Remaining how many of them are left.
	Total      int64 `json:"total_offsets,string"`
	Remaining  int64 `json:"remaining_offsets,string"`
	Held       int64 `json:"held_offsets,string"` // not searched, because transactions are open
	Bytes      int64 `json:"scanned_bytes"`       // by this step
	Partitions int   `json:"partitions"`          // of the topic
	// NotJSON reports that this step or one before it could not look for fields in a value.
	NotJSON bool `json:"not_json,omitempty"`
}

// Search takes one step of a search, in which each leader scans its partitions from their newest segment backward, for
// at most a second. It ends early with ctx.
func Search(ctx context.Context, c relay.Caller, q SearchQuery) (Found, error) {
	l, err := layoutOf(ctx, c, q.Topic, toSearch)
	if err != nil {
		return Found{}, err
	}
	in, err := q.request(l)
	if err != nil {
		return Found{}, err
	}
	g, err := gather(ctx, c, l, in)
	if err != nil {
		return Found{}, err
	}
	found := Found{Gaps: g.Gaps, Records: g.records, Held: g.held(), Bytes: g.bytes, Partitions: len(l.Leaders)}
	found.NotJSON = g.notJSON || strings.HasSuffix(q.After, notJSONMark)
	for _, p := range g.partitions {
		found.Total += p.Readable.Len()
		found.Remaining += max(0, p.Next-p.Readable.From)
	}
	if q.Latest && len(found.Records) > 0 {
		if newest := found.Records[0].Timestamp; in.Newer == 0 || newest >= in.Newer {
			in.Newer = after(newest)
		} else {
			found.Records = found.Records[:0]
		}
	}
	if found.Complete = found.Remaining == 0 && len(g.Unavailable) == 0; !found.Complete {
		_, next := g.cursors(in.Partitions)
		if found.Next = next.String(); in.Newer > 0 {
			found.Next += "~" + strconv.FormatInt(in.Newer, 10)
		}
		if found.NotJSON {
			found.Next += notJSONMark
		}
	}
	found.Summary = q.summarize(found)
	return found, nil
}

func (q SearchQuery) request(l layout) (stepRequest, error) {
	in := stepRequest{
		Backward: true, Isolation: q.isolation(), Key: q.Key, Filter: q.Filter, Latest: q.Latest, Decode: q.Decode,
		Records: q.Limit, Bytes: cmp.Or(q.PageBytes, MaxPageBytes), Cut: q.Cut, ScanBytes: maxScanBytes,
	}
	if _, err := compile(q.Filter); err != nil {
		return in, err
	}
	if !in.isSearch() {
		in.Key = []byte{}
	}
	if !q.Since.IsZero() {
		in.Since = max(0, q.Since.UnixMilli())
	}
	if q.Latest {
		in.Records = 1
	}
	positions, newer, hasNewer := strings.Cut(strings.TrimSuffix(q.After, notJSONMark), "~")
	cursor, err := ParseCursor(positions)
	if err == nil && hasNewer {
		in.Newer, err = strconv.ParseInt(newer, 10, 64)
	}
	if err != nil || hasNewer && !q.Latest {
		return in, badCursor(q.After)
	}
	partitions, err := l.partitions(q.Partition)
	if err != nil {
		return in, err
	}
	if q.Partition == nil && in.Key != nil {
		// Most producers put the key here. That is only a hint, because others choose in their own way.
		likely := produce.PartitionForKey(in.Key, len(partitions))
		partitions[0], partitions[likely] = partitions[likely], partitions[0]
	}
	in.Partitions = cursor.positions(partitions, atEnd)
	return in, nil
}

// summarize says what a step has found and what it has not looked at.
func (q SearchQuery) summarize(f Found) string {
	scope := ""
	if q.Partition != nil {
		scope += fmt.Sprintf(" in partition %d", *q.Partition)
	}
	if !q.Since.IsZero() {
		scope += " since " + q.Since.UTC().Format(time.RFC3339)
	}
	var sentences []string
	switch {
	case f.Remaining > 0:
		sentences = append(sentences, fmt.Sprintf("The search has covered %d%% of the %s%s so far.",
			min(99, int(100*float64(f.Total-f.Remaining)/float64(f.Total))), prose.Count(f.Total, "offset"), scope))
	case !f.Complete:
		sentences = append(sentences, "The search is not finished.")
	case len(f.Records) > 0 || q.After != "" || f.Held > 0:
		sentences = append(sentences, "All readable records"+scope+" have been searched.")
	case f.NotJSON:
		sentences = append(sentences, "No JSON value"+scope+" matches.")
	case !q.Filter.Empty():
		sentences = append(sentences, "No record"+scope+" matches.")
	default:
		sentences = append(sentences, "No record"+scope+" has this key.")
	}
	if f.NotJSON {
		sentences = append(sentences, "Some values are not JSON objects or arrays, and were not searched for fields.")
	}
	if n := len(f.Unavailable); n > 0 {
		sentences = append(sentences, prose.Count(n, "partition")+" could not be searched.")
	}
	if f.Held > 0 {
		sentences = append(sentences, "Open transactions hold back "+prose.Count(f.Held, "offset")+" at the end.")
	}
	return strings.Join(sentences, " ")
}
