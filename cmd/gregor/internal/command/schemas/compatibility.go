package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/schema/schemaclient"
)

func levelNames() []string {
	return []string{"BACKWARD", "FORWARD", "FULL", "BACKWARD_TRANSITIVE", "FORWARD_TRANSITIVE", "FULL_TRANSITIVE", "NONE"}
}

// level is the compatibility level of a subject, or the default if that is empty.
type level struct {
	Subject   string `json:"subject,omitempty"`
	Level     string `json:"level"`
	Inherited bool   `json:"inherited"`

	hasOtherSettings bool
}

func (l level) String() string {
	if l.Inherited {
		return l.Level + " (the default)"
	}
	return l.Level
}

func (l level) meaning() string {
	kind, isTransitive := strings.CutSuffix(l.Level, "_TRANSITIVE")
	earlier := "the latest version"
	if isTransitive {
		earlier = "every earlier version"
	}
	switch kind {
	case "BACKWARD":
		return "A new schema must be able to read the records of " + earlier + "."
	case "FORWARD":
		return "The records of a new schema must be readable with " + earlier + "."
	case "FULL":
		return "A new schema and " + earlier + " must be able to read each other's records."
	}
	return "A new schema is not checked, so consumers may be unable to read old or new records."
}

func compatibilityCommand(s *session) *cobra.Command {
	c := &cobra.Command{
		Use:        "compatibility [SUBJECT]",
		SuggestFor: []string{"config", "level", "alter", "set"},
		Short:      "Show or change the compatibility level of a subject, or the default",
		Long: `The level decides which new versions the registry accepts. Without a subject,
this is about the default, which applies to each subject without its own level.

LEVEL is BACKWARD, FORWARD or FULL, which compare with the latest version, one
of those with _TRANSITIVE, which compares with all versions, or NONE.`,
		Example: `  gregor schema compatibility orders-value
  gregor schema compatibility orders-value --set FORWARD
  gregor schema compatibility --set FULL --dry-run`,
		Args:              usage.Args,
		ValidArgsFunction: s.completeSubjects,
	}
	var wanted string
	c.Flags().Func("set", "change it to this `LEVEL`", func(text string) error {
		if wanted = strings.ToUpper(text); !slices.Contains(levelNames(), wanted) {
			return errors.New("must be one of " + strings.Join(levelNames(), ", "))
		}
		return nil
	})
	_ = c.RegisterFlagCompletionFunc("set", cobra.FixedCompletions(levelNames(), cobra.ShellCompDirectiveNoFileComp))
	unset := c.Flags().Bool("unset", false, "make the subject follow the default again")
	c.MarkFlagsMutuallyExclusive("set", "unset")
	s.AddDryRunFlag(c)
	c.RunE = s.connected(func(ctx context.Context, args []string) error {
		subject := cmp.Or(args...)
		now, err := s.readLevel(ctx, subject)
		switch {
		case err != nil:
			return err
		case *unset:
			return s.unsetLevel(ctx, now)
		case wanted != "":
			return s.changeLevel(ctx, now, level{Subject: subject, Level: wanted})
		}
		return s.Print(now, func(p *terminal.Page) {
			p.Linef("%s: %v", cmp.Or(subject, "Default"), now)
			p.Linef("%s", now.meaning())
		})
	})
	return c
}

func (s *session) readLevel(ctx context.Context, subject string) (l level, err error) {
	if subject != "" {
		l.Subject = subject
		if l.Level, l.hasOtherSettings, err = s.registry.OwnLevel(ctx, subject); err != nil {
			return l, err
		}
		// A level may come before the first schema, but the name may also be mistyped.
		switch _, err := s.registry.SubjectVersions(ctx, subject); {
		case schemaclient.Forbidden(err): // OwnLevel has taken that for a subject without a level
			return l, err
		case schemaclient.Missing(err):
			s.Warnf("the subject %q has no schemas", subject)
		}
	}
	if l.Level == "" {
		l.Inherited = subject != ""
		l.Level, err = s.registry.InheritedLevel(ctx, subject)
	}
	return l, err
}

func (s *session) unsetLevel(ctx context.Context, now level) (err error) {
	switch {
	case now.Subject == "":
		return errors.New("--unset needs a subject; change the default with --set")
	case now.hasOtherSettings:
		return fmt.Errorf("the subject %q has other settings, which the registry would remove too; use --set", now.Subject)
	}
	next := level{Subject: now.Subject, Inherited: true}
	if next.Level, err = s.registry.InheritedLevel(ctx, now.Subject); err != nil {
		return err
	}
	return s.changeLevel(ctx, now, next)
}

func (s *session) changeLevel(ctx context.Context, now, next level) error {
	done := "Changed the level. "
	if now.Level == next.Level && now.Inherited == next.Inherited {
		done = "The level is unchanged. "
	}
	return s.Execute(ctx, admin.Change{
		Plan: map[string]level{"old": now, "new": next},
		Show: func(p *terminal.Page) {
			p.Row("SUBJECT", "OLD", "NEW")
			p.Row(cmp.Or(now.Subject, "(default)"), now.String(), next.String())
		},
		Apply: func(ctx context.Context) error {
			if next.Inherited {
				return schemaclient.Plain(s.registry.ResetSettings(ctx, next.Subject))
			}
			return schemaclient.Plain(s.registry.SetLevel(ctx, next.Subject, next.Level))
		},
		Done: done + next.meaning(),
	})
}
