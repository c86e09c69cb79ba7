package recordweb

import (
	"fmt"
	"net/http"
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/internal/schema/schemaclient"
	"gregor/log/batch"
)

// maxFormBytes limits the produce form. URL encoding takes up to three bytes for one.
const maxFormBytes = 4 << 20

// produceForm is what was entered, so that a form that is refused loses nothing. The names of its fields differ from
// the parameters of the page.
type produceForm struct {
	Submitted                                bool
	Key, Value, Headers, Partition, Encoding string
	Schemas                                  schemaclient.Choice
}

// nullValue is the Encoding of a tombstone.
const nullValue = "null"

func (p pages) produce(w http.ResponseWriter, r *web.Request) error {
	if err := r.ReadForm(maxFormBytes); err != nil {
		return err
	}
	// Browsers send every line break of a text area as CR LF.
	lines := func(name string) string { return strings.ReplaceAll(r.Param(name), "\r\n", "\n") }
	form := produceForm{
		Submitted: true, Key: r.Param("record_key"), Value: lines("record_value"), Headers: lines("record_headers"),
		Partition: r.Param("record_partition"), Encoding: r.Param("record_encoding"), Schemas: schemasOf(r),
	}
	result, err := form.submit(r)
	if err != nil {
		return p.render(w, r, form, err)
	}
	return web.Redirect(w, r, ui.TopicURL(r.Name("topic")),
		fmt.Sprintf("The record was written to partition %d at offset %d.", result.Partition, result.Offset))
}

func (f produceForm) submit(r *web.Request) (recordview.Result, error) {
	record, err := f.record(r)
	if err != nil {
		return recordview.Result{}, err
	}
	records := []recordview.NewRecord{record}
	target, timeout, err := beginProduce(r)
	if err == nil {
		err = applySchemas(r, target, records)
	}
	if err != nil {
		return recordview.Result{}, err
	}
	results := target.Produce(r.Context(), records, timeout)
	if problem := problemOf(results); problem != nil {
		return recordview.Result{}, problem
	}
	return results[0], nil
}

func (f produceForm) record(r *web.Request) (record recordview.NewRecord, err error) {
	if f.Key != "" {
		record.Key = []byte(f.Key)
	}
	if record.Partition, err = partitionParam(r, "record_partition"); err != nil {
		return record, err
	}
	for line := range strings.Lines(f.Headers) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		name, value, ok := strings.Cut(line, ":")
		if !ok {
			return record, web.BadRequest("the header %.100q has no colon; write it as name: value", line)
		}
		record.Headers = append(record.Headers,
			batch.RecordHeader{Key: strings.TrimSpace(name), Value: append([]byte{}, strings.TrimSpace(value)...)})
	}
	encoding, err := choice(r, "record_encoding", asText, asBase64, nullValue)
	switch {
	case err != nil:
	case encoding != nullValue:
		record.Value, err = decodeText("the value", f.Value, encoding)
	case f.Value != "":
		err = web.BadRequest("a tombstone has no value; clear the value, or choose Text")
	}
	return record, err
}
