package schemas

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/schema/schemaclient"
)

func registerCommand(s *session) *cobra.Command {
	return s.withSchema(&cobra.Command{
		Use:        "create SUBJECT FILE",
		Aliases:    []string{"register"},
		SuggestFor: []string{"add"},
		Short:      "Add a schema to a subject",
		Long: `Adds the schema in FILE, or in standard input for -, as the next version.
The registry refuses it if it is incompatible. A known schema keeps its version.`,
		Example: `  gregor schema create orders-value order.avsc
  gregor schema create orders-value order.proto --reference money.proto=money:1`,
	}, s.register)
}

func checkCommand(s *session) *cobra.Command {
	return s.withSchema(&cobra.Command{
		Use:        "check SUBJECT[:VERSION] FILE",
		SuggestFor: []string{"test", "validate"},
		Short:      "Check that a schema is compatible, without registering it",
		Long: `Checks the schema in FILE as register would, or against one version.
The exit code is 0 only if it is compatible.`,
		Example: "  gregor schema check orders-value order.avsc",
	}, s.check)
}

// withSchema completes a command whose arguments are a subject and a file.
func (s *session) withSchema(c *cobra.Command, run func(context.Context, string, schemaclient.Schema) error) *cobra.Command {
	f := c.Flags()
	kind := f.String("type", "", "the `TYPE` of the schema, if the file does not show it: avro, protobuf or json")
	references := f.StringArray("reference", nil,
		"find a type or an import in the registry: `NAME=SUBJECT[:VERSION]` (can be repeated)")
	normalize := f.Bool("normalize", false, "ignore differences in order when looking for an equal schema")
	c.Args, c.ValidArgsFunction = usage.Args, connect.FirstArg(s.completeSubjects, cobra.ShellCompDirectiveDefault)
	c.RunE = s.connected(func(ctx context.Context, args []string) error {
		schema, err := schemaclient.ReadFile(args[1], *kind, s.In)
		if err != nil {
			return err
		}
		for _, text := range *references {
			added, err := s.reference(ctx, args[0], text)
			if err != nil {
				return fmt.Errorf("--reference %q: %w", text, schemaclient.Plain(err))
			}
			replaced := func(r sr.SchemaReference) bool { return r.Name == added.Name }
			schema.References = append(slices.DeleteFunc(schema.References, replaced), added)
		}
		if *normalize {
			ctx = sr.WithParams(ctx, sr.Normalize)
		}
		return run(ctx, args[0], schema)
	})
	return c
}

// reference reads NAME=SUBJECT[:VERSION], and replaces the latest version with its number.
func (s *session) reference(ctx context.Context, from, text string) (r sr.SchemaReference, err error) {
	r, err = schemaclient.ParseReference(text)
	if err != nil || r.Version > 0 {
		return r, err
	}
	latest, err := s.registry.SchemaByVersion(ctx, schemaclient.ReferencedSubject(from, r), schemaclient.Latest)
	r.Version = latest.Version
	return r, err
}

func (s *session) register(ctx context.Context, target string, schema schemaclient.Schema) error {
	v, err := schemaclient.ParseVersion(target)
	if err != nil {
		return err
	}
	if v.Version > 0 {
		return fmt.Errorf("the registry chooses the version; write %q, or add :latest if %q is the subject's name",
			v.Subject, target)
	}
	id, version, err := s.registry.Register(ctx, v.Subject, schema)
	if err != nil {
		return err
	}
	return s.Print(row{Subject: v.Subject, Version: version, ID: id, Type: schema.Type}, func(p *terminal.Page) {
		p.Linef("The schema is version %d of %s, with id %d.", version, v.Subject, id)
	})
}

func (s *session) check(ctx context.Context, target string, schema schemaclient.Schema) error {
	v, err := schemaclient.ParseVersion(target)
	if err != nil {
		return err
	}
	if _, err := s.registry.SubjectVersions(ctx, v.Subject); schemaclient.Code(err) == sr.ErrSubjectNotFound.Code {
		s.Warnf("the subject %q has no versions to compare with", v.Subject)
	}
	result, err := s.registry.Check(ctx, v, schema)
	if err != nil {
		return err
	}
	for _, warning := range s.registry.Warnings(ctx, v, schema) {
		s.Warnf("%s", warning)
	}
	result.Messages = append([]string{}, result.Messages...) // never null
	err = s.Print(result, func(p *terminal.Page) {
		for _, message := range result.Messages {
			p.Linef("%s", message)
		}
		if result.Is {
			p.Linef("The schema is compatible with %s.", target)
		}
	})
	if err == nil && !result.Is {
		return fmt.Errorf("the schema is not compatible with %s", target)
	}
	return err
}
