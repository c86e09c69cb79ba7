package produce

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/registry"
	"gregor/internal/schema/schemaclient"
)

// warningWait is how long a record waits for the warning about it, which otherwise comes when the command ends.
const warningWait = 200 * time.Millisecond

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
		return fmt.Errorf("%w; a schema must be registered first, with gregor schema create", err)
	}
	return err
}

// warnOfMissing makes watch warn of the first key and the first value that lack the schema of their topic. finish prints
// the warnings that a slow registry has delayed.
func (s *schemas) warnOfMissing(ctx context.Context, cluster *connect.Options, topic string, w io.Writer) (finish func()) {
	var late []chan string
	s.unchecked = []schemaclient.Part{schemaclient.Key, schemaclient.Value}
	s.check = func(f schemaclient.Field) {
		plain := schemaclient.Field{Topic: topic, Part: f.Part, Data: []byte{}} // the record's memory is used again
		answer := make(chan string, 1)
		go func() { answer <- s.warningFor(ctx, cluster, plain) }()
		select {
		case warning := <-answer:
			fmt.Fprint(w, warning)
		case <-time.After(warningWait):
			late = append(late, answer)
		}
	}
	return func() {
		for _, answer := range late {
			fmt.Fprint(w, <-answer)
		}
	}
}

// warningFor returns "" if the topic has no schema for a field, or if the registry does not answer.
func (s *schemas) warningFor(ctx context.Context, cluster *connect.Options, f schemaclient.Field) string {
	ctx, cancel := context.WithTimeout(ctx, registry.WarningTime)
	defer cancel()
	connection, err := s.registry.Connect(ctx, cluster)
	if err != nil {
		return ""
	}
	defer connection.Close()
	err = schemaclient.NewResolver(connection.Client, schemaclient.NewCache()).MissingSchema(ctx, f, registry.WarningTime)
	if err == nil {
		return ""
	}
	flags := map[schemaclient.Part]string{schemaclient.Key: "--key-schema", schemaclient.Value: "--schema"}
	return fmt.Sprintf("gregor: warning: a %s is sent as it is: %v; to encode it, add %s %s\n",
		f.Part, err, flags[f.Part], f.Part.Subject(f.Topic))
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
