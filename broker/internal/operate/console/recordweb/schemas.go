package recordweb

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/broker/internal/operate/inspect/schemaview"
	"gregor/internal/files/textfile"
	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
	"gregor/log/batch"
)

const (
	// maxEncodedJSON limits a record that a schema encodes. Its parsed form is up to encodeExpansion times as large.
	maxEncodedJSON  = 1 << 20
	encodeExpansion = 32
)

// decodedJSON is a key or a value that names a schema. The JSON is in a string, because it may be cut.
type decodedJSON struct {
	JSON      string           `json:"json,omitempty"`
	Truncated bool             `json:"truncated,omitempty"`
	Schema    *protocol.Schema `json:"schema,omitempty"`
	Error     string           `json:"error,omitempty"`
}

func encodeDecoded(d *protocol.Decoded) *decodedJSON {
	if d == nil {
		return nil
	}
	text, _ := textOf(d.JSON)
	return &decodedJSON{JSON: text, Truncated: d.JSON.Cut(), Schema: d.Schema, Error: d.Problem}
}

// shownField returns the JSON of a key or a value, or else its bytes.
func shownField(stored protocol.Field, d *protocol.Decoded) protocol.Field {
	if d == nil || d.Schema == nil {
		return stored
	}
	return d.JSON
}

// withSchemaParams adds the parameters that schemasOf reads.
func withSchemaParams(names ...string) []string {
	return append(names, "schema", "message", "key_schema", "key_message")
}

func schemasOf(r *web.Request) schemaclient.Choice {
	param := func(name string) string { return strings.TrimSpace(r.Param(name)) }
	return schemaclient.Choice{
		Value: param("schema"), ValueMessage: param("message"), Key: param("key_schema"), KeyMessage: param("key_message"),
	}
}

// applySchemas encodes the records with the schemas that the user has chosen, if any.
func applySchemas(
	r *web.Request, target recordview.Target, choice schemaclient.Choice, records []recordview.NewRecord,
) error {
	if choice.Empty() {
		return nil
	}
	encoder, err := schemaview.NewEncoder(r.Context(), r.Caller, target.Topic(), choice)
	if err != nil {
		return err
	}
	largest, total := 0, 0
	for _, record := range records {
		largest = max(largest, len(record.Key)+len(record.Value))
	}
	if largest > maxEncodedJSON {
		return web.Errorf(http.StatusRequestEntityTooLarge,
			"a record has %d bytes, and the limit with a schema is %d; use gregor produce", largest, maxEncodedJSON)
	}
	// Defaults can make the encoded records larger than their JSON.
	limit := min(len(records)*target.MaxMessageBytes(), maxProduceBytes)
	if err := r.Reserve(encodeExpansion*largest + limit); err != nil {
		return err
	}
	for i := range records {
		if err := encodeNewRecord(encoder, choice, &records[i]); err != nil {
			if len(records) > 1 {
				err = fmt.Errorf("records[%d]: %w", i, err)
			}
			return web.BadRequest("%.1000v; nothing was written", err)
		}
		if total += len(records[i].Key) + len(records[i].Value); total > limit {
			return web.Errorf(http.StatusRequestEntityTooLarge, "the encoded records have over %d bytes; send less", limit)
		}
		if err := r.Context().Err(); err != nil {
			return err
		}
	}
	return nil
}

func encodeNewRecord(encoder schemaclient.Encoder, choice schemaclient.Choice, r *recordview.NewRecord) (err error) {
	if choice.Value != "" {
		r.Value = textfile.TrimMark(r.Value)
	}
	r.Headers = slices.DeleteFunc(r.Headers, func(h batch.RecordHeader) bool { return choice.Replaces(h.Key) })
	r.Key, r.Value, err = encoder.Encode(r.Key, r.Value)
	return err
}
