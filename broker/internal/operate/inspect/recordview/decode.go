package recordview

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/operate/inspect/schemaview"
	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
	"gregor/internal/schema/schemaid"
	"gregor/log/batch"
)

const (
	// lookupTime is how long a step waits for one schema. A registry without a leader must not make this broker look
	// silent, so with stepTime it stays below relay.GatherTimeout.
	lookupTime = 750 * time.Millisecond
	// subjectTime is how long a step waits to learn whether its topic has a schema.
	subjectTime = 250 * time.Millisecond
	// maxUnknownIDs limits the lookups that a step wastes on binary data that only happens to begin with a zero.
	maxUnknownIDs = 64
	// maxTimes is the number of dates and timestamps that are spelled out for a key or a value.
	maxTimes = 20
	// decodeTime ends the decoding within a batch, whose small records may each expand to megabytes.
	decodeTime = 5 * stepTime
)

var (
	errOutOfTime   = errors.New("decoding the records before it took too long; open this one by itself")
	errRegistryOff = errors.New("the schema registry is off on the leader of its partition")
)

func decodedSize(d *protocol.Decoded) int {
	switch {
	case d == nil:
		return 0
	case d.Schema == nil:
		return len(d.Problem)
	}
	return overhead + len(d.JSON.Data) + len(d.RecordName) + len(d.Schema.Subject) + len(d.Times)*4*overhead
}

// decoder decodes the records of one step with the rights of its user. The leader does this, because the other brokers
// get only the beginning of a long value. It is safe for concurrent use.
type decoder struct {
	ctx      context.Context
	topic    string
	resolver *schemaclient.Resolver
	deadline time.Time
	// namesKeys says that the copy of a key gets the name of its type.
	namesKeys bool
}

// newDecoder returns nil if the step needs none, or if the registry is off.
func (s *server) newDecoder(ctx context.Context, req api.Request, in stepRequest) *decoder {
	if !in.Decode && in.Filter.Empty() && in.ShownKey == nil {
		return nil
	}
	resolver := schemaview.NewResolver(ctx, s.registry.Caller(req))
	if resolver == nil {
		return nil
	}
	resolver.Timeout, resolver.MaxMisses = lookupTime, maxUnknownIDs
	return &decoder{
		ctx: ctx, topic: in.Topic, resolver: resolver, deadline: time.Now().Add(decodeTime), namesKeys: in.EveryEncoding,
	}
}

func (d *decoder) field(r *batch.Record, part schemaclient.Part) schemaclient.Field {
	field := schemaclient.Field{Topic: d.topic, Part: part, Data: r.Value}
	if part == schemaclient.Key {
		field.Data = r.Key
	}
	field.Header, _ = r.Headers.Lookup(part.Header())
	return field
}

func (d *decoder) decode(field schemaclient.Field) ([]byte, *schemaclient.Identity, error) {
	switch {
	case !field.NamesSchema():
		return nil, nil, nil
	case time.Now().After(d.deadline):
		return nil, nil, errOutOfTime
	}
	return d.resolver.Decode(d.ctx, field)
}

// valueAsJSON is for recordmatch.Matcher.Decode.
func (d *decoder) valueAsJSON(r *batch.Record) []byte {
	if _, _, hasID := schemaid.Cut(r.Value); !hasID && r.Headers.Len() == 0 {
		return nil // finding this out by way of a Field takes a tenth of a search
	}
	text, _, _ := d.decode(d.field(r, schemaclient.Value)) // the search reports values that are not JSON
	return text
}

// keyAsJSON is for recordmatch.Matcher.DecodeKey. The receiver may be nil.
func (d *decoder) keyAsJSON(r *batch.Record) ([]byte, error) {
	if d != nil {
		text, _, err := d.decode(d.field(r, schemaclient.Key))
		return text, err
	}
	header, _ := r.Headers.Lookup(schemaclient.Key.Header())
	if (schemaclient.Field{Data: r.Key, Header: header}).NamesSchema() {
		return nil, errRegistryOff
	}
	return nil, nil
}

// copyDecoded returns at most cut bytes of JSON, or nil for a key or a value that needs no schema.
func (d *decoder) copyDecoded(r *batch.Record, part schemaclient.Part, cut int) *protocol.Decoded {
	field := d.field(r, part)
	if err := d.resolver.MissingSchema(d.ctx, field, subjectTime); err != nil {
		return &protocol.Decoded{Problem: err.Error()}
	}
	text, schema, err := d.decode(field)
	switch {
	case err != nil:
		return &protocol.Decoded{Problem: fmt.Sprintf("%.500v", err)}
	case text == nil:
		return nil
	}
	var times []protocol.DecodedTime
	for _, t := range d.resolver.Times(d.ctx, field, maxTimes) {
		times = append(times, protocol.DecodedTime{Field: fmt.Sprintf("%.100s", t.Field), Number: t.Number, Text: t.Text})
	}
	var name string
	if d.namesKeys && part == schemaclient.Key {
		name = fmt.Sprintf("%.500s", d.resolver.RecordName(d.ctx, field))
	}
	return &protocol.Decoded{JSON: copyField(text, cut), RecordName: name, Times: times, Schema: &protocol.Schema{
		ID: schema.ID, GUID: schema.GUID, Type: string(schema.Type), Subject: schema.Subject, Version: schema.Version,
	}}
}
