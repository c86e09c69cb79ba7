package recordweb

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"unicode/utf8"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/internal/protocol"
)

const (
	exportPath = "/matches.jsonl"
	// maxExportBytes limits a file, which is held in memory to be sorted.
	maxExportBytes = 16 << 20
	exportAdvice   = "narrow the search, or use gregor topic find with --format json"
)

// exportedLine is a record as gregor produce --format json reads it.
type exportedLine struct {
	partition int32
	offset    int64
	text      []byte
}

func exportURL(r *web.Request) string {
	query := r.URL.Query()
	query.Del("after")
	query.Del("seen")
	return ui.TopicURL(r.Name("topic")) + exportPath + "?" + filledIn(query).Encode()
}

// export responds with all matches of a search, or with an error. A search finds the newest first, but the file has the
// order of each partition, so that producing it does not overwrite a key with its older values.
func export(w http.ResponseWriter, r *web.Request) error {
	conditions, d := filledIn(conditionsOf(r)), apiDefaults()
	if len(conditions) == 0 {
		return errNoSearch()
	}
	d.keyAsShown = true
	q, err := searchOf(r, conditions, d)
	if err != nil {
		return err
	}
	q.Limit, q.Cut, q.Decode = recordview.MaxRecords, recordview.MaxPageBytes, false
	if err := r.Reserve(readMemory + 2*maxExportBytes); err != nil {
		return err
	}
	lines, err := findAll(r, q)
	if err != nil {
		return err
	}
	slices.SortFunc(lines, func(a, b exportedLine) int {
		return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.offset, b.offset))
	})
	texts := make([][]byte, len(lines))
	for i, line := range lines {
		texts[i] = line.text
	}
	w.Header().Set("Content-Type", "application/jsonl")
	w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s.jsonl"`, q.Topic))
	_, _ = w.Write(bytes.Join(texts, nil)) // fails only if the client is gone
	return nil
}

func findAll(r *web.Request, q protocol.SearchQuery) (lines []exportedLine, _ error) {
	for size := 0; ; {
		found, err := recordview.Search(r.Context(), r.Caller, q)
		switch {
		case r.Context().Err() != nil:
			return nil, web.Errorf(http.StatusGatewayTimeout, "the search takes too long for a download; %s", exportAdvice)
		case err != nil:
			return nil, err
		case len(found.Unavailable) > 0:
			return nil, web.Errorf(http.StatusServiceUnavailable, "the file would lack partition %d: %s",
				found.Unavailable[0].Partition, found.Unavailable[0].Detail)
		case q.Latest && len(found.Records) > 0:
			lines, size = nil, 0
		}
		for _, record := range found.Records {
			text := encodeLine(q.Topic, &record)
			size += len(text)
			if size > maxExportBytes || isCut(&record) {
				return nil, web.Errorf(http.StatusRequestEntityTooLarge, "a download has at most %d MiB, and %d MiB of "+
					"one value; %s", maxExportBytes>>20, q.Cut>>20, exportAdvice)
			}
			lines = append(lines, exportedLine{record.Partition, record.Offset, text})
		}
		if found.Complete {
			return lines, nil
		}
		q.After = found.Next
	}
}

func isCut(r *protocol.Record) bool { return r.Key.Cut() || r.Value.Cut() || r.HeadersCut() }

func encodeLine(topic string, r *protocol.Record) []byte {
	line, headers := linePair(r.Key, r.Value), make([]map[string]any, len(r.Headers))
	for i, h := range r.Headers {
		headers[i] = linePair(h.Key, h.Value)
	}
	line["topic"], line["partition"], line["offset"] = topic, r.Partition, r.Offset
	line["timestamp"], line["headers"] = r.Timestamp, headers
	text, _ := json.Marshal(line) // cannot fail for these types
	return append(text, '\n')
}

func linePair(key, value protocol.Field) map[string]any {
	pair := map[string]any{}
	for name, f := range map[string]protocol.Field{"key": key, "value": value} {
		switch {
		case f.Null():
			pair[name] = nil
		case utf8.Valid(f.Data):
			pair[name] = string(f.Data)
		default:
			pair[name+"_base64"] = f.Data
		}
	}
	return pair
}
