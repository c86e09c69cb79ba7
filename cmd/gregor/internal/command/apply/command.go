package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/client/registry"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/declared"
	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
)

// ErrDiffers is the result of --check for a cluster that is not as the files say.
var ErrDiffers = errors.New("the cluster differs from the declared state")

// ExitDiffers is the exit code for ErrDiffers. A Go program that crashes exits with 2.
const ExitDiffers = 3

type session struct {
	*admin.Session
	registry   registry.Options
	connection *registry.Connection // nil until it is needed
	check      bool
	prune      bool
	force      *bool
}

// Command returns "gregor apply".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "apply",
		Short: "Create and change what a YAML file declares",
		Long: `Brings topics, queues, schemas, users, ACLs and quotas to the state in a file. It
deletes none of them by default, and is safe to run again. A change that deletes records,
such as a shorter retention, needs a confirmation or --yes. Any other dangerous
change asks on a terminal, and only warns without one.

A setting that the file lacks stays, with a warning. The value <default> resets
it. A right of a declared user that the file lacks stays too, unless you add
--prune. With --check, the exit code is 3 if anything differs, and 1 for an error.

The keys of an entry are the flags of the command for the same thing:

  topics:
    - {name: orders, partitions: 3, config: {retention.ms: 7d}}
  queues:
    - {name: mail, group: senders, deliveries: 8}
  schemas:
    - {subject: orders-value, file: order.avsc}
  users:
    - {name: alice, password-env: ALICE_PASSWORD}
  acls:
    - {user: alice, producer: true, topic: orders}
  quotas:
    - {user: alice, config: {producer_byte_rate: 10MiB}}`,
		Example: `  gregor apply -f state.yaml --dry-run
  gregor apply -f state.yaml
  gregor apply -f base.yaml -f teams/ --check
  gregor apply --export > state.yaml`,
		Args: usage.Args,
	}
	s := &session{Session: admin.NewSession(c, streams)}
	s.registry.AddFlag(c)
	files := c.Flags().StringArrayP("file", "f", nil, "a YAML `FILE`, a folder of them, or - for standard input (repeatable)")
	c.Flags().BoolVar(&s.check, "check", false, "like --dry-run, but exit with 3 if anything differs")
	c.Flags().BoolVar(&s.prune, "prune", false, "take from the declared users the rights that the files lack")
	s.force = question.AddForceFlag(c)
	export := c.Flags().Bool("export", false, "print the cluster's state as such a file")
	c.RunE = func(c *cobra.Command, args []string) error {
		defer s.closeRegistry()
		if *export && len(*files) == 0 && !s.check {
			return question.Run(s.Session, s.export)(c, args)
		}
		if *export || len(*files) == 0 {
			return errors.New("give either the files to apply or check with -f FILE, or --export")
		}
		if s.check {
			s.DryRun()
		}
		state, err := declared.ReadFiles(*files, s.In, s.Connection.Getenv)
		if err != nil {
			return err
		}
		yes, _ := c.Flags().GetBool("yes")
		return question.Run(s.Session, func(ctx context.Context, _ []string) error {
			return s.apply(context.WithoutCancel(ctx), state, yes || s.Previews()) // --timeout is for each request
		})(c, args)
	}
	return s.Destructive(c)
}

