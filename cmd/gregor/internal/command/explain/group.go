package explain

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// shownEvents limits the rebalances, and the other events, in the text format.
const shownEvents = 10

func groupCommand(s *admin.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "group GROUP",
		Short: "Say why a group rebalanced, and whether its consumers are slow, stuck or gone",
		Long: `Says whether each consumer of a group is healthy, behind, slow, stuck or gone, what
caused the latest rebalances and whom they waited for. HEARTBEAT and COMMIT are the
times since the last ones. READ/S and ARRIVING/S are records a second, in about the
last minute. A stuck consumer may be pausing on purpose, or may hang.`,
		Example:           "  gregor explain group billing",
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteGroups, cobra.ShellCompDirectiveNoFileComp),
		RunE: question.Run(s, func(ctx context.Context, args []string) error {
			var e protocol.GroupExplanation
			answer, err := question.Ask(ctx, s, protocol.ExplainGroup, protocol.Subject{Name: args[0]}, &e)
			if errors.Is(err, kerr.GroupIDNotFound) {
				listed, _ := s.Admin.ListGroups(ctx) // a failure only means no suggestion
				hint := usage.SuggestOr(args[0], listed.Groups(),
					advice.Textf(" (%s shows the groups)", advice.Command("group list")))
				return advice.Errorf("group %q does not exist%s", args[0], hint)
			}
			if err != nil {
				return err
			}
			return show(s, answer, e.Summary, e.Advice, e.Silent, func(p *terminal.Page) { showGroup(p, e) })
		}),
	}
}

func showGroup(p *terminal.Page, e protocol.GroupExplanation) {
	if len(e.Consumers) > 0 {
		header(p, "CLIENT-ID", "HOST", "VERDICT", "PARTITIONS", "LAG", "LAG-TIME", "HEARTBEAT", "COMMIT",
			"READ/S", "ARRIVING/S")
	}
	for _, c := range e.Consumers {
		member := cmp.Or(c.Member, &protocol.Member{})
		p.Row(short(member.ClientID), member.Host, string(c.Verdict), c.Partitions, c.Lag, (*millis)(c.LagMillis),
			ago(c.LastHeartbeat), ago(c.LastCommit), rate(c.ConsumeRate), rate(c.ProduceRate))
	}
	if more := e.ConsumerCount - len(e.Consumers); more > 0 {
		p.Linef("and %s that are no worse off", terminal.Count(more, "other consumer"))
	}

	var rebalances, incidents []event
	for _, r := range e.Rebalances {
		rebalances = append(rebalances, event{r.Began, r.Text})
	}
	for _, i := range e.Incidents {
		incidents = append(incidents, event{i.Time, i.Text})
	}
	showEvents(p, "REBALANCE", rebalances)
	showEvents(p, "EVENT", incidents)
}

// rate shows records per second, or nothing if that is not known.
func rate(perSecond *float64) string {
	switch {
	case perSecond == nil:
		return ""
	case *perSecond < 10:
		return strconv.FormatFloat(*perSecond, 'g', 2, 64)
	}
	return strconv.FormatFloat(*perSecond, 'f', 0, 64)
}

type event struct {
	time time.Time
	text string
}

// showEvents takes the newest event first.
func showEvents(p *terminal.Page, title string, events []event) {
	if len(events) == 0 {
		return
	}
	header(p, "TIME", title)
	for _, e := range events[:min(len(events), shownEvents)] {
		p.Row(clock(e.time), e.text)
	}
	if more := len(events) - shownEvents; more > 0 {
		p.Linef("and %d older, which --format json includes", more)
	}
}
