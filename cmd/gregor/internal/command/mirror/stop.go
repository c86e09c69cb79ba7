package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/consequence"
	"gregor/internal/admin/inventory"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

const (
	// noticeInterval is how often a promotion says what it waits for. It is longer than the default quiet period.
	noticeInterval = 10 * time.Second
	// minStopWait keeps a short --wait from abandoning a stop that has begun.
	minStopWait = time.Minute
)

// stopping is a promotion or a failover.
type stopping struct {
	*session
	question    string // mirrorapi.Promote or mirrorapi.Failover
	wait, quiet time.Duration
	keepOffsets bool
	reopen      *bool
	link        mirrorapi.Link // the latest status
}

func (s *session) promoteCommand() *cobra.Command {
	o := &stopping{session: s, question: mirrorapi.Promote}
	c := o.command(&cobra.Command{
		Use:        "promote [TOPIC...]",
		SuggestFor: []string{"cutover", "stop"},
		Short:      "Finish the copy and make the topics writable, losing nothing",
		Long: `Stop the clients of the source first. promote waits until the source's end
stands still, every record is committed here and no transaction is open. Then it
copies all other state once more and makes the topics writable. If the wait
ends before that, nothing changes. Without topics, it stops the whole link.

It also waits for groups that still work through records at the source, unless
you add --keep-offsets.`,
		Example: "  gregor mirror promote\n  gregor mirror promote orders payments --wait 10m --yes",
	})
	usage.DurationVar(c.Flags(), &o.quiet, "quiet-period", 5*time.Second, "how long the source's end must stand still")
	c.Flags().BoolVar(&o.keepOffsets, "keep-offsets", false, "accept groups whose offsets differ from the source's")
	return c
}

func (s *session) failoverCommand() *cobra.Command {
	o := &stopping{session: s, question: mirrorapi.Failover}
	return o.command(&cobra.Command{
		Use:   "failover [TOPIC...]",
		Short: "Make the topics writable now, without the source",
		Long: `Use this when the source is lost. Records that have not been copied are missing.
Transactions end at the last point that all topics had reached, and later ones
are given up. failover first names what is lacking here. Without topics, it
stops the whole link.`,
		Example: "  gregor mirror failover\n  gregor mirror failover --dry-run",
	})
}

func (o *stopping) command(c *cobra.Command) *cobra.Command {
	usage.DurationVar(c.Flags(), &o.wait, "wait", 5*time.Minute, "how long to wait at most")
	c.Flags().BoolFunc("reopen", "give back rights and users lately lost at the source", func(text string) error {
		reopen, err := strconv.ParseBool(text)
		o.reopen = &reopen
		return err
	})
	return o.Destructive(o.onTopics(c, o.run))
}

func (o *stopping) run(ctx context.Context) (err error) {
	change := admin.Change{
		Plan: &o.link, Show: func(p *terminal.Page) { printTopics(p, o.link.Topics) },
		Consequences: admin.Consequences(consequence.FailOverMirror),
		Question:     "Fail over?",
		Apply:        o.apply, Long: true,
		Done: "The topics are writable. Restart the clients with the address of this cluster.",
	}
	if o.question == mirrorapi.Promote {
		change.Question = "Promote these topics?"
		change.Consequences = admin.Consequences(consequence.PromoteMirror)
		if o.quiet < time.Millisecond || o.quiet >= o.wait {
			return fmt.Errorf("--quiet-period %v must be at least 1ms, and shorter than --wait %v", o.quiet, o.wait)
		}
	}
	request := mirrorapi.StatusRequest{Partitions: true, BeforeStop: true, Fresh: o.question == mirrorapi.Promote}
	if o.link, err = o.linkStatus(ctx, request); err != nil {
		return err
	}
	o.adviseAll(o.link.Warnings, o.link.Advice)
	if o.question == mirrorapi.Failover {
		o.warnBeforeFailover()
	}
	return o.Execute(ctx, change)
}

func (o *stopping) warnBeforeFailover() {
	for _, t := range o.link.Topics {
		if t.State != mirrorapi.Promoted {
			o.warnAll(lagWarnings(t))
		}
		if t.Held > 0 {
			o.Warnf("%s %s, because they may be incomplete in other partitions", t.Name, heldLoss(t))
		}
	}
	o.warnAll(retentionWarnings(o.link.Topics))
	o.Warnf("whatever the source accepted after the last contact is missing here")
	for _, kind := range inventory.Kinds() {
		if cell := inventory.Of(kind, inventory.Failover); cell.Fate == inventory.Named {
			o.Warnf("%s", cell.Sentence)
		}
	}
}

