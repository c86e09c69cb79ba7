package topic

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/position"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

type trimming struct {
	*admin.Session
	before     position.Position
	partitions []string
	// trimmed are the log starts that need not move. They are sent too: an earlier trim may have missed a replica.
	trimmed kadm.Offsets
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
		Long:       "Deletes the records before a position in each partition. A position is\n" + position.Forms + ".",
		Example: `  gregor topic trim orders --before 7d --dry-run
  gregor topic trim orders --before 1200 -p 0
  gregor topic trim orders --before end`,
		Args:              usage.Args,
		ValidArgsFunction: completeOneTopic(s),
		RunE:              s.Run(o.run),
	}
	o.before.AddFlag(c, "before", "", "the first record to keep (required)")
	c.Flags().StringArrayVarP(&o.partitions, "partitions", "p", nil, "only these `PARTITIONS`, such as 0-3,7")
	return s.Destructive(c)
}

func (o *trimming) run(ctx context.Context, args []string) error {
	if !o.before.IsSet() {
		return errors.New("--before is missing; it takes " + position.Forms)
	}
	if o.before.After(time.Now()) { // a mistyped year or time zone must not empty the topic
		return fmt.Errorf("--before %v is in the future; to delete everything, use --before end", &o.before)
	}
	cuts, err := o.plan(ctx, args[0])
	if err != nil {
		return err
	}
	if len(cuts) == 0 {
		change := admin.NothingToChange()
		change.Apply = func(ctx context.Context) error { return o.apply(ctx, nil) }
		return o.Execute(ctx, change)
	}
	var records int64
	for _, c := range cuts {
		records += c.NewStart - c.OldStart
	}
	subject := fmt.Sprintf("%s of topic %q", terminal.Count(records, "record"), args[0])
	return o.Execute(ctx, admin.Change{
		Plan: cuts,
		Show: func(p *terminal.Page) {
			p.Row("PARTITION", "OLD-START", "NEW-START", "END")
			for _, c := range cuts {
				p.Row(c.Partition, c.OldStart, c.NewStart, c.End)
			}
		},
		Question: "Delete " + subject + "?",
		Apply:    func(ctx context.Context) error { return o.apply(ctx, cuts) },
		Done:     "Deleted " + subject + ".",
	})
}

// plan fixes the offsets, so that records which arrive while the user reads the question are kept.
func (o *trimming) plan(ctx context.Context, topic string) ([]cut, error) {
	partitions, err := inventory.Select(ctx, o.Session, topic, o.partitions...)
	if err != nil {
		return nil, err
	}
	if err := o.checkPolicy(ctx, topic); err != nil {
		return nil, err
	}
	bounds, err := position.ListBounds(ctx, o.Admin, topic, partitions, false)
	if err != nil {
		return nil, err
	}
	starts, err := o.before.Resolve(ctx, o.Admin, topic, bounds)
	if err != nil {
		return nil, err
	}
	var cuts []cut
	for _, p := range partitions {
		// An offset meant for another partition, or a Unix time, must not empty this one.
		if offset, ok := o.before.Offset(); ok && offset > bounds[p].End {
			return nil, fmt.Errorf("%s-%d ends at offset %d, before %d; choose partitions with -p, or delete everything with --before end",
				topic, p, bounds[p].End, offset)
		}
		if starts[p] > bounds[p].Start {
			cuts = append(cuts, cut{topic, p, bounds[p].Start, starts[p], bounds[p].End})
		} else if starts[p] > 0 {
			o.trimmed.AddOffset(topic, p, starts[p], -1)
		}
	}
	return cuts, nil
}

// checkPolicy anticipates the broker's refusal, which gives no reason and would not show in a dry run.
func (o *trimming) checkPolicy(ctx context.Context, topic string) error {
	if detail, _ := connect.Topic(ctx, o.Admin, topic); detail.IsInternal {
		return fmt.Errorf("topic %q is internal; the brokers delete its records when they are obsolete", topic)
	}
	settings, _ := configs.Topic(topic).Describe(ctx, o.Session) // trimming needs no permission to read them
	for _, s := range settings {
		if s.Key == "cleanup.policy" && s.Value != nil && *s.Value == "compact" {
			return fmt.Errorf("topic %q has cleanup.policy=compact; only a topic whose policy includes delete can be trimmed", topic)
		}
	}
	return nil
}

func (o *trimming) apply(ctx context.Context, cuts []cut) error {
	var offsets kadm.Offsets
	for _, c := range cuts {
		offsets.AddOffset(c.Topic, c.Partition, c.NewStart, -1)
	}
	o.trimmed.Each(offsets.Add)
	// The brokers must give up first, because only their responses name the partitions.
	o.Admin.SetTimeoutMillis(int32(min(o.Connection.Timeout.Milliseconds()*3/4, math.MaxInt32)))
	responses, err := o.Admin.DeleteRecords(ctx, offsets)
	errs := []error{err}
	for _, r := range responses.Sorted() {
		_, unchanged := o.trimmed.Lookup(r.Topic, r.Partition)
		switch {
		case errors.Is(r.Err, kerr.RequestTimedOut):
			errs = append(errs, fmt.Errorf("%s-%d is not trimmed on all of its replicas, so the records may return; "+
				"repeat this when gregor cluster status shows them in sync: %w", r.Topic, r.Partition, r.Err))
		case errors.Is(r.Err, kerr.KafkaStorageError):
			errs = append(errs, fmt.Errorf("%s-%d may be trimmed, but its leader could not store the new start, so the "+
				"records may return; repeat this when its disk has room and works: %w", r.Topic, r.Partition, r.Err))
		case r.Err != nil && !unchanged:
			errs = append(errs, fmt.Errorf("%s-%d was not trimmed: %w", r.Topic, r.Partition, r.Err))
		}
	}
	return errors.Join(errs...)
}