func (s *session) apply(ctx context.Context, state *declared.State, mayDelete bool) error {
	target := s.target()
	if s.prune {
		verdict, _ := question.JudgeAccess(ctx, s.Session, protocol.AccessChange{}, false) // no change is refused
		target.Prune, target.DeniesByDefault = true, verdict.DeniesByDefault
	}
	plan, err := declared.Prepare(ctx, target, state, func(declared.Change) bool { return mayDelete })
	if err != nil {
		return err
	}
	if len(plan.Withheld) > 0 {
		return fmt.Errorf("%v can delete records, so nothing was changed; see the plan with --dry-run, and add --yes",
			plan.Withheld[0])
	}
	for _, warning := range plan.Warnings {
		s.Warnf("%s", warning)
	}
	change := admin.NothingToChange()
	if len(plan.Changes) > 0 {
		change = s.changeOf(plan)
		change.Consequences = s.judgeRetention(ctx, plan.Changes)
	}
	if access := plan.Access(); len(access.AddACLs)+len(access.RemoveACLs)+len(access.SetPasswords) > 0 {
		verdict, err := question.JudgeAccess(ctx, s.Session, access, *s.force || s.check) // a check only compares
		if err != nil {
			return err
		}
		change.Warnings = verdict.Warnings
	}
	change.Drift = append([]declared.Drift{}, plan.Drift...)
	if err := s.Execute(ctx, change); err != nil {
		return err
	}
	if n := len(plan.Changes) + len(plan.Drift); s.check && n > 0 {
		return fmt.Errorf("%w in %s", ErrDiffers, terminal.Count(n, "place"))
	}
	return nil
}

func (s *session) changeOf(plan *declared.Plan) admin.Change {
	change := admin.Change{
		Plan:  plan.Changes,
		Show:  func(p *terminal.Page) { show(p, plan.Changes) },
		Apply: func(ctx context.Context) error { return s.carryOut(ctx, plan) },
		Long:  true,
		Done:  "Made " + terminal.Count(len(plan.Changes), "change") + ".",
	}
	if slices.ContainsFunc(plan.Changes, func(c declared.Change) bool { return c.DeletesRecords }) {
		change.Question = "This can delete records at once. Apply it?"
	} else if slices.ContainsFunc(plan.Changes, func(c declared.Change) bool { return c.Harm != 0 }) {
		change.Question = "The plan has dangerous changes. Apply it?"
	} else if len(plan.Pruned.Rules) > 0 {
		change.Question = "The plan takes rights away. Apply it?"
	}
	return change
}

func (s *session) carryOut(ctx context.Context, plan *declared.Plan) error {
	if err := plan.Apply(ctx); err != nil {
		return fmt.Errorf("%w\nsome changes may have been made; run the command again for the rest", s.Connection.Explain(err))
	}
	if len(plan.Withheld) > 0 {
		return fmt.Errorf("%v was not in the plan and can delete records; run the command again", plan.Withheld[0])
	}
	if len(plan.Topics) > 0 {
		s.AwaitTopics(ctx, 1, plan.Topics...)
	}
	return nil
}

func show(p *terminal.Page, changes []declared.Change) {
	p.Row("ACTION", "KIND", "NAME", "DETAILS")
	for _, c := range changes {
		action, details := "change", c.Details()
		if c.Removes {
			action = "remove"
		} else if c.Key == "" {
			action = "create"
		}
		if c.DeletesRecords {
			details += " (can delete records)"
		} else if c.Harm != 0 {
			details += " (" + c.Harm.String() + ")"
		}
		p.Row(action, c.Kind, c.Name, details)
	}
}

func (s *session) export(ctx context.Context, _ []string) error {
	file, warnings, err := declared.Export(context.WithoutCancel(ctx), s.target())
	if err != nil {
		return err
	}
	for _, warning := range warnings {
		s.Warnf("%s", warning)
	}
	if s.Format != terminal.JSON {
		_, err = s.Out.Write(file)
		return err
	}
	var state any
	if err := yaml.Unmarshal(file, &state); err != nil {
		return err
	}
	return s.Print(state, nil)
}

func (s *session) target() declared.Target {
	return declared.Target{Cluster: s.Transport(), Registry: s.openRegistry, Compare: question.CompareWithin(s.Session)}
}

func (s *session) openRegistry(ctx context.Context) (client schemaclient.Client, err error) {
	if s.connection == nil {
		if s.connection, err = s.registry.Connect(ctx, &s.Connection); err != nil {
			return client, err
		}
	}
	return s.connection.Client, nil
}

func (s *session) closeRegistry() {
	if s.connection != nil {
		s.connection.Close()
	}
}