// retentionWarnings is for copies that have stood still, and so have records that expired in the meantime.
func retentionWarnings(topics []mirrorapi.Topic) []string {
	for _, t := range topics {
		if t.State != mirrorapi.Promoted && t.LagMs > time.Minute.Milliseconds() {
			return []string{"retention starts to apply, and deletes expired records even if they are unread; to keep them, " +
				"pause the link and raise retention.ms first"}
		}
	}
	return nil
}

func (o *stopping) apply(ctx context.Context) error {
	topics, err := o.begin(ctx)
	if err != nil {
		return err
	}
	if err := o.awaitPromoted(ctx, topics); err != nil {
		return advice.Errorf("%w; the brokers finish the stop by themselves, and %s shows when",
			err, advice.Command("mirror status"))
	}
	if o.question == mirrorapi.Failover {
		o.warnOfLosses(topics)
	}
	return nil
}

// begin repeats the request until the controller takes it, and returns the topics that are stopping, sorted.
func (o *stopping) begin(ctx context.Context) ([]string, error) {
	request := mirrorapi.StopRequest{Selection: o.selection, QuietMs: o.quiet.Milliseconds(), KeepOffsets: o.keepOffsets}
	request.Reopen = o.reopen
	var result mirrorapi.Result
	noticed, advised := time.Now(), false
	err := await(ctx, o.wait, func(ctx context.Context) (obstacle string, err error) {
		result, err = ask[mirrorapi.Result](ctx, o.session, o.question, request)
		if obstacle = strings.Join(result.Waiting, "; "); err != nil {
			obstacle = err.Error()
		}
		if obstacle != "" && time.Since(noticed) > noticeInterval {
			noticed = time.Now()
			fmt.Fprintln(o.Err, "Waiting: "+terminal.Escape(obstacle))
			if len(result.Waiting) > 0 && !advised {
				advised = true
				fmt.Fprintln(o.Err, o.Advicef("%s", o.waysOn()))
			}
		}
		return obstacle, err
	})
	switch {
	case errors.Is(err, errGaveUp) && len(result.Waiting) > 0:
		err = advice.Errorf("%w; nothing was changed. %s", err, o.waysOn())
	case errors.Is(err, errGaveUp):
		err = advice.Errorf("%w; %s shows whether the stop has begun", err, advice.Command("mirror status"))
	}
	o.adviseAll(result.Warnings, result.Advice)
	return admin.Unique(result.Topics), err
}

// waysOn is for a promotion that waits. A failover never does.
func (o *stopping) waysOn() advice.Text {
	return advice.Textf("A promotion needs a source whose clients have stopped. If you cannot stop them, or the source "+
		"is lost, give up what has not been copied with %s", advice.Command("mirror failover", o.selection.Args()...))
}

func (o *stopping) awaitPromoted(ctx context.Context, topics []string) error {
	bar := terminal.NewProgressBar(o.Streams, "Stopping", terminal.Share)
	defer bar.Close()
	return await(ctx, max(o.wait, minStopWait), func(ctx context.Context) (obstacle string, err error) {
		o.link, err = o.selectedLink(ctx, true)
		var done int64
		for _, t := range o.link.Topics {
			_, asked := slices.BinarySearch(topics, t.Name)
			if t.State == mirrorapi.Promoted {
				done++
			} else if asked || t.State == mirrorapi.Stopping {
				obstacle = t.Name + ": " + cmp.Or(t.Reason, "it is still "+string(t.State))
			}
		}
		bar.Set(done, int64(len(o.link.Topics)))
		return obstacle, err
	})
}

func (o *stopping) warnOfLosses(topics []string) {
	for _, t := range o.link.Topics {
		if _, asked := slices.BinarySearch(topics, t.Name); !asked {
			continue
		}
		o.warnAll(lagWarnings(t))
		for _, p := range t.Partitions {
			for _, txn := range p.Aborted {
				o.Warnf("%s-%d: aborted the transaction of producer %d from offset %d", t.Name, p.Partition, txn.ProducerID,
					txn.FirstOffset)
			}
		}
	}
}

func lagWarnings(t mirrorapi.Topic) []string {
	switch {
	case t.Lag > 0:
		return []string{fmt.Sprintf("%s lacks at least %s of the source", t.Name, terminal.Count(t.Lag, "offset"))}
	case t.Lag < 0:
		return []string{fmt.Sprintf("it is not known how far %s was behind the source", t.Name)}
	}
	return nil
}
