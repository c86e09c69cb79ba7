package schemas

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/schema"
	"gregor/internal/schema/schemaclient"
)

// row is one version of a subject.
type row struct {
	Subject string      `json:"subject"`
	Version int         `json:"version"`
	ID      int         `json:"id"`
	Type    schema.Type `json:"type"`
	Deleted bool        `json:"deleted,omitempty"`
}

func table(rows []row) func(*terminal.Page) {
	return func(p *terminal.Page) {
		p.Row("SUBJECT", "VERSION", "ID", "TYPE")
		for _, r := range rows {
			kind := r.Type
			if r.Deleted {
				kind += " (deleted)"
			}
			p.Row(r.Subject, r.Version, r.ID, kind)
		}
	}
}

func listCommand(s *session) *cobra.Command {
	c := &cobra.Command{
		Use:        "list [SUBJECT]",
		SuggestFor: []string{"ls", "versions"},
		Short:      "List the latest version of each subject, or all versions of one",
		Example: `  gregor schema list
  gregor schema list orders-value --deleted
  gregor schema list --registry http://localhost:8081`,
		Args:              usage.Args,
		ValidArgsFunction: s.completeSubjects,
	}
	deleted := c.Flags().Bool("deleted", false, "include what is deleted, but not permanently")
	prefix := c.Flags().String("prefix", "", "list only the subjects that begin with this `TEXT`")
	c.RunE = s.connected(func(ctx context.Context, args []string) (err error) {
		var rows []row
		switch {
		case len(args) == 0:
			rows, err = s.subjects(ctx, *prefix, *deleted)
		case *prefix != "":
			err = errors.New("--prefix selects subjects; omit it or the subject")
		default:
			rows, err = s.versions(ctx, args[0], *deleted)
		}
		if err == nil {
			rows, err = s.describe(ctx, rows)
		}
		if err != nil {
			return err
		}
		return s.Print(rows, table(rows))
	})
	return c
}

// subjects returns a row for the latest version of each subject, for describe to fill in.
func (s *session) subjects(ctx context.Context, prefix string, withDeleted bool) ([]row, error) {
	list := func(ctx context.Context) ([]string, error) {
		return s.registry.Subjects(sr.WithParams(ctx, sr.SubjectPrefix(prefix)))
	}
	return listRows(ctx, withDeleted, list, func(name string) row { return row{Subject: name, Version: schemaclient.Latest} })
}

// versions returns a row for each version of a subject, for describe to fill in.
func (s *session) versions(ctx context.Context, subject string, withDeleted bool) ([]row, error) {
	list := func(ctx context.Context) ([]int, error) { return s.registry.SubjectVersions(ctx, subject) }
	return listRows(ctx, withDeleted, list, func(n int) row { return row{Subject: subject, Version: n} })
}

// listRows tells deleted items by their absence from the plain list, because not every registry marks them.
func listRows[T cmp.Ordered](
	ctx context.Context, withDeleted bool, list func(context.Context) ([]T, error), rowOf func(T) row,
) ([]row, error) {
	live, err := list(ctx)
	all := live
	if withDeleted && (err == nil || schemaclient.Missing(err)) {
		all, err = list(sr.WithParams(ctx, sr.ShowDeleted))
	}
	slices.Sort(live)
	slices.Sort(all)
	rows := make([]row, len(all))
	for i, item := range all {
		_, isLive := slices.BinarySearch(live, item)
		rows[i] = rowOf(item)
		rows[i].Deleted = !isLive
	}
	return rows, err
}

// describe fills the rows in, and drops those that were deleted meanwhile. GET /schemas would take one request, but
// some registries lack it and others cut its list short.
func (s *session) describe(ctx context.Context, rows []row) ([]row, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var workers sync.WaitGroup
	for first := range schemaclient.MaxRequests {
		workers.Go(func() {
			for i := first; i < len(rows) && ctx.Err() == nil; i += schemaclient.MaxRequests {
				if err := s.describeRow(ctx, &rows[i]); schemaclient.Missing(err) {
					rows[i] = row{}
				} else if err != nil {
					cancel(err)
				}
			}
		})
	}
	workers.Wait()
	return slices.DeleteFunc(rows, func(r row) bool { return r == row{} }), context.Cause(ctx)
}

func (s *session) describeRow(ctx context.Context, r *row) error {
	if r.Deleted {
		ctx = sr.WithParams(ctx, sr.ShowDeleted)
	}
	if r.Deleted && r.Version == schemaclient.Latest { // which finds only live versions
		versions, err := s.registry.SubjectVersions(ctx, r.Subject)
		if err != nil {
			return err
		}
		r.Version = slices.Max(append(versions, r.Version))
	}
	found, err := s.registry.SchemaByVersion(ctx, r.Subject, r.Version)
	r.Version, r.ID, r.Type = found.Version, found.ID, found.Type
	return err
}
