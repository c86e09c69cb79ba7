package recordweb

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/internal/files/textfile"
	"gregor/internal/keyhash"
	"gregor/internal/schema/recordjson"
	"gregor/internal/schema/schemaclient"
	"gregor/log/batch"
)

const (
	maxProduceBytes   = 16 << 20 // of a body
	maxProduceRecords = 10_000
	maxProduceHeaders = 1000 // of one record
	// A request has 30 s, and the answer to a timeout must still be sent.
	defaultTimeout, maxTimeout = 10 * time.Second, 25 * time.Second

	headerPrefix = "X-Record-"
)

type resultJSON struct {
	Status    recordview.Status `json:"status"`
	Partition int32             `json:"partition"`
	Offset    *web.Int64        `json:"offset,omitempty"`
	Timestamp *time.Time        `json:"timestamp,omitempty"`
	Error     string            `json:"error,omitempty"`
	Detail    string            `json:"detail,omitempty"`
	Warning   string            `json:"warning,omitempty"`
}

func encodeResult(r recordview.Result) resultJSON {
	out := resultJSON{Status: r.Status, Partition: r.Partition, Warning: warningOf(r, "partitioner=")}
	if r.Err != nil {
		p := web.ProblemOf(r.Err)
		out.Error, out.Detail = p.Kafka, p.Detail
	} else {
		out.Offset, out.Timestamp = new(web.Int64(r.Offset)), timeOf(r.Timestamp)
	}
	return out
}

// warningOf returns "" unless the record's key may be in two partitions. Setting is how the user names a partitioner.
func warningOf(r recordview.Result, setting string) string {
	switch {
	case r.Split == nil:
		return ""
	case r.Split.Fitting == keyhash.Default:
		return r.Split.Describe() + "; name the key's partition"
	}
	return r.Split.Describe() + "; send them with " + setting + string(r.Split.Fitting)
}

// beginProduce checks what can be checked before the body is read.
func beginProduce(r *web.Request, topic string) (target recordview.Target, timeout time.Duration, err error) {
	if err := checkQuery(r); err != nil {
		return target, 0, err
	}
	millis, err := r.Int("timeout_ms", defaultTimeout.Milliseconds(), 1, maxTimeout.Milliseconds())
	if err != nil {
		return target, 0, err
	}
	var partitioner keyhash.Hash
	if name := r.Param("partitioner"); name != "" {
		if err := partitioner.Set(name); err != nil {
			return target, 0, web.BadRequest("partitioner=%.100q: %v", name, err)
		}
	}
	// Each request waits for a commit, so they are as large as the memory allows.
	target, err = recordview.NewTarget(r.Context(), r.Caller, topic, int(r.Memory.Limit()/16))
	target.Partitioner = partitioner
	return target, time.Duration(millis) * time.Millisecond, err
}

// produceValue writes one record, whose value is the body.
func produceValue(w http.ResponseWriter, r *web.Request) error {
	if err := r.OnlyParams(withSchemaParams("key", "partition", "partitioner", "timestamp", "timeout_ms")...); err != nil {
		return err
	}
	target, timeout, err := beginProduce(r, r.Name("topic"))
	if err != nil {
		return err
	}
	record := recordview.NewRecord{Headers: recordHeaders(r.Header)}
	if query := r.URL.Query(); query.Has("key") {
		record.Key = append([]byte{}, query.Get("key")...)
	}
	if record.Partition, err = partitionParam(r, "partition"); err != nil {
		return err
	}
	if text := r.Param("timestamp"); strings.TrimSpace(text) != "" {
		if record.Timestamp, err = web.ParseRecordTime(text, time.Now()); err != nil {
			return err
		}
	}
	limit := min(target.MaxMessageBytes(), maxProduceBytes)
	if record.Value, err = r.ReadBody(int64(limit)); err != nil {
		if p := web.ProblemOf(err); p.Status == http.StatusRequestEntityTooLarge && p.Kafka == "" && limit < maxProduceBytes {
			return kafkaerr.New(kerr.MessageTooLarge,
				"the value is larger than the topic's max.message.bytes of %d; send less, or raise that setting", limit)
		}
		return err
	}
	if err := r.Reserve(target.ProduceMemory(len(record.Value))); err != nil {
		return err
	}
	records := []recordview.NewRecord{record}
	if err := applySchemas(r, target, schemasOf(r), records); err != nil {
		return err
	}
	results := target.Produce(r.Context(), records, timeout)
	if problem := problemOf(results); problem != nil {
		return problem
	}
	return web.JSON(w, http.StatusOK, encodeResult(results[0]))
}

