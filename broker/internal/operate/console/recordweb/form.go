package recordweb

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/broker/internal/operate/inspect/schemaview"
	"gregor/internal/schema/headertext"
	"gregor/log/batch"
)

// maxFormBytes limits the produce form. URL encoding takes up to three bytes for one.
const maxFormBytes = 4 << 20

// produceForm is what was entered, so that a form that is refused loses nothing. The names of its fields differ from
// the parameters of the page.
type produceForm struct {
	Open                                   bool
	Again                                  string // the position of the record that is sent again, if any
	Key, Value                             formField
	Topic, Headers, Partition, Partitioner string
}

// formField is the key or the value in the form.
type formField struct{ Text, Encoding, Schema, Message string }

// nullValue is the Encoding of a tombstone.
const nullValue = "null"

// prepareForm opens the form if the URL asks for it: with a stored record, or empty and with the topic's usual subjects.
func (s *screen) prepareForm(r *web.Request) error {
	s.HasRegistry = schemaview.Enabled(r.Context(), r.Caller)
	switch {
	case s.Form.Open:
	case r.Param("again") != "":
		stored, err := readOriginal(r, r.Param("again"))
		if err != nil {
			return err
		}
		s.Form = stored.form
	case r.Param("produce") != "":
		s.Form.Open = true
		if s.HasRegistry {
			usual := schemaview.UsualSchemas(r.Context(), r.Caller, s.Topic)
			s.Form.Key.Schema, s.Form.Value.Schema = usual.Key, usual.Value
		}
	}
	return nil
}

func (p pages) produce(w http.ResponseWriter, r *web.Request) error {
	// Browsers send every line break of a text area as CR LF.
	lines := func(name string) string { return strings.ReplaceAll(r.Param(name), "\r\n", "\n") }
	schemas := schemasOf(r)
	form := produceForm{
		Open: true, Again: r.Param("again"), Topic: cmp.Or(strings.TrimSpace(r.Param("record_topic")), r.Name("topic")),
		Headers: lines("record_headers"), Partition: r.Param("record_partition"), Partitioner: r.Param("partitioner"),
		Key:   formField{r.Param("record_key"), r.Param("record_key_encoding"), schemas.Key, schemas.KeyMessage},
		Value: formField{lines("record_value"), r.Param("record_encoding"), schemas.Value, schemas.ValueMessage},
	}
	result, err := form.submit(r)
	if err != nil {
		return p.render(w, r, form, err)
	}
	message := fmt.Sprintf("The record was written to partition %d at offset %d.", result.Partition, result.Offset)
	if warning := warningOf(result, "the partitioner "); warning != "" {
		message += " Warning: " + warning + "."
	}
	return web.Redirect(w, r, ui.TopicURL(form.Topic), message)
}

func (f produceForm) submit(r *web.Request) (_ recordview.Result, err error) {
	var stored *original
	if f.Again != "" {
		if err := r.Reserve(readMemory); err != nil {
			return recordview.Result{}, err
		}
		if stored, err = readOriginal(r, f.Again); err != nil {
			return recordview.Result{}, err
		}
	}
	record, err := f.record(r)
	if err != nil {
		return recordview.Result{}, err
	}
	schemas := schemasOf(r)
	if stored != nil {
		stored.keepUnedited(f, &record, &schemas)
	}
	records := []recordview.NewRecord{record}
	target, timeout, err := beginProduce(r, f.Topic)
	if err == nil {
		err = applySchemas(r, target, schemas, records)
	}
	if err != nil {
		return recordview.Result{}, err
	}
	if err := target.CheckRoute(r.Context(), records[0], timeout); err != nil {
		return recordview.Result{}, web.Errorf(http.StatusConflict, "the record was not written: %v; choose a partition "+
			"or a partitioner, or delete a key with gregor topic erase", err)
	}
	results := target.Produce(r.Context(), records, timeout)
	if problem := problemOf(results); problem != nil {
		return recordview.Result{}, problem
	}
	return results[0], nil
}

func (f produceForm) record(r *web.Request) (record recordview.NewRecord, err error) {
	keyEncoding, err := choice(r, "record_key_encoding", asText, asBase64)
	if err == nil && f.Key.Text != "" {
		record.Key, err = decodeText("the key", f.Key.Text, keyEncoding)
	}
	if err != nil {
		return record, err
	}
	if record.Partition, err = partitionParam(r, "record_partition"); err != nil {
		return record, err
	}
	for line := range strings.Lines(f.Headers) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		h, err := headertext.Parse(line)
		if err == nil {
			err = headertext.CheckSeparator(line)
		}
		if err != nil {
			return record, web.BadRequest("the header %.100q %v", line, err)
		}
		record.Headers = append(record.Headers, batch.RecordHeader{Key: h.Name, Value: h.Value})
	}
	encoding, err := choice(r, "record_encoding", asText, asBase64, nullValue)
	switch {
	case err != nil:
	case encoding != nullValue:
		record.Value, err = decodeText("the value", f.Value.Text, encoding)
	case f.Value.Text != "":
		err = web.BadRequest("a tombstone has no value; clear the value, or choose Text")
	}
	return record, err
}
