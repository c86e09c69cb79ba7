package recordweb

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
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
	q.PackedLimit = math.MaxInt32 // each step reads the beginning of the next one too, so they should be few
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
	const room = 192 // for the names of the fields, the numbers and some escapes
	line := make([]byte, 0, room+len(topic)+len(r.Key.Data)+len(r.Value.Data))
	line = appendLineField(append(line, '{'), "topic", protocol.Field{Data: []byte(topic)})
	line = strconv.AppendInt(append(line, `,"partition":`...), int64(r.Partition), 10)
	line = strconv.AppendInt(append(line, `,"offset":`...), r.Offset, 10)
	line = strconv.AppendInt(append(line, `,"timestamp":`...), r.Timestamp, 10)
	line = appendLinePair(append(line, ','), r.Key, r.Value)
	line = append(line, `,"headers":[`...)
	for i, h := range r.Headers {
		if i > 0 {
			line = append(line, ',')
		}
		line = appendLinePair(append(line, '{'), h.Key, h.Value)
		line = append(line, '}')
	}
	return append(line, "]}\n"...)
}

func appendLinePair(line []byte, key, value protocol.Field) []byte {
	line = appendLineField(line, "key", key)
	return appendLineField(append(line, ','), "value", value)
}

func appendLineField(line []byte, name string, f protocol.Field) []byte {
	line = append(append(line, '"'), name...)
	switch {
	case f.Null():
		return append(line, `":null`...)
	case utf8.Valid(f.Data):
		line, _ = jsontext.AppendQuote(append(line, `":`...), f.Data) // fails only for invalid UTF-8
		return line
	}
	line = base64.StdEncoding.AppendEncode(append(line, `_base64":"`...), f.Data)
	return append(line, '"')
}
