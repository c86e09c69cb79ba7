package user

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/acls"
	"gregor/internal/admin/consequence"
	"gregor/internal/admin/holdings"
	"gregor/internal/protocol"
)

func deleteCommand(s session) *cobra.Command {
	c := s.Destructive(&cobra.Command{
		Use:     "delete NAME...",
		Aliases: []string{"rm"},
		Short:   "Delete users",
		Long: `Deletes the passwords and the delegation tokens of users, and closes their
connections. It lists their ACLs and quotas, which stay without --with-rights.`,
		Example: "  gregor security user delete alice --with-rights -F admin.properties",
		Args:    usage.Args,
	})
	ifExists := c.Flags().Bool("if-exists", false, "succeed if a user does not exist")
	rights := c.Flags().Bool("with-rights", false, "delete the users' ACLs and quotas too, except denials")
	force := question.AddForceFlag(c)
	c.RunE = s.run(func(ctx context.Context, users store, args []string) error {
		names := admin.Unique(args)
		existing, err := users.list(ctx, names...)
		if err != nil {
			return err
		}
		missing := func(name string) bool { return len(existing[name]) == 0 }
		if i := slices.IndexFunc(names, missing); i >= 0 && !*ifExists {
			return unknownUser(names[i], existing)
		}
		d := deletion{session: s, users: users, rights: *rights}
		if s.Client != nil { // also for a user who is gone, so that the command can be repeated with --with-rights
			d.held, err = s.holdingsOf(ctx, names...)
		} else if d.rights {
			err = errors.New("--with-rights needs a running broker; name it with -b or -F")
		}
		if err != nil {
			return err
		}
		d.accounts = accounts(existing, slices.DeleteFunc(slices.Clone(names), missing))
		return d.execute(ctx, *force)
	})
	return c
}

func (s session) holdingsOf(ctx context.Context, names ...string) (holdings.Holdings, error) {
	verdict, _ := question.JudgeAccess(ctx, s.Session, protocol.AccessChange{}, false) // no change is refused
	return holdings.Of(ctx, s.Client, verdict, names...)
}

type deletion struct {
	session
	users    store
	accounts []account
	held     holdings.Holdings
	rights   bool // held goes too
}

func (d deletion) execute(ctx context.Context, force bool) error {
	var in protocol.AccessChange
	for _, a := range d.accounts {
		in.RemoveUsers = append(in.RemoveUsers, a.Name)
	}
	what := terminal.Count(len(d.accounts), "user")
	if d.rights && d.held.Any() {
		in.AddACLs, in.RemoveACLs = acls.Named(d.held.ACLs.Placeholders), acls.Named(d.held.ACLs.Rules)
		what += ", " + terminal.Count(len(d.held.ACLs.Rules), "ACL") + " and " + terminal.Count(len(d.held.Quotas), "quota")
	} else if len(d.accounts) == 0 {
		return d.Execute(ctx, admin.NothingToChange())
	}
	verdict, err := question.JudgeAccess(ctx, d.Session, in, force)
	if err != nil {
		return err
	}
	if d.held.Any() && !d.rights {
		verdict.Warnings = append(verdict.Warnings,
			"A new user with the same name gets the ACLs and quotas that are kept; to delete them, add --if-exists --with-rights.")
	}
	return d.Execute(ctx, admin.Change{
		Plan: d.accounts, Show: d.show, Question: "Delete " + what + "?", Done: "Deleted " + what + ".",
		Consequences: admin.Consequences(consequence.DeleteUser), Warnings: verdict.Warnings, Apply: d.apply,
	})
}

func (d deletion) show(p *terminal.Page) {
	table(d.accounts)(p)
	for _, sentence := range d.held.Effects(d.rights) {
		p.Linef("%s", sentence)
	}
}

func (d deletion) apply(ctx context.Context) error {
	if len(d.accounts) > 0 {
		if err := d.users.delete(ctx, d.accounts); err != nil {
			return err
		}
	}
	if !d.rights {
		return nil
	}
	if err := d.held.Remove(ctx, d.Client); err != nil {
		return fmt.Errorf("the users are deleted, but not all of their ACLs and quotas: %w; "+
			"as a super user, repeat the command with --if-exists", err)
	}
	return nil
}
