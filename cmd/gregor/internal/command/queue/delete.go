package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/consequence"
	"gregor/internal/admin/queues"
)

type deletion struct{ queue }

func deleteCommand(s *admin.Session) *cobra.Command {
	d := &deletion{queue{Session: s}}
	c := &cobra.Command{
		Use:        "delete TOPIC",
		SuggestFor: []string{"rm", "remove", "drop"},
		Short:      "Delete a queue with its jobs and dead letters (gregor only)",
		Long: `Deletes the topics of a queue, its share group and the group's settings. Stop the
workers first.

A topic stays if another queue or group uses it, but its retention stops waiting
for this queue. The share group stays if it also reads another topic.`,
		Example: `  gregor queue delete jobs --dry-run
  gregor queue delete jobs --group auditors --yes`,
		Args:              usage.Args,
		ValidArgsFunction: connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp),
		RunE:              question.Run(s, d.run),
	}
	d.addFlags(c, "the only one")
	return s.Destructive(c)
}

func (d *deletion) run(ctx context.Context, args []string) error {
	r, err := d.plan(ctx, args[0])
	if err != nil {
		return err
	}
	topics := r.droppedTopics()
	copies, consequences := inventory.FindCopies(ctx, d.Session, topics...), admin.Consequences(consequence.DeleteQueue)
	if len(topics) > 0 && len(copies.Backup.Topics) == len(topics) {
		consequences[0].Text += " once they leave the backup"
	}
	return d.Execute(ctx, admin.Change{
		Plan:         r.parts,
		Show:         r.show,
		Consequences: consequences,
		Question:     fmt.Sprintf("Delete queue %q of group %q?", r.Topic, r.Group),
		Recheck: func(ctx context.Context) error {
			again, err := d.plan(ctx, args[0])
			if err == nil && !slices.Equal(again.parts, r.parts) {
				return errors.New("the use of the queue has changed meanwhile, so nothing was deleted; run the command again")
			}
			return err
		},
		Apply: func(ctx context.Context) error { return d.apply(ctx, r, copies) },
		Done:  fmt.Sprintf("Deleted queue %q of group %q.", r.Topic, r.Group),
	})
}

func (r *removal) droppedTopics() (names []string) {
	for _, part := range r.parts {
		if part.Type == topicPart && part.Action == drop {
			names = append(names, part.Name)
		}
	}
	return names
}

func (r *removal) show(p *terminal.Page) {
	p.Row("QUEUE", "GROUP", "WAITING", "FAILED")
	p.Row(r.Topic, r.Group, r.Waiting, r.Failed)
	p.Linef("")
	p.Row("TYPE", "NAME", "ACTION", "USED-BY")
	for _, part := range r.parts {
		p.Row(part.Type, part.Name, part.Action, part.UsedBy)
	}
}

// apply begins with the share group, for which the broker refuses the change if a worker has joined meanwhile.
func (d *deletion) apply(ctx context.Context, r *removal, copies inventory.Copies) error {
	for i, part := range r.parts {
		if err := d.remove(ctx, r, part); err != nil {
			if err = fmt.Errorf("%s %q: %w", part.Type, part.Name, err); i > 0 {
				return fmt.Errorf("%w; the queue is partly deleted, so run the command again", err)
			}
			return err
		}
		if part.Type == topicPart {
			copies.Report(d.Session, part.Name)
		}
	}
	if r.parts[0].Action == keep {
		return nil
	}
	return queues.ResetGroup(ctx, d.Transport(), r.Group)
}

func (d *deletion) remove(ctx context.Context, r *removal, p part) error {
	switch {
	case p.Type == groupPart && p.Action == keep:
		return d.deleteOffsets(ctx, p.Name, r.Topic)
	case p.Type == groupPart:
		response, err := d.Admin.DeleteGroup(ctx, p.Name)
		if errors.Is(err, kerr.GroupIDNotFound) { // no worker has ever joined
			return nil
		}
		return admin.BrokerError(err, response.ErrMessage)
	case p.Action == keep:
		if err := queues.Release(ctx, d.Transport(), p.Name, p.heldFor); err != nil {
			return err
		}
		d.AwaitTopicSettings(ctx, p.Name, nil)
		return nil
	}
	response, err := d.Admin.DeleteTopic(ctx, p.Name)
	if d.Connection.Outcome(kmsg.DeleteTopics, err) != nil {
		return admin.BrokerError(err, response.ErrMessage)
	}
	d.AwaitDeletion(ctx, p.Name)
	return nil
}

func (d *deletion) deleteOffsets(ctx context.Context, group, topic string) error {
	request := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	request.GroupID, request.Topics = group, []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}
	response, err := request.RequestWith(ctx, d.Client)
	if err != nil {
		return err
	}
	errs := []error{kerr.ErrorForCode(response.ErrorCode)}
	for _, t := range response.Topics {
		errs = append(errs, kerr.ErrorForCode(t.ErrorCode))
	}
	return errors.Join(slices.DeleteFunc(errs, func(err error) bool {
		return errors.Is(err, kerr.GroupIDNotFound) || errors.Is(err, kerr.UnknownTopicOrPartition) // it has no offsets
	})...)
}
