package archives

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/backup"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
	"gregor/log/batch"
)

// FromBackup is "gregor restore --topic". It makes a topic as from an archive, with batches that a broker reads from
// the backup.
type FromBackup struct {
	Topic, As             string
	At                    time.Time
	AcceptMissing, DryRun bool
}

var errDryRun = errors.New("dry run")

type backupRestorer struct {
	restorer
	options FromBackup
	old     *protocol.BackupTopic
	created bool
	copier  *copier // of the current partition
	results []restored
}

// Run needs a session that can ask questions.
func (o FromBackup) Run(s *admin.Session) error {
	ctx, stop := s.UntilInterrupted()
	defer stop()
	r := &backupRestorer{restorer: restorer{Session: s, topic: cmp.Or(o.As, o.Topic), replicas: -1}, options: o}
	if err := r.checkTarget(ctx); err != nil {
		return err
	}
	task := backup.Task{Session: s, Question: protocol.ReadBackup, Label: "Restoring"}
	task.Topic, task.At = o.Topic, o.At
	err := task.Run(ctx, func(result *protocol.BackupResult) error {
		if result.Topic != nil {
			return r.begin(ctx, result.Topic)
		}
		return r.write(ctx, result)
	})
	switch {
	case errors.Is(err, errDryRun):
		return r.Print(r.old, r.printPlan)
	case err != nil && r.created:
		return r.unfinished(err, len(r.results), len(r.old.Partitions), cmp.Or(r.copier, new(copier)).result)
	case err != nil:
		return err
	}
	r.endPartition()
	if err := r.finish(ctx); err != nil {
		return r.notWritable(err)
	}
	return r.Print(r.results, r.printResults)
}

// checkTarget finds a taken name and missing rights before the long download.
func (r *backupRestorer) checkTarget(ctx context.Context) error {
	if err := r.create(ctx, 1, r.Admin.ValidateCreateTopics); err != nil {
		return err
	}
	responses, err := admin.Within(ctx, r.Session, func(ctx context.Context) (kadm.AlterConfigsResponses, error) {
		return r.Admin.ValidateAlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: restoringKey}}, r.topic)
	})
	response, _ := responses.On(r.topic, nil) // with the right, it says that the topic is unknown
	if errors.Is(cmp.Or(err, response.Err), kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("filling topic %q also needs WRITE, DELETE and ALTER_CONFIGS on it; add those ACLs", r.topic)
	}
	return err
}

func (r *backupRestorer) begin(ctx context.Context, old *protocol.BackupTopic) error {
	r.old, r.replicas = old, old.Replicas
	for _, missing := range old.Missing {
		r.Warnf("%s", missing)
	}
	switch {
	case len(old.Missing) > 0 && !r.options.AcceptMissing:
		return errors.New("records are missing, so nothing was created; name another time with --at, or add --accept-missing")
	case r.options.DryRun:
		return errDryRun
	}
	if err := r.create(ctx, len(old.Partitions), r.Admin.CreateTopics); err != nil {
		return err
	}
	r.created = true
	r.AwaitTopics(ctx, len(old.Partitions), r.topic)
	return nil
}

func (r *backupRestorer) write(ctx context.Context, result *protocol.BackupResult) error {
	if n := result.Partition; r.copier == nil || r.copier.result.Partition != n {
		r.endPartition()
		r.copier = r.newCopier(n)
		if err := r.copier.begin(ctx, r.old.Partitions[n].Start); err != nil {
			return err
		}
	}
	for rest := result.Batches; len(rest) > 0; {
		e, err := batch.ReadEntry(rest)
		if err != nil || e.Size > len(rest) {
			return cmp.Or(err, batch.ErrCorrupt)
		}
		if err := r.copier.addBatch(ctx, rest[:e.Size], e.Codec); err != nil {
			return err
		}
		rest = rest[e.Size:]
	}
	return r.copier.send(ctx)
}

// addBatch skips the records below the log start.
func (c *copier) addBatch(ctx context.Context, data []byte, codec batch.Codec) error {
	err := c.reader.Reset(data, 0)
	for record := new(batch.Record); err == nil && c.reader.Next(record); {
		if record.Offset >= c.next {
			err = c.add(ctx, record, codec)
		}
	}
	if err = cmp.Or(err, c.reader.Err()); err != nil {
		return err
	}
	return c.endBatch(ctx)
}

func (r *backupRestorer) endPartition() {
	if r.copier != nil {
		r.results = append(r.results, r.copier.result)
	}
}

func (r *backupRestorer) printPlan(page *terminal.Page) {
	page.Row("PARTITION", "START", "END")
	for n, p := range r.old.Partitions {
		page.Row(n, p.Start, p.End)
	}
	page.Linef("Dry run: topic %s can be restored as it was at %s.", r.options.Topic, backup.FormatMoment(r.old.Moment))
}

func (r *backupRestorer) printResults(page *terminal.Page) {
	page.Row("TOPIC", "PARTITION", "START", "END", "RECORDS")
	for _, p := range r.results {
		page.Row(p.Topic, p.Partition, p.From, p.Next, p.Records)
	}
	page.Linef("These are the records of %s at %s.", r.options.Topic, backup.FormatMoment(r.old.Moment))
	page.Linef("The new topic has unlimited retention and no compaction.")
	if len(r.old.Settings) > 0 {
		page.Linef("The old one had these settings: %s", strings.Join(r.old.Settings, " "))
	}
}
