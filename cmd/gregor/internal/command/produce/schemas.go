package produce

import (
	"context"
	"errors"
	"fmt"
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