// recordHeaders returns the headers X-Record-NAME. HTTP keeps neither the case of names nor their order.
func recordHeaders(from http.Header) (headers []batch.RecordHeader) {
	for _, field := range slices.Sorted(maps.Keys(from)) {
		if name, ok := strings.CutPrefix(field, headerPrefix); ok {
			for _, value := range from[field] {
				headers = append(headers, batch.RecordHeader{Key: strings.ToLower(name), Value: append([]byte{}, value...)})
			}
		}
	}
	return headers
}

// produceBatch writes the records of a JSON body. If one of them is malformed, it writes none.
func produceBatch(w http.ResponseWriter, r *web.Request) error {
	if err := r.OnlyParams(withSchemaParams("partitioner", "timeout_ms")...); err != nil {
		return err
	}
	target, timeout, err := beginProduce(r, r.Name("topic"))
	if err != nil {
		return err
	}
	body, err := r.ReadBody(maxProduceBytes)
	if err != nil {
		return err
	}
	if err := r.Reserve(parsedMemory(body) + target.ProduceMemory(len(body))); err != nil {
		return err
	}
	records, err := parseRecords(body, schemasOf(r))
	if err != nil {
		return err
	}
	if err := applySchemas(r, target, schemasOf(r), records); err != nil {
		return err
	}
	results := target.Produce(r.Context(), records, timeout)
	if problem := problemOf(results); problem != nil {
		return problem
	}
	return web.JSON(w, http.StatusOK, map[string]any{"records": encodeResults(results)})
}

// parsedMemory estimates what the records of a body and their results take beyond the body itself.
func parsedMemory(body []byte) int {
	const perRecord, perHeader = 512, 64
	objects := bytes.Count(body, []byte("{"))
	n := min(objects, maxProduceRecords)*perRecord + objects*perHeader
	if bytes.IndexByte(body, '\\') >= 0 || bytes.Contains(body, []byte(asBase64)) {
		n += len(body) // other text is not copied
	}
	return n
}

func parseRecords(body []byte, schemas schemaclient.Choice) (records []recordview.NewRecord, err error) {
	now := time.Now()
	limits := recordjson.Limits{
		Records: maxProduceRecords, Headers: maxProduceHeaders,
		Time: func(text string) (time.Time, error) { return web.ParseRecordTime(text, now) },
	}
	parser := recordjson.Parser{JSONKeys: schemas.Key != "", JSONValues: schemas.Value != ""}
	err = parser.Request(textfile.TrimMark(body), limits, func(in recordjson.Record) {
		r := recordview.NewRecord{Key: in.Key, Value: in.Value, Timestamp: in.Timestamp}
		if in.Partition >= 0 {
			r.Partition = new(in.Partition)
		}
		r.Headers = make([]batch.RecordHeader, len(in.Headers))
		for i, h := range in.Headers {
			r.Headers[i] = batch.RecordHeader(h)
		}
		records = append(records, r)
	})
	switch {
	case err != nil:
		return nil, web.BadRequest("%v; nothing was written", err)
	case len(records) == 0:
		return nil, web.BadRequest(`the body has no records; send {"records": [{"key": "a", "value": "b"}]}`)
	}
	return records, nil
}

func encodeResults(results []recordview.Result) []resultJSON {
	out := make([]resultJSON, len(results))
	for i, r := range results {
		out[i] = encodeResult(r)
	}
	return out
}

// problemOf returns nil if all records are written. Otherwise it has the status of the first error, so that a client
// which looks at nothing else takes no partial success for a whole one, and says what became of each record.
func problemOf(results []recordview.Result) *web.Problem {
	first := slices.IndexFunc(results, func(r recordview.Result) bool { return r.Err != nil })
	if first < 0 {
		return nil
	}
	count := make(map[recordview.Status]int)
	for _, r := range results {
		count[r.Status]++
	}
	p := web.ProblemOf(results[first].Err)
	switch {
	case len(results) > 1:
		p.Detail = fmt.Sprintf("of %d records, %d written, %d not written and %d unknown; records[%d]: %s",
			len(results), count[recordview.Written], count[recordview.NotWritten], count[recordview.Unknown], first, p.Detail)
	case count[recordview.Unknown] > 0:
		p.Detail = "the record may have been written, so sending it again may write it twice: " + p.Detail
	default:
		p.Detail = "the record was not written: " + p.Detail
	}
	return p.With("records", encodeResults(results))
}
