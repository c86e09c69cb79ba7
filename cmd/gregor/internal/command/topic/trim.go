package topic

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/protocol"
)

type trimming struct {
	*admin.Session
	before     changes.Position
	partitions []string
}

// cut moves the start of one partition.
type cut struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	OldStart  int64  `json:"old_start_offset"`
	NewStart  int64  `json:"new_start_offset"`
	End       int64  `json:"end_offset"`
}

func trimCommand(s *admin.Session) *cobra.Command {
	o := &trimming{Session: s}
	c := &cobra.Command{
		Use:        "trim TOPIC",
		SuggestFor: []string{"truncate", "purge", "clear"},
		Short:      "Delete the oldest records of a topic",
		Long:       "Deletes the records before a position in each partition. A position is\n" + changes.PositionForms + ".",
		Example: `  gregor topic trim orders --before 7d --dry-run
  gregor topic trim orders --before 1200 -p 0
  gregor topic trim orders --before end`,
		Args:              usage.Args,
		ValidArgsFunction: completeOneTopic(s),
		RunE:              question.Run(s, o.run),
	}
	admin.AddPositionFlag(c, &o.before, "before", "", "the first record to keep (required)")
	c.Flags().StringArrayVarP(&o.partitions, "partitions", "p", nil, "only these `PARTITIONS`, such as 0-3,7")
	return s.Destructive(c)
}

func (o *trimming) run(ctx context.Context, args []string) error {
	if !o.before.IsSet() {
		return errors.New("--before is missing; it takes " + changes.PositionForms)
	}
	plan, err := o.plan(ctx, args[0], "")
	if err != nil {
		return admin.NameFlags(err)
	}
	change := admin.NothingToChange()
	if len(plan.Cuts) > 0 {
		change = describeTrim(args[0], plan, o.IsDryRun())
	}
	change.Time = plan.Time
	change.Apply = func(ctx context.Context) error {
		if err := plan.Apply(ctx, o.Transport()); err != nil || len(plan.Cuts) == 0 {
			return err
		}
		inventory.FindCopies(ctx, o.Session, args[0]).Report(o.Session, args[0])
		return nil
	}
	change.Recheck = func(ctx context.Context) error {
		current, err := o.plan(ctx, args[0], plan.Token)
		if err == nil && current.Token != plan.Token {
			return fmt.Errorf("topic %q has a new leader or was created again; %w", args[0], changes.ErrOutdated)
		}
		return err
	}
	return o.Execute(ctx, change)
}

func (o *trimming) plan(ctx context.Context, topic, token string) (changes.TrimPlan, error) {
	partitions, err := o.Select(ctx, changes.Selection{topic: o.partitions})
	if err != nil {
		return changes.TrimPlan{}, err
	}
	ctx = context.WithoutCancel(ctx) // each request has its own limit, and the plan can do without the settings
	trim := changes.Trim{Partitions: partitions, Before: o.before, Token: token, Count: o.countRecords}
	return changes.PlanTrim(ctx, o.Transport(), trim)
}

func (o *trimming) countRecords(ctx context.Context, q protocol.CountQuery) (counts map[int32]int64, err error) {
	ctx, cancel := o.BestEffort(ctx)
	defer cancel()
	_, err = question.Ask(ctx, o.Session, protocol.CountRecords, q, &counts)
	return counts, err
}

func describeTrim(topic string, plan changes.TrimPlan, dryRun bool) admin.Change {
	var cuts []cut
	for _, c := range plan.Cuts {
		cuts = append(cuts, cut{topic, c.Partition, c.OldStart, c.NewStart, c.End})
	}
	subject := fmt.Sprintf("%s%s of topic %q", plan.Qualifier(), terminal.Count(plan.Records, "record"), topic)
	return admin.Change{
		Plan: cuts,
		Show: func(p *terminal.Page) {
			p.Row("PARTITION", "OLD-START", "NEW-START", "END")
			for _, c := range cuts {
				p.Row(c.Partition, c.OldStart, c.NewStart, c.End)
			}
			if dryRun {
				p.Linef("This would delete %s.", subject)
			}
		},
		Warnings:     plan.Warnings,
		Consequences: admin.Consequences(consequence.TrimTopic),
		Question:     "Delete " + subject + "?",
		Done:         "Deleted " + subject + ".",
	}
}
