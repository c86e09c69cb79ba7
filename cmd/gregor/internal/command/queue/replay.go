package queue

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/position"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/admin/queues"
	"gregor/internal/protocol"
)

type replay struct {
	queue
	from                                 changes.Position
	dryRun, skipMissing, allowDuplicates bool

	letters   kadm.TopicDetail
	bounds    []changes.Partition         // of the dead-letter topic when the replay began
	starts    []int64                     // where --from is
	origins   map[string]protocol.Origins // by topic
	originals originals
	writer    *writer // nil in a dry run
	outcome   outcome
}

// outcome counts the dead letters that a replay has dealt with.
type outcome struct {
	DryRun   bool  `json:"dry_run"`
	Replayed int64 `json:"replayed"`
	Repeated int64 `json:"repeated"` // second copies
	Missing  int64 `json:"missing"`
	Others   int64 `json:"others"` // of other groups or topics
	Older    int64 `json:"older"`  // before --from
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
		Example: `  gregor queue replay jobs --group workers
  gregor queue replay jobs --group workers --from 2h --dry-run`,
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp),
		RunE:              question.Run(s, r.run),
	}
	r.addFlags(c)
	position.AddFlag(c, &r.from, "from", "", "pass over the dead letters before this position for good")
	f := c.Flags()
	f.BoolVar(&r.dryRun, "dry-run", false, "count the dead letters, and change nothing")
	f.BoolVar(&r.skipMissing, "skip-missing", false, "pass over dead letters that are no copies, and whose job is gone")
	f.BoolVar(&r.allowDuplicates, "allow-duplicates", false, "replay for a group that reads uncommitted jobs")
	return c
}

func (r *replay) run(ctx context.Context, args []string) (err error) {
	if err := r.findTopics(ctx, args[0]); err != nil {
		return err
	}
	if r.outcome.DryRun = r.dryRun; !r.dryRun {
		if err := r.ensureProgressTopic(ctx); err != nil {
			return err
		}
		ctx, cancel := r.RenewTimeout(ctx)
		defer cancel()
		if r.writer, err = r.newWriter(ctx); err != nil {
			return err
		}
		defer r.writer.close()
		if err := r.awaitProgress(ctx); err != nil {
			return err
		}
	}
	ctx, stop := r.UntilInterrupted()
	defer stop()
	stored, err := r.readProgress(ctx)
	if err != nil {
		return err
	}
	for partition := range int32(len(r.bounds)) {
		if err := r.replayPartition(ctx, partition, stored); err != nil {
			// The cause is not wrapped, because the session would replace the whole message of a timeout.
			return fmt.Errorf("%v (%s replayed; run the command again for the rest)",
				r.Connection.Explain(err), terminal.Count(r.outcome.Replayed, "job"))
		}
	}
	if !r.dryRun {
		r.releaseReplayed(ctx)
	}
	return r.Print(r.outcome, r.show)
}

// findTopics also fixes where the replay ends. A job that fails again meanwhile is left for the next one.
func (r *replay) findTopics(ctx context.Context, topic string) (err error) {
	if r.originals.topic, err = connect.Topic(ctx, r.Admin, topic); err != nil {
		return err
	}
	_, err = question.Ask(ctx, r.Session, protocol.TopicOrigins, struct{}{}, &r.origins)
	if err != nil && !question.IsUnknown(err) {
		return err
	}
	r.originals.client, r.originals.origins = r.Client, r.origins[topic]
	if err := r.open(ctx, topic); err != nil {
		return err
	}
	name := r.settings[queues.DeadLetterTopicKey].Value
	if name == "" {
		return fmt.Errorf("group %q has no dead-letter topic; name the share group of the workers with --group", r.group)
	}
	if r.settings[queues.IsolationKey].Value != "read_committed" && !r.allowDuplicates && !r.dryRun {
		return fmt.Errorf("group %q reads uncommitted jobs, so it would get some twice if the replay is interrupted; "+
			"set %s=read_committed with gregor config set --group, or add --allow-duplicates",
			r.group, queues.IsolationKey)
	}
	if r.letters, err = connect.Topic(ctx, r.Admin, name); err != nil {
		return err
	}
	if r.bounds, err = r.Select(ctx, changes.Selection{name: nil}); err != nil {
		return err
	}
	if err := changes.ReadBounds(ctx, r.Transport(), r.bounds, true); err != nil {
		return err
	}
	r.starts, err = r.from.Resolve(ctx, r.Transport(), r.bounds)
	return err
}

func (r *replay) show(p *terminal.Page) {
	o := r.outcome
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
	p.Linef("%s %s from %s to %s.", verb, terminal.Count(o.Replayed, "job"), r.letters.Topic, r.topic)
}
