package recordweb

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/broker/internal/operate/inspect/schemaview"
	"gregor/internal/protocol"
	"gregor/internal/schema/headertext"
	"gregor/internal/schema/schemaclient"
)

// original is a stored record that is sent again. A form cannot carry all bytes, such as a CR or an empty key, so the
// record is read again when the form returns, and what the user has not edited is taken from it.
type original struct {
	protocol.Record
	form produceForm // as it was opened
}

// readOriginal reads the record of the page's topic at PARTITION-OFFSET.
func readOriginal(r *web.Request, position string) (*original, error) {
	q := recordview.Query{Limit: 1, Offset: new(int64)}
	q.Source = protocol.Source{Topic: r.Name("topic"), Partition: new(int32), Uncommitted: true, Cut: maxCut, Decode: true}
	if _, err := fmt.Sscanf(position, "%d-%d", q.Partition, q.Offset); err != nil {
		return nil, web.BadRequest("again=%.100q: must be a partition and an offset, such as 0-42", position)
	}
	page, err := recordview.Read(r.Context(), r.Caller, q)
	switch {
	case err != nil && !errors.Is(err, kerr.OffsetOutOfRange):
		return nil, err
	case len(page.Records) == 0 || page.Records[0].Offset != *q.Offset:
		return nil, web.Errorf(http.StatusNotFound,
			"partition %d has no record at offset %d any more; produce a new record instead", *q.Partition, *q.Offset)
	case isCut(&page.Records[0]):
		return nil, web.Errorf(http.StatusRequestEntityTooLarge,
			"the record is too large for the form; copy it with gregor consume and gregor produce, both with --format json")
	}
	o := &original{Record: page.Records[0]}
	o.form = produceForm{
		Open: true, Again: position, Topic: q.Topic,
		Key:   o.formField(r, schemaclient.Key, o.Key, o.DecodedKey),
		Value: o.formField(r, schemaclient.Value, o.Value, o.DecodedValue),
	}
	var lines []string
	for _, h := range o.Headers {
		lines = append(lines, headertext.Header{Name: string(h.Key.Data), Value: h.Value.Data}.String())
	}
	o.form.Headers = strings.Join(lines, "\n")
	return o, nil
}

func (o *original) formField(r *web.Request, part schemaclient.Part, stored protocol.Field, d *protocol.Decoded) formField {
	if d != nil && d.Schema != nil && d.Schema.Subject != "" && !d.JSON.Cut() {
		field := schemaclient.Field{Topic: r.Name("topic"), Part: part, Data: stored.Data}
		for _, h := range o.Headers {
			if string(h.Key.Data) == part.Header() {
				field.Header = h.Value.Data
			}
		}
		if message, err := schemaview.MessageOf(r.Context(), r.Caller, field); err == nil {
			subject := fmt.Sprintf("%s:%d", d.Schema.Subject, d.Schema.Version)
			return formField{Text: string(d.JSON.Data), Encoding: asText, Schema: subject, Message: message}
		}
	}
	switch text, isText := textOf(stored); {
	case stored.Null() && part == schemaclient.Value:
		return formField{Encoding: nullValue}
	case !isText, part == schemaclient.Key && strings.ContainsAny(text, "\r\n"): // the key's input has one line
		return formField{Text: base64.StdEncoding.EncodeToString(stored.Data), Encoding: asBase64}
	default:
		return formField{Text: strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), Encoding: asText}
	}
}

// keepUnedited gives a record the stored bytes of a key or a value that was not edited, which then needs no schema. Such a
// key also stays in its partition, however that was chosen.
func (o *original) keepUnedited(f produceForm, record *recordview.NewRecord, schemas *schemaclient.Choice) {
	// An edit keeps the record's own schema, which its readers can still get after a soft deletion.
	schemas.KeyMayBeDeleted, schemas.ValueMayBeDeleted = f.Key.Schema == o.form.Key.Schema, f.Value.Schema == o.form.Value.Schema
	isText := func(field formField) bool {
		return field.Encoding != asBase64 && field.Encoding != nullValue && field.Schema == ""
	}
	switch {
	case f.Value == o.form.Value:
		record.Value, schemas.Value, schemas.ValueMessage = o.Value.Data, "", ""
	case isText(f.Value) && isText(o.form.Value):
		record.Value = append([]byte{}, restoreLineEnds(f.Value.Text, string(o.Value.Data))...)
	}
	if f.Key != o.form.Key {
		return
	}
	record.Key, schemas.Key, schemas.KeyMessage = o.Key.Data, "", ""
	if f.Topic == o.form.Topic && record.Key != nil && record.Partition == nil && f.Partitioner == "" {
		record.Partition = &o.Partition
	}
}
