package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/schema/schemaclient"
)

func getCommand(s *session) *cobra.Command {
	c := &cobra.Command{
		Use:        "describe [SUBJECT[:VERSION]]",
		Aliases:    []string{"get"},
		SuggestFor: []string{"show"},
		Short:      "Print a schema",
		Long: `Prints the text of a schema, by default of the latest version.
--format json adds its id, type and references, in a form that register reads.`,
		Example: `  gregor schema describe orders-value
  gregor schema describe orders-value:1 --format json
  gregor schema describe --id 7`,
		Args:              usage.Args,
		ValidArgsFunction: s.completeSubjects,
	}
	id := c.Flags().String("id", "", "print the schema with this `ID` or GUID")
	deleted := c.Flags().Bool("deleted", false, "also find a version that is deleted, but not permanently")
	c.RunE = s.connected(func(ctx context.Context, args []string) error {
		if *deleted {
			ctx = sr.WithParams(ctx, sr.ShowDeleted)
		}
		found, err := s.find(ctx, args, *id)
		if err != nil {
			return err
		}
		if s.Format == terminal.JSON {
			return terminal.WriteJSON(s.Out, found)
		}
		if !s.OutIsTerminal {
			_, err = fmt.Fprintln(s.Out, strings.TrimSuffix(found.Text, "\n"))
			return err
		}
		return terminal.WritePage(s.Out, func(p *terminal.Page) {
			for line := range strings.SplitSeq(schemaclient.Readable(found), "\n") {
				p.Linef("%s", strings.ReplaceAll(line, "\t", "  "))
			}
		})
	})
	return c
}

func (s *session) find(ctx context.Context, args []string, id string) (found schemaclient.Schema, err error) {
	if (len(args) == 0) == (id == "") {
		return found, errors.New("name either a subject, such as orders-value, or an id with --id")
	}
	if id == "" {
		v, err := schemaclient.ParseVersion(args[0])
		if err != nil {
			return found, err
		}
		return s.registry.SchemaByVersion(ctx, v.Subject, cmp.Or(v.Version, schemaclient.Latest))
	}
	if number, err := strconv.Atoi(id); err == nil {
		return s.registry.SchemaByID(ctx, number)
	}
	return s.registry.SchemaByGUID(ctx, id)
}
