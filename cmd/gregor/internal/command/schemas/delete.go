package schemas

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/consequence"
	"gregor/internal/schema/schemaclient"
)

func deleteCommand(s *session) *cobra.Command {
	c := &cobra.Command{
		Use:        "delete SUBJECT[:VERSION]",
		SuggestFor: []string{"rm", "remove", "drop"},
		Short:      "Delete a subject, or one of its versions",
		Long: `Hides versions from lists and compatibility checks. Records that use them can
still be decoded, unless you add --permanent.
VERSION is a number, latest or all, which is the default.`,
		Example: `  gregor schema delete orders-value:1
  gregor schema delete orders-value --permanent --dry-run`,
		Args:              usage.Args,
		ValidArgsFunction: s.completeSubjects,
	}
	permanent := c.Flags().Bool("permanent", false, "forget the schemas, so that their records cannot be decoded")
	c.RunE = s.connected(func(ctx context.Context, args []string) error {
		v, rows, err := s.planDeletion(ctx, args[0], *permanent)
		if err != nil {
			return err
		}
		what := terminal.Count(len(rows), "version")
		var consequences []consequence.Consequence
		if *permanent {
			what += " permanently"
			consequences = admin.Consequences(consequence.DeleteSubject)
		}
		if target, _ := s.Connection.Target(); s.InIsTerminal || target.Origin != "" { // connecting has read the target
			fmt.Fprintln(s.Err, "Registry: "+terminal.Escape(s.registry.Name))
		}
		return s.Execute(ctx, admin.Change{
			Plan: rows, Show: table(rows), Consequences: consequences,
			Question: "Delete " + what + "?", Done: "Deleted " + what + ".",
			Apply: func(ctx context.Context) (err error) {
				if slices.ContainsFunc(rows, func(r row) bool { return !r.Deleted }) {
					err = s.delete(ctx, v, sr.SoftDelete)
				}
				if err == nil && *permanent {
					err = s.delete(ctx, v, sr.HardDelete)
				}
				return schemaclient.Plain(err)
			},
		})
	})
	return s.Destructive(c)
}

// planDeletion returns the versions that target names. The version in v is a number, or 0 for all.
func (s *session) planDeletion(
	ctx context.Context, target string, permanent bool,
) (v sr.SubjectVersion, rows []row, err error) {
	if subject, all := strings.CutSuffix(target, ":all"); all {
		v.Subject = subject
	} else if v, err = schemaclient.ParseVersion(target); err != nil {
		return v, nil, err
	}
	if rows, err = s.versions(ctx, v.Subject, permanent && v.Version != schemaclient.Latest); err != nil {
		return v, nil, err
	}
	if v.Version == schemaclient.Latest && len(rows) > 0 {
		v.Version = rows[len(rows)-1].Version
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return v.Version != 0 && r.Version != v.Version })
	if len(rows) == 0 {
		return v, nil, fmt.Errorf("the subject %q has no version %d, or it is already deleted", v.Subject, v.Version)
	}
	rows, err = s.describe(ctx, rows)
	return v, rows, err
}

func (s *session) delete(ctx context.Context, v sr.SubjectVersion, how sr.DeleteHow) error {
	if v.Version != 0 {
		return s.registry.DeleteSchema(ctx, v.Subject, v.Version, how)
	}
	_, err := s.registry.DeleteSubject(ctx, v.Subject, how)
	return err
}
