package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

func (s *session) statusCommand() *cobra.Command {
	c := &cobra.Command{
		Use:        "status [TOPIC...]",
		SuggestFor: []string{"lag"},
		Short:      "Show the state and the lag of links and their topics",
		Long: `Shows how far each topic is behind its source, in records and in time. The exit
code is 1 if a topic has failed. It needs DESCRIBE on the cluster.`,
		Example: `  gregor mirror status
  gregor mirror status orders --partitions
  gregor mirror status --wait 2h`,
	}
	partitions := c.Flags().Bool("partitions", false, "show each partition")
	wait := usage.Duration(c.Flags(), "wait", 0, "first wait at most this long for the copy to catch up")
	return s.onTopics(c, func(ctx context.Context) error {
		request := mirrorapi.StatusRequest{Selection: s.selection, Partitions: *partitions}
		var waitErr error
		if *wait > 0 {
			waitErr, ctx = s.awaitCopy(*wait), context.WithoutCancel(ctx)
		}
		report, err := ask[mirrorapi.Report](ctx, s, mirrorapi.Status, request)
		if err != nil {
			return err
		}
		for _, l := range report.Links {
			s.skipNotices(l)
			s.adviseAll(l.Warnings, l.Advice)
		}
		err = s.Print(report, func(p *terminal.Page) { printReport(p, report, true) })
		return cmp.Or(err, firstFailure(report.Links...), waitErr)
	})
}

// failure is the error for a failed topic.
type failure struct{ mirrorapi.Topic }

func (f failure) Error() string {
	return terminal.Escape(fmt.Sprintf("the mirror of %s has failed: %s", f.Name, f.Reason))
}

func firstFailure(links ...mirrorapi.Link) error {
	for _, l := range links {
		for _, t := range l.Topics {
			if t.State == mirrorapi.Failed {
				return failure{t}
			}
		}
	}
	return nil
}

// awaitCopy waits until each partition has reached the end that its source had when the wait began. Under load, the lag
// of all partitions is never 0 at once.
func (s *session) awaitCopy(limit time.Duration) error {
	ctx, stop := s.UntilInterrupted()
	defer stop()
	bar := terminal.NewProgressBar(s.Streams, "Copying", terminal.Share)
	defer bar.Close()
	goals := map[string]int64{}
	request := mirrorapi.StatusRequest{Selection: s.selection, Partitions: true}
	// Offsets follow their records in a later round, which need not wait for its turn.
	const maxHurried = 3
	hurried := 0
	return await(ctx, limit, func(ctx context.Context) (obstacle string, err error) {
		report, err := ask[mirrorapi.Report](ctx, s, mirrorapi.Status, request)
		var all mirrorapi.Topic
		for _, l := range report.Links {
			if len(l.Pending) > 0 {
				obstacle = l.Pending[0] + ": " + cmp.Or(l.Reason, "the copy has not begun")
			}
			for _, t := range l.Topics {
				if t.State == mirrorapi.Promoted {
					continue
				}
				all.Records, all.Lag = all.Records+max(t.Records, 0), all.Lag+max(t.Lag, 0)
				if !hasReached(t, goals) || l.Reason != "" {
					obstacle = t.Name + ": " + cmp.Or(t.Reason, l.Reason, "the copy has not caught up")
				}
			}
		}
		request.Fresh = false
		if obstacle == "" && len(s.selection.Topics) == 0 && slices.ContainsFunc(report.Links, awaitsOffsets) {
			obstacle = "the group offsets have not been copied"
			request.Fresh = hurried < maxHurried
			hurried++
		}
		if all.Records > 0 {
			bar.Set(int64(min(percentCopied(all), 99)), 100)
		}
		return obstacle, cmp.Or(err, firstFailure(report.Links...))
	})
}

func awaitsOffsets(l mirrorapi.Link) bool {
	isMirroring := func(t mirrorapi.Topic) bool { return t.State == mirrorapi.Mirroring }
	return l.GroupPattern != "" && l.OffsetsAgeMs < 0 && slices.ContainsFunc(l.Topics, isMirroring)
}

// hasReached adds a goal for each partition whose source's end is known for the first time.
func hasReached(t mirrorapi.Topic, goals map[string]int64) bool {
	reached := t.Lag >= 0 && len(t.Partitions) > 0
	for _, p := range t.Partitions {
		name := fmt.Sprint(t.Name, "-", p.Partition)
		if goal, ok := goals[name]; !ok || goal < 0 {
			goals[name] = p.SourceEnd
		}
		reached = reached && goals[name] >= 0 && p.End >= goals[name]
	}
	return reached
}

func percentCopied(t mirrorapi.Topic) int {
	if t.Lag == 0 {
		return 100
	}
	return min(int(100*float64(max(t.Records-t.Lag, 0))/float64(max(t.Records, 1))), 99)
}

