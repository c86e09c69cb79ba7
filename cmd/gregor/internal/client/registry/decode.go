package registry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/schema/schemaclient"
)

// maxWarnings is the number of records that a command names because it cannot decode them.
const maxWarnings = 10

// WarningTime is how long a command waits for the registry only to warn of a record without a schema.
const WarningTime = 2 * time.Second

// DecodeOptions are the flags --decode and --registry.
type DecodeOptions struct {
	registry Options
	decode   bool
}

// AddFlags adds the flags to c.
func (o *DecodeOptions) AddFlags(c *cobra.Command) {
	c.Flags().BoolVar(&o.decode, "decode", false, "print keys and values that have a schema as JSON")
	o.registry.AddFlag(c)
}

// Apply makes w decode records if the flags ask for that. The caller calls disconnect after the last write.
//
// A record that cannot be decoded is printed as it is, with a warning. A registry that cannot be reached fails the
// write, so that a group does not move past records that a second attempt could decode.
func (o *DecodeOptions) Apply(
	ctx context.Context, cluster *connect.Options, w *recordio.Writer, warnings io.Writer,
) (disconnect func(), err error) {
	if !o.decode {
		if o.registry.Given() {
			return nil, errors.New("--registry needs --decode")
		}
		return func() {}, nil
	}
	connection, err := o.registry.Connect(ctx, cluster)
	if err != nil {
		return nil, err
	}
	// Without this, a wrong URL would go unnoticed until the first record with a schema.
	if _, err := connection.SupportedTypes(ctx); err != nil && !schemaclient.Missing(err) {
		connection.Close()
		return nil, schemaclient.Plain(err)
	}
	d := decoder{resolver: schemaclient.NewResolver(connection.Client, schemaclient.NewCache()), warnings: warnings}
	// A write goes on for a moment after an interrupt, and so do its lookups.
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w.SetDecoder(func(r *kgo.Record, part schemaclient.Part) (recordio.Decoded, error) { return d.decode(ctx, r, part) })
	return func() { cancel(); connection.Close() }, nil
}

type decoder struct {
	resolver *schemaclient.Resolver
	warnings io.Writer
	failures int
	missing  int // the fields that should name a schema
}

// FieldOf returns the key or the value of a record.
func FieldOf(r *kgo.Record, part schemaclient.Part) schemaclient.Field {
	field := schemaclient.Field{Topic: r.Topic, Part: part, Data: r.Value}
	if part == schemaclient.Key {
		field.Data = r.Key
	}
	for _, h := range r.Headers {
		if h.Key == part.Header() {
			field.Header = h.Value
		}
	}
	return field
}

func (d *decoder) decode(ctx context.Context, r *kgo.Record, part schemaclient.Part) (recordio.Decoded, error) {
	field := FieldOf(r, part)
	if d.missing <= maxWarnings {
		if err := d.resolver.MissingSchema(ctx, field, WarningTime); err != nil {
			d.missing++
			d.warn(d.missing, r, part, err, "more records name no schema")
		}
	}
	text, schema, err := d.resolver.Decode(ctx, field)
	if err == nil || errors.Is(err, schemaclient.ErrUnavailable) {
		return recordio.Decoded{JSON: text, Schema: schema}, err
	}
	d.failures++
	d.warn(d.failures, r, part, err, "more records are not decoded; --format json has the reason for each")
	return recordio.Decoded{Problem: err.Error()}, nil
}

func (d *decoder) warn(count int, r *kgo.Record, part schemaclient.Part, err error, summary string) {
	switch {
	case count <= maxWarnings:
		fmt.Fprintln(d.warnings, terminal.Escape(fmt.Sprintf(
			"gregor: warning: the %s at offset %d of %s-%d is not decoded: %v", part, r.Offset, r.Topic, r.Partition, err)))
	case count == maxWarnings+1:
		fmt.Fprintln(d.warnings, "gregor: warning:", summary)
	}
}
