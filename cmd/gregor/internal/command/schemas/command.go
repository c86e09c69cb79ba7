package schemas

import (
	"context"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/registry"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
	"gregor/internal/schema/schemaclient"
)

// session has a connection to the registry in place of the Kafka client, since --registry needs no broker.
type session struct {
	*admin.Session
	options  registry.Options
	registry *registry.Connection
}

// Command returns `gregor schema`.
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:        "schema",
		SuggestFor: []string{"registry", "subject"},
		Short:      "Manage the schemas of a schema registry",
		Long: `Works with gregor's registry over the Kafka connection, or with any registry
that has Confluent's API if you give --registry.

A subject holds the versions of one schema. The values of the topic orders
usually have the subject orders-value, and its keys orders-key.`,
	}
	s := &session{Session: admin.NewSession(c, streams)}
	s.options.AddFlag(c)
	return usage.Parent(c, listCommand(s), getCommand(s), registerCommand(s), checkCommand(s),
		compatibilityCommand(s), deleteCommand(s))
}

// connected returns a RunE function that connects and calls run.
func (s *session) connected(run func(ctx context.Context, args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) (err error) {
		s.ConnectionFlags = connect.GivenFlags(c)
		if s.registry, err = s.options.Connect(c.Context(), &s.Connection); err != nil {
			return err
		}
		defer s.registry.Close()
		return schemaclient.Plain(run(c.Context(), args))
	}
}

// completeSubjects is a cobra.CompletionFunc.
func (s *session) completeSubjects(c *cobra.Command, _ []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	_ = s.connected(func(ctx context.Context, _ []string) error { // a shell has no place for the error
		subjects, err := s.registry.Subjects(ctx)
		for _, subject := range subjects {
			if advice.Word(subject) == subject {
				names = append(names, subject)
			}
		}
		return err
	})(c, nil)
	return names, cobra.ShellCompDirectiveNoFileComp
}
