package acl

import (
	"context"
	"errors"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/acls"
	"gregor/internal/protocol"
)

// Command returns "gregor security acl".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{Use: "acl", Aliases: []string{"acls"}, Short: "Grant and revoke access, and explain denials"}
	s := admin.NewSession(c, streams)
	return usage.Parent(c, addCommand(s), listCommand(s), deleteCommand(s), explainCommand(s), deniedCommand(s))
}

func addCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:     "create",
		Aliases: []string{"add"},
		Short:   "Allow or deny operations",
		Long: `Adds an ACL for each combination of user, host, operation and resource. An ACL that
denies overrides every ACL that allows.`,
		Example: `  gregor security acl create --user alice --producer --topic orders
  gregor security acl create --user bob --consumer --topic orders --group billing
  gregor security acl create --user team-a --operation all --topic team-a. --prefix
  gregor security acl create --user '*' --deny --operation write --topic orders --host 10.9.0.0/16`,
		Args: usage.Args,
	}
	var sel selection
	sel.addFlags(c, "deny the operations instead of allowing them")
	s.AddDryRunFlag(c)
	force := question.AddForceFlag(c)
	var rules []acls.Rule
	c.PreRunE = func(*cobra.Command, []string) (err error) {
		rules, err = sel.Rules()
		return err
	}
	c.RunE = question.Run(s, func(ctx context.Context, _ []string) error {
		warnOfHostNames(s, rules)
		verdict, err := question.JudgeAccess(ctx, s, protocol.AccessChange{AddACLs: acls.Named(rules)}, *force)
		if err != nil {
			return err
		}
		return s.Execute(ctx, admin.Change{
			Plan: rules, Show: table(rules), Done: "Added " + terminal.Count(len(rules), "ACL") + ".",
			Warnings: verdict.Warnings,
			Apply:    func(ctx context.Context) error { return acls.Create(ctx, s.Client, rules) },
		})
	})
	return c
}

// warnOfHostNames warns once for each host name and permission.
func warnOfHostNames(s *admin.Session, rules []acls.Rule) {
	warned := map[acls.Rule]bool{}
	for _, r := range rules {
		kind := acls.Rule{Host: r.Host, Permission: r.Permission}
		if r.HostCanMatch() || warned[kind] {
			continue
		}
		warned[kind] = true
		effect := "let nobody in"
		if r.Permission == kmsg.ACLPermissionTypeDeny {
			effect = "keep nobody out"
		}
		s.Warnf("host %q never matches, because names are not resolved, so its %s ACLs %s; use an IP address or a range",
			r.Host, r.Permission, effect)
	}
}

func listCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls", "describe"},
		Short:   "List ACLs",
		Long:    "Lists the ACLs that match the flags. For a resource, these include the ACLs on * and on its prefixes.",
		Example: `  gregor security acl list
  gregor security acl list --user alice
  gregor security acl list --topic orders`,
		Args: usage.Args,
	}
	var sel selection
	sel.addFilterFlags(c)
	var filters []acls.Rule
	c.PreRunE = func(*cobra.Command, []string) (err error) {
		filters, err = sel.Filters(kmsg.ACLResourcePatternTypeMatch)
		return err
	}
	c.RunE = s.Run(func(ctx context.Context, _ []string) error {
		rules, err := acls.Describe(ctx, s.Client, filters)
		if err != nil {
			return err
		}
		warnOfHostNames(s, rules)
		return s.Print(rules, table(rules))
	})
	return c
}

func deleteCommand(s *admin.Session) *cobra.Command {
	c := s.Destructive(&cobra.Command{
		Use:     "delete",
		Aliases: []string{"rm"},
		Short:   "Delete ACLs",
		Long: `Deletes the ACLs that match the flags, whether they allow or deny. A resource matches
only the ACLs with exactly that name, not those on * or on its prefixes.`,
		Example: `  gregor security acl delete --user alice --producer --topic orders
  gregor security acl delete --user bob --dry-run`,
		Args: usage.Args,
	})
	var sel selection
	sel.addFilterFlags(c)
	force := question.AddForceFlag(c)
	var filters []acls.Rule
	c.PreRunE = func(*cobra.Command, []string) (err error) {
		if len(sel.Users) == 0 && len(sel.Resources()) == 0 {
			return errors.New("name the ACLs to delete with --user, or with a resource such as --topic")
		}
		filters, err = sel.Filters(kmsg.ACLResourcePatternTypeLiteral)
		return err
	}
	c.RunE = question.Run(s, func(ctx context.Context, _ []string) error {
		rules, err := acls.Describe(ctx, s.Client, filters)
		if err != nil {
			return err
		}
		if len(rules) == 0 {
			return s.Execute(ctx, admin.NothingToChange())
		}
		verdict, err := question.JudgeAccess(ctx, s, protocol.AccessChange{RemoveACLs: acls.Named(rules)}, *force)
		if err != nil {
			return err
		}
		count := terminal.Count(len(rules), "ACL")
		return s.Execute(ctx, admin.Change{
			Plan: rules, Show: table(rules), Question: "Delete " + count + "?", Done: "Deleted " + count + ".",
			Warnings: verdict.Warnings,
			Apply:    func(ctx context.Context) error { return acls.Delete(ctx, s.Client, rules) },
		})
	})
	return c
}

func table(rules []acls.Rule) func(*terminal.Page) {
	return func(p *terminal.Page) {
		p.Row("PRINCIPAL", "PERMISSION", "OPERATION", "RESOURCE", "PATTERN", "NAME", "HOST")
		for _, r := range rules {
			p.Row(r.Principal, r.Permission, r.Operation, r.Type, r.Pattern, r.Name, r.Host)
		}
	}
}