func printReport(p *terminal.Page, report mirrorapi.Report, countsNotices bool) {
	if len(report.Links) == 0 {
		p.Linef("This cluster has no link; gregor mirror create --help says how to make one.")
	}
	for i, l := range report.Links {
		if i > 0 {
			p.Linef("")
		}
		printHeading(p, l)
		if l.Reason != "" {
			p.Linef("The source cannot be read: %s", l.Reason)
		}
		if l.Throttle != "" {
			p.Linef("%s", l.Throttle)
		}
		switch {
		case l.GroupPattern == "" || l.Stopped:
		case l.OffsetsAgeMs < 0:
			p.Linef("Group offsets: not copied yet")
		default:
			p.Linef("Group offsets: %s, copied %s ago", terminal.Count(l.Groups, "group"), age(l.OffsetsAgeMs))
		}
		if len(l.Pending) > 0 {
			p.Linef("Not copied yet: %s", strings.Join(l.Pending, ", "))
		}
		if countsNotices && len(l.Notices) > 0 {
			p.Advicef("%s about what the link leaves out: %s", terminal.Count(len(l.Notices), "notice"),
				advice.Command("mirror describe", l.Name))
		}
		printTopics(p, l.Topics)
		printFailed(p, l)
		for _, t := range l.Topics {
			printPartitions(p, t)
		}
	}
}

// printFailed offers commands for the failed topics only. Without names, a failover would end the whole link.
func printFailed(p *terminal.Page, l mirrorapi.Link) {
	failed := mirrorapi.Selection{Link: l.Name}
	for _, t := range l.Topics {
		if t.State == mirrorapi.Failed {
			failed.Topics = append(failed.Topics, t.Name)
		}
	}
	if len(failed.Topics) > 0 {
		p.Advicef("To try again: %s", advice.Command("mirror resume", failed.Args()...))
		p.Advicef("To end the copy and keep what is readable: %s", advice.Command("mirror failover", failed.Args()...))
	}
}

func printHeading(p *terminal.Page, l mirrorapi.Link) {
	details := "topics " + advice.Word(l.TopicPattern)
	if l.ExcludePattern != "" {
		details += " without " + advice.Word(l.ExcludePattern)
	}
	if l.GroupPattern != "" {
		details += ", groups " + advice.Word(l.GroupPattern)
	}
	if l.ACLs {
		details += ", ACLs"
	}
	if l.Credentials {
		details += ", users"
	}
	if l.Rate > 0 {
		details += ", at most " + humanize.IBytes(uint64(l.Rate)) + "/s"
	}
	if l.Stopped {
		details += " (stopped)"
	} else if l.Paused {
		details += " (paused)"
	}
	p.Linef("Link %s from %s: %s", l.Name, strings.Join(l.Servers, ","), details)
}

// heldLoss names the transactions too, because a single held marker can cost all records of its transaction.
func heldLoss(t mirrorapi.Topic) string {
	return "gives up " + terminal.Count(t.Held, "offset") + " and aborts the transactions that end there"
}

func printTopics(p *terminal.Page, topics []mirrorapi.Topic) {
	p.Row("TOPIC", "STATE", "PARTITIONS", "COPIED", "LAG", "BEHIND", "NOTE")
	for _, t := range topics {
		var bar string
		if t.Lag >= 0 {
			percent := percentCopied(t)
			bar = fmt.Sprintf("[%s%s]%d%%", strings.Repeat("#", percent/10), strings.Repeat("-", 10-percent/10), percent)
		}
		var notes []string
		if t.Reason != "" {
			notes = append(notes, t.Reason)
		}
		if t.Held > 0 {
			notes = append(notes, "a failover "+heldLoss(t))
		}
		if t.Skipped > 0 {
			notes = append(notes, "the source deleted "+terminal.Count(t.Skipped, "offset")+" before the copy")
		}
		if t.LeftBehind > 0 {
			notes = append(notes, "the source has "+terminal.Count(t.LeftBehind, "offset")+" above the fork")
		}
		p.Row(t.Name, t.State, t.PartitionCount, bar, known(t.Lag), age(t.LagMs), strings.Join(notes, "; "))
	}
}

func printPartitions(p *terminal.Page, t mirrorapi.Topic) {
	if len(t.Partitions) > 0 {
		p.Linef("")
		p.Row("TOPIC", "PARTITION", "SOURCE-START", "SOURCE-END", "END", "BEHIND", "FORK", "NOTE")
	}
	for _, n := range t.Partitions {
		p.Row(t.Name, n.Partition, known(n.SourceStart), known(n.SourceEnd), known(n.End), age(n.LagMs), known(n.Fork), n.Reason)
	}
}

// known returns nil, which is an empty cell, for a number that the broker does not know.
func known(n int64) *int64 {
	if n < 0 {
		return nil
	}
	return &n
}

func age(milliseconds int64) string {
	if milliseconds < 0 {
		return ""
	}
	return terminal.Seconds(milliseconds / 1000).String()
}
