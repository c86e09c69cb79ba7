package mirror

import (
	"context"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/protocol/mirrorapi"
)

func (s *session) listCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the links with their sources",
		Example: "  gregor mirror list",
		Args:    usage.Args,
		RunE: question.Run(s.Session, func(ctx context.Context, _ []string) error {
			report, err := ask[mirrorapi.Report](ctx, s, mirrorapi.Status, mirrorapi.StatusRequest{})
			if err != nil {
				return err
			}
			return s.Print(report, func(p *terminal.Page) {
				p.Row("LINK", "SOURCE", "TOPICS")
				for _, l := range report.Links {
					p.Row(l.Name, l.Servers, len(l.Topics))
				}
			})
		}),
	}
}

func (s *session) describeCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "describe LINK",
		Short:             "Show what a link copies, and the state of its topics",
		Example:           "  gregor mirror describe old",
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: question.Run(s.Session, func(ctx context.Context, args []string) error {
			request := mirrorapi.StatusRequest{Selection: mirrorapi.Selection{Link: args[0]}}
			report, err := ask[mirrorapi.Report](ctx, s, mirrorapi.Status, request)
			if err != nil {
				return err
			}
			for _, l := range report.Links {
				s.adviseAll(l.Warnings, l.Advice)
			}
			return s.Print(report, func(p *terminal.Page) { printReport(p, report, false) })
		}),
	}
}
