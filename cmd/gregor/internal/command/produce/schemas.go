package produce

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/registry"
	"gregor/internal/schemaclient"
)

// schemas encodes keys and values as the flags say. Without them it changes nothing.
type schemas struct {
	schemaclient.Choice
	registry registry.Options
	encoder  schemaclient.Encoder

	// unchecked has the parts that no record has had without a schema so far. check is called for the first that does.
	unchecked []schemaclient.Part
	check     func(schemaclient.Field)
}

func (s *schemas) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&s.Value, "schema", "", "encode values, given as JSON, with the schema `SUBJECT[:VERSION]`")
	f.StringVar(&s.Key, "key-schema", "", "encode keys, given as JSON, with the schema `SUBJECT[:VERSION]`")
	f.StringVar(&s.ValueMessage, "message", "", "the `NAME` of the Protobuf message of --schema (default the first)")
	f.StringVar(&s.KeyMessage, "key-message", "", "the `NAME` of the Protobuf message of --key-schema")
	s.registry.AddFlag(c)
}

func (s *schemas) checkFlags(c *cobra.Command) error {
	switch f := c.Flags(); {
	case f.Changed("schema") && s.Value == "", f.Changed("key-schema") && s.Key == "":
		return errors.New("--schema or --key-schema is empty; name a subject, such as orders-value")
	case s.ValueMessage != "" && s.Value == "":
		return errors.New("--message needs --schema")
	case s.KeyMessage != "" && s.Key == "":
		return errors.New("--key-message needs --key-schema")
	case s.registry.Given() && s.Empty():
		return errors.New("--registry needs --schema or --key-schema")
	}
	return nil
}

// load fetches the schemas. The registry is not needed afterwards.
func (s *schemas) load(ctx context.Context, cluster *connect.Options, topic string) error {
	if s.Empty() {
		return nil
	}
	connection, err := s.registry.Connect(ctx, cluster)
	if err != nil {
		return err
	}
	defer connection.Close()
	s.encoder, err = schemaclient.NewResolver(connection.Client, schemaclient.NewCache()).Encoder(ctx, topic, s.Choice)
	if schemaclient.Code(err) == sr.ErrSubjectNotFound.Code {
		return fmt.Errorf("%w; a schema must be registered first, with gregor schema register", err)
	}
	return err
}

// warnOfMissing makes watch warn of the first key and the first value that lack the schema of their topic.
func (s *schemas) warnOfMissing(ctx context.Context, cluster *connect.Options, topic string, warnings io.Writer) {
	flags := map[schemaclient.Part]string{schemaclient.Key: "--key-schema", schemaclient.Value: "--schema"}
	s.unchecked = []schemaclient.Part{schemaclient.Key, schemaclient.Value}
	s.check = func(f schemaclient.Field) {
		ctx, cancel := context.WithTimeout(ctx, registry.WarningTime)
		defer cancel()
		connection, err := s.registry.Connect(ctx, cluster)
		if err != nil {
			return // plain records need no registry
		}
		defer connection.Close()
		f.Topic = topic
		resolver := schemaclient.NewResolver(connection.Client, schemaclient.NewCache())
		if err := resolver.MissingSchema(ctx, f, registry.WarningTime); err != nil {
			fmt.Fprintf(warnings, "gregor: warning: a %s is sent as it is: %v; to encode it, add %s %s\n",
				f.Part, err, flags[f.Part], f.Part.Subject(topic))
		}
	}
}

func (s *schemas) watch(r *kgo.Record) {
	for i, part := range slices.Backward(s.unchecked) {
		if f := registry.FieldOf(r, part); f.LacksSchema() {
			s.unchecked = slices.Delete(s.unchecked, i, i+1)
			s.check(f)
		}
	}
}

func (s *schemas) encode(r *kgo.Record) (err error) {
	if s.Empty() {
		return nil
	}
	if stale := func(h kgo.RecordHeader) bool { return s.Replaces(h.Key) }; slices.ContainsFunc(r.Headers, stale) {
		r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), stale)
	}
	r.Key, r.Value, err = s.encoder.Encode(r.Key, r.Value)
	return err
}
