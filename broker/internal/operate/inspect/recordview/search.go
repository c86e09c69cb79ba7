package recordview

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/internal/keyhash"
	"gregor/internal/limits/units"
	"gregor/internal/protocol"
)

// These marks end Found.Next, in this order, once Unordered or NotJSON is set, so that later steps can still say it.
const (
	unorderedMark = "u"
	notJSONMark   = "-"
)

// Search takes one step of a search, in which each leader scans its partitions backward for at most a second. It ends
// early with ctx.
func Search(ctx context.Context, c relay.Caller, q protocol.SearchQuery) (protocol.Found, error) {
	l, err := layoutOf(ctx, c, q.Topic, toSearch)
	if err != nil {
		return protocol.Found{}, err
	}
	if q.KeyAsShown {
		return searchShownKey(ctx, c, l, q)
	}
	return searchStep(ctx, c, l, q)
}

// CountRest counts the matches that follow a step of a search, whose Next is in q.After. It reads only what is cheap,
// and reports whether that has covered all of them.
func CountRest(ctx context.Context, c relay.Caller, q protocol.SearchQuery) (matches int64, all bool) {
	l, err := layoutOf(ctx, c, q.Topic, toContinue)
	if err != nil {
		return 0, false
	}
	in, err := searchRequest(inCurrentPass(q), l)
	if err != nil {
		return 0, false
	}
	in.Count = true
	g, err := gather(ctx, c, l, in)
	for _, p := range g.partitions {
		matches += p.Matches
	}
	return matches, err == nil && !g.exhausted && len(g.Unavailable) == 0
}

// searchStep compares keys as they are shown if q.KeyAsShown is set, and otherwise as they are stored.
func searchStep(ctx context.Context, c relay.Caller, l layout, q protocol.SearchQuery) (protocol.Found, error) {
	in, err := searchRequest(q, l)
	if err != nil {
		return protocol.Found{}, err
	}
	g, err := gather(ctx, c, l, in)
	if err != nil {
		return protocol.Found{}, err
	}
	found := protocol.Found{Gaps: g.Gaps, Records: g.records, Held: g.held(), Bytes: g.bytes, Partitions: len(l.Leaders)}
	found.Opaque, found.Packed = g.opaque, in.PackedRecords > 0
	found.NotJSON = g.notJSON || strings.HasSuffix(q.After, notJSONMark)
	found.Unordered = g.unordered || strings.HasSuffix(strings.TrimSuffix(q.After, notJSONMark), unorderedMark)
	for _, p := range g.partitions {
		found.Total += p.Skips.Count(p.Readable.From, p.Readable.To)
		found.Remaining += p.Skips.Count(p.Readable.From, p.Next)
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
		if found.Unordered {
			found.Next += unorderedMark
		}
		if found.NotJSON {
			found.Next += notJSONMark
		}
	}
	found.Summary = summarize(q, found)
	return found, nil
}

func searchRequest(q protocol.SearchQuery, l layout) (stepRequest, error) {
	in := stepRequest{
		Backward: true, Isolation: isolationOf(q.Source), Key: q.Key, Filter: q.Filter, Latest: q.Latest, Decode: q.Decode,
		Records: q.Limit, Bytes: cmp.Or(q.PageBytes, MaxPageBytes), Cut: q.Cut, ScanBytes: maxScanBytes,
	}
	if _, err := compile(q.Filter); err != nil {
		return in, err
	}
	if q.KeyAsShown {
		in.Key, in.ShownKey, in.EveryEncoding = nil, q.Key, q.EveryEncoding
	}
	if err := in.setRange(q, l); err != nil {
		return in, err
	}
	if !in.isSearch() {
		in.Key = []byte{}
	}
	if q.Latest {
		in.Records = 1
	} else if !q.Decode {
		in.PackedRecords = min(q.PackedLimit, maxPackedRecords)
	}
	unmarked := strings.TrimSuffix(strings.TrimSuffix(q.After, notJSONMark), unorderedMark)
	positions, newer, hasNewer := strings.Cut(unmarked, "~")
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
		likely := keyhash.Java.Partition(in.Key, len(partitions))
		partitions[0], partitions[likely] = partitions[likely], partitions[0]
	}
	in.Partitions = cursor.positions(partitions, atEnd)
	return in, nil
}

func (in *stepRequest) setRange(q protocol.SearchQuery, l layout) error {
	in.AnyKey = q.HasTime() && !in.isSearch()
	if !q.Since.IsZero() {
		in.Since = max(0, q.Since.UnixMilli())
	}
	if !q.Until.IsZero() {
		in.Before = new(q.Until.UnixMilli())
	}
	if q.FromOffset != nil {
		in.Floor = *q.FromOffset
	}
	if err := units.CheckRange(q.Since, q.Until); err != nil {
		return kafkaerr.New(kerr.InvalidRequest, "%v", err)
	}
	if q.FromOffset != nil && q.Partition == nil && len(l.Leaders) > 1 {
		return l.needsPartition(*q.FromOffset)
	}
	return nil
}

// summarize says what a step has found and what it has not looked at.
func summarize(q protocol.SearchQuery, f protocol.Found) string {
	scope := q.Scope(time.UTC)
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
	case !q.Filter.Empty() || (q.Key == nil && q.HasTime()):
		sentences = append(sentences, "No record"+scope+" matches.")
	default:
		sentences = append(sentences, "No record"+scope+" has this key.")
	}
	if f.NotJSON {
		sentences = append(sentences, "Some values are not JSON objects or arrays, and were not searched for fields.")
	}
	if f.Opaque.Undecoded != "" {
		sentences = append(sentences, "Some keys could not be compared: "+f.Opaque.Undecoded+".")
	}
	if f.Unordered {
		sentences = append(sentences, "Newer matches may come after older ones, because "+protocol.WhyUnordered+".")
	}
	if n := len(f.Unavailable); n > 0 {
		sentences = append(sentences, prose.Count(n, "partition")+" could not be searched.")
	}
	if f.Held > 0 {
		sentences = append(sentences, "Open transactions hold back "+prose.Count(f.Held, "offset")+" at the end.")
	}
	return strings.Join(sentences, " ")
}
