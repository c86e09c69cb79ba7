package archives

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

const restoringKey = "gregor.restoring"

// lastingSettings keep old records from being deleted again at once, and their timestamps from being replaced.
func lastingSettings() map[string]string {
	return map[string]string{
		"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": "delete",
		"message.timestamp.type": "CreateTime",
	}
}

// passingSettings admit whatever the original topic has admitted. They are removed when the restore is complete.
func passingSettings() map[string]string {
	unlimited := strconv.Itoa(math.MaxInt64)
	return map[string]string{
		restoringKey: "true", "max.message.bytes": strconv.Itoa(math.MaxInt32),
		"message.timestamp.before.max.ms": unlimited, "message.timestamp.after.max.ms": unlimited,
	}
}

type restorer struct {
	*admin.Session
	selection
	topic     string
	replicas  int16
	allowGaps bool
}

// restored is the result for one partition.
type restored struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	broker.ArchiveRange
	Records int64 `json:"records"`
}

func restoreCommand(s terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "restore TOPIC DIR...",
		Short: "Make a new topic from archived records",
		Long: `Creates a topic with the archived records in their partitions, at their original
offsets, with their keys, headers and timestamps. Aborted records are left out. The
topic has unlimited retention, and must not exist yet.

Every file is verified first. If offsets are missing or damaged, nothing is created
unless --allow-gaps is given.`,
		Example: `  gregor archive restore orders /mnt/archive --as orders-2025
  gregor archive restore orders /mnt/broker1 /mnt/broker2 --as audit --partition 2 --from 1500`,
		Args: usage.Args,
	}
	r := restorer{Session: admin.NewSession(c, s)}
	r.addFlags(c)
	f := c.Flags()
	f.StringVar(&r.topic, "as", "", "the `NAME` of the new topic (default: that of the archived one)")
	f.Int16Var(&r.replicas, "replication-factor", -1, "copies of each partition; -1 is the broker's default")
	f.BoolVar(&r.allowGaps, "allow-gaps", false, "restore the intact files even if offsets are missing")
	c.RunE = r.Run(func(_ context.Context, args []string) error {
		r.topic = cmp.Or(r.topic, args[0])
		ctx, stop := r.UntilInterrupted()
		defer stop()
		return r.restore(ctx, args[0], args[1:])
	})
	return c
}

func (r *restorer) restore(ctx context.Context, original string, dirs []string) error {
	found, count, err := r.find(original, dirs)
	if err != nil {
		return err
	}
	warnOfDoubts(r.Streams, found)
	if err := r.create(ctx, count, r.Admin.ValidateCreateTopics); err != nil { // before the long verification
		return err
	}
	if err := r.verify(ctx, &found); err != nil {
		return err
	}
	if err := r.create(ctx, count, r.Admin.CreateTopics); err != nil {
		return err
	}
	r.AwaitTopics(ctx, count, r.topic)
	var results []restored
	for _, p := range found.Partitions {
		result, err := r.copyPartition(ctx, p)
		if err != nil {
			return r.unfinished(err, len(results), len(found.Partitions), result)
		}
		results = append(results, result)
	}
	if err := r.finish(ctx); err != nil {
		return r.notWritable(err)
	}
	return r.Print(results, func(page *terminal.Page) {
		page.Row("TOPIC", "PARTITION", "OFFSETS", "RECORDS")
		for _, p := range results {
			page.Row(p.Topic, p.Partition, p.ArchiveRange.String(), p.Records)
		}
		page.Linef("The topic has unlimited retention. Delete it when it is no longer needed.")
	})
}

// verify leaves only intact segments in found, and fails if that is less than the user has asked for.
func (r *restorer) verify(ctx context.Context, found *broker.Archives) error {
	missing := found.Problems
	for _, p := range found.Partitions {
		wanted := r.within(p)
		p.Segments = slices.DeleteFunc(p.Segments, func(s *broker.ArchiveSegment) bool {
			if s.Next <= wanted.From || s.From >= wanted.Next {
				return true
			}
			err := s.Verify(ctx)
			if err != nil && ctx.Err() == nil {
				r.Warnf("%v", err)
			}
			return err != nil
		})
		for _, gap := range p.Gaps(wanted) {
			missing = append(missing, errors.New(describeGap(p, gap)))
		}
	}
	found.Partitions = slices.DeleteFunc(found.Partitions, func(p *broker.ArchivePartition) bool {
		return len(p.Segments) == 0
	})
	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted before anything was created")
	case len(found.Partitions) == 0:
		return errors.Join(append(missing, errors.New("no intact segment has the selected partitions and offsets"))...)
	case len(missing) > 0 && !r.allowGaps:
		return errors.Join(append(missing, errors.New("nothing was created; add folders, or --allow-gaps"))...)
	}
	for _, err := range missing {
		r.Warnf("%v", err)
	}
	return nil
}

type createFunc func(context.Context, int32, int16, map[string]*string, ...string) (kadm.CreateTopicResponses, error)

func (r *restorer) create(ctx context.Context, partitions int, send createFunc) error {
	settings := map[string]*string{}
	for _, list := range []map[string]string{lastingSettings(), passingSettings()} {
		for key, value := range list {
			settings[key] = &value
		}
	}
	responses, err := admin.Within(ctx, r.Session, func(ctx context.Context) (kadm.CreateTopicResponses, error) {
		return send(ctx, int32(partitions), r.replicas, settings, r.topic)
	})
	response := responses[r.topic]
	switch err = cmp.Or(err, response.Err); {
	case errors.Is(err, kerr.TopicAlreadyExists):
		return fmt.Errorf("topic %q exists, and restore never writes to an existing topic; name a new one with --as",
			r.topic)
	case strings.Contains(response.ErrMessage, restoringKey):
		return errors.New("this broker cannot restore at the original offsets; " +
			"pipe gregor archive cat --format json into gregor produce --format json")
	case err != nil:
		return fmt.Errorf("creating topic %q: %w", r.topic, admin.BrokerError(err, response.ErrMessage))
	}
	return nil
}

func (r *restorer) finish(ctx context.Context) error {
	var changes []kadm.AlterConfig
	for key := range passingSettings() {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
	}
	responses, err := admin.Within(ctx, r.Session, func(ctx context.Context) (kadm.AlterConfigsResponses, error) {
		return r.Admin.AlterTopicConfigs(ctx, changes, r.topic)
	})
	if err != nil {
		return err
	}
	response, err := responses.On(r.topic, nil)
	return admin.BrokerError(cmp.Or(err, response.Err), response.ErrMessage)
}

func (r *restorer) notWritable(err error) error {
	return fmt.Errorf("all records are restored, but topic %q refuses other writes until its setting %s is "+
		"removed: %w", r.topic, restoringKey, r.Connection.Explain(err))
}

// unfinished says what a failed run has left.
func (r *restorer) unfinished(cause error, complete, all int, last restored) error {
	if errors.Is(cause, context.Canceled) {
		cause = errors.New("interrupted")
	}
	return fmt.Errorf("%v\ntopic %q is incomplete, and keeps %s=true: %d of %s restored, and %s of partition %d. "+
		"Remove it with gregor topic delete %s, and restore again", r.Connection.Explain(cause), r.topic, restoringKey,
		complete, terminal.Count(all, "partition"), terminal.Count(last.Records, "record"), last.Partition,
		terminal.Operand(r.topic))
}
