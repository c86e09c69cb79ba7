package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/admin/queues"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

type replay struct {
	queue
	from                                 changes.Position
	dryRun, skipMissing, allowDuplicates bool
}

func replayCommand(s *admin.Session) *cobra.Command {
	r := &replay{queue: queue{Session: s}}
	c := &cobra.Command{
		Use:        "replay TOPIC",
		SuggestFor: []string{"retry", "redrive", "requeue"},
		Short:      "Send the dead letters of a queue to it again",
		Long: `Writes each job that the group has given up to its partition of TOPIC again, with
its key, value and headers. It stops at the present end of the dead-letter topic.

The cluster remembers which dead letters have been replayed. So the command is safe
to run again, also after it was interrupted.`,
		Example: `  gregor queue replay jobs
  gregor queue replay jobs --group workers --from 2h --dry-run`,
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp),
		RunE:              question.Run(s, r.run),
	}
	r.addFlags(c, "the only one")
	admin.AddPositionFlag(c, &r.from, "from", "", "pass over the dead letters before this position for good")
	f := c.Flags()
	f.BoolVar(&r.dryRun, "dry-run", false, "count the dead letters, and change nothing")
	f.BoolVar(&r.skipMissing, "skip-missing", false, "pass over dead letters that are no copies, and whose job is gone")
	f.BoolVar(&r.allowDuplicates, "allow-duplicates", false, "replay for a group that reads uncommitted jobs")
	return c
}

func (r *replay) run(ctx context.Context, args []string) error {
	if _, err := connect.Topic(ctx, r.Admin, args[0]); err != nil { // which suggests a similar name
		return err
	}
	group, err := r.findGroup(ctx, args[0])
	if err != nil {
		return err
	}
	options := queues.ReplayOptions{
		Cluster: r.Transport(), Records: records{r.Session}, Timeout: r.Connection.Timeout,
		Topic: args[0], Group: group, From: r.from,
		DryRun: r.dryRun, SkipMissing: r.skipMissing, AllowDuplicates: r.allowDuplicates,
	}
	_, err = question.Ask(ctx, r.Session, protocol.TopicOrigins, struct{}{}, &options.Origins)
	if err != nil && !question.IsUnknown(err) {
		return err
	}
	running, err := queues.BeginReplay(ctx, options)
	if err != nil {
		return withFix(err)
	}
	defer running.Close()
	ctx, stop := r.UntilInterrupted()
	defer stop()
	err = running.Run(ctx)
	for _, warning := range running.Warnings {
		r.Warnf("%s", warning)
	}
	if err != nil {
		// The cause is not wrapped, because the session would replace the whole message of a timeout.
		return fmt.Errorf("%v (%s replayed; run the command again for the rest)",
			withFix(r.Connection.Explain(err)), terminal.Count(running.Outcome.Replayed, "job"))
	}
	return r.Print(running.Outcome, func(p *terminal.Page) { showReplay(p, running) })
}

// findGroup prefers the group with the name of the topic, which is all that it can find on Apache Kafka.
func (r *replay) findGroup(ctx context.Context, topic string) (string, error) {
	if r.group != "" {
		return r.group, nil
	}
	settings, _ := queues.ReadGroup(ctx, r.Transport(), topic) // the user may have no rights on such a group
	if settings[queues.DeadLetterTopicKey].Value != "" {
		return topic, nil
	}
	list, err := listQueues(ctx, r.Session)
	if err != nil && !question.IsUnknown(err) {
		return "", err
	}
	group, err := onlyGroup(list.Items, topic)
	return cmp.Or(group, topic), err
}

// withFix names the flag that lifts a refusal.
func withFix(err error) error {
	switch {
	case errors.Is(err, queues.ErrNoDeadLetters):
		return fmt.Errorf("%w; name the share group of the workers with --group", err)
	case errors.Is(err, queues.ErrUncommitted):
		return advice.Errorf("%w; set %s=read_committed with %s --group, or add --allow-duplicates",
			err, queues.IsolationKey, advice.Command("config set"))
	case errors.Is(err, queues.ErrJobGone):
		return fmt.Errorf("%w; add --skip-missing to pass over such dead letters", err)
	}
	return err
}

func showReplay(p *terminal.Page, r *queues.Replay) {
	o := r.Outcome
	if o.Repeated > 0 {
		p.Linef("Passed over %s that the broker had written twice.", terminal.Count(o.Repeated, "dead letter"))
	}
	if o.Missing > 0 {
		p.Linef("Passed over %s whose job is gone.", terminal.Count(o.Missing, "dead letter"))
	}
	if o.Older > 0 {
		p.Linef("Passed over %s before --from.", terminal.Count(o.Older, "dead letter"))
	}
	if o.Others > 0 {
		p.Linef("Left %s of other groups or topics.", terminal.Count(o.Others, "record"))
	}
	verb := "Replayed"
	if o.DryRun {
		verb = "Dry run: would replay"
	}
	p.Linef("%s %s from %s to %s.", verb, terminal.Count(o.Replayed, "job"), r.DeadLetterTopic, r.Topic)
}
