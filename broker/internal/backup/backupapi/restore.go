package backupapi

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/internal/admin"
	"gregor/internal/protocol"
)

const (
	// reportBytes is how much is written between two results. The command fetches each, so the user's quotas set the pace.
	reportBytes  = 1 << 20
	writeTimeout = 30 * time.Second
)

// topicRestorer creates a topic with the user's rights, and fills it for a user who may write to it. The broker's own
// rights only serve to prepare the new topic, and to store positions that the user may change. No existing topic is
// touched.
type topicRestorer struct {
	topicReader
	config *Config
	user   relay.Caller
}

func (s *Service) answerRestore(ctx context.Context, req api.Request, asked protocol.BackupTask) (protocol.BackupProgress, error) {
	topic := api.Topic(asked.Topic)
	// The past has records that were erased since, perhaps before the user was given READ. Undoing that is for those
	// who may decide on it.
	for _, operation := range []kmsg.ACLOperation{api.Read, api.Delete} {
		if err := req.Check(operation, topic); err != nil {
			return protocol.BackupProgress{}, err
		}
	}
	if err := req.Check(api.Write, api.Topic(asked.As)); err != nil {
		return protocol.BackupProgress{}, err
	}
	user := s.config.Questions.Caller(req)
	r := &topicRestorer{config: &s.config, user: user, topicReader: topicReader{
		asked: asked, showsConfig: req.May(api.DescribeConfigs, topic), brokers: len(user.Cluster().Brokers),
		backups: s.config.Backups, settings: s.config.Settings,
	}}
	return s.poll(ctx, asked, topic, r.run)
}

func (r *topicRestorer) run(ctx context.Context, t *task) error {
	r.task = t
	target := admin.Restore{Cluster: r.config.Cluster(r.user), Topic: r.asked.As, Timeout: writeTimeout}
	target.Hidden = r.asked.As == r.asked.Topic
	if err := target.Validate(ctx, 1, -1); err != nil { // before the long download
		return err
	}
	switch err := r.verify(ctx); {
	case err != nil:
		return err
	case len(r.topic.Missing) > 0 && !r.asked.AcceptMissing:
		return errors.New("records are missing, so nothing was created; name another time with --at, or add --accept-missing")
	case r.asked.DryRun:
		if err := target.Validate(ctx, len(r.topic.Partitions), r.topic.Replicas); err != nil || !target.Hidden {
			return err
		}
		return r.emit(ctx, protocol.BackupResult{Readers: r.planReaders()})
	}
	if err := target.Create(ctx, len(r.topic.Partitions), r.topic.Replicas); err != nil {
		return err
	}
	r.config.Audit.Changed("topic created from the backup", r.user.Request().Sender(),
		"topic", r.asked.As, "source", r.asked.Topic, "moment", backup.FormatTime(r.topic.Moment))
	if err := r.report(ctx, admin.Restored{}, 0); err != nil { // tells the command that the topic exists
		return err
	}
	target.Cluster = r.config.Cluster(r.user.Authorized())
	for _, p := range r.partitions {
		if err := r.fill(ctx, target.Copier(p.plan.Index), p); err != nil {
			r.backups.ReportDamage(ctx, err)
			return fmt.Errorf("partition %s: %w", p.plan.Partition, err)
		}
	}
	if target.Hidden {
		if err := r.resumeReaders(ctx, newTopic{Name: target.Topic, ID: target.ID()}); err != nil {
			return err
		}
	}
	return target.Finish(ctx)
}

func (r *topicRestorer) fill(ctx context.Context, c *admin.Copier, p *partitionReader) error {
	if err := c.Begin(ctx, p.plan.Start); err != nil {
		return err
	}
	unreported := 0
	err := p.read(ctx, func(data []byte) error {
		if unreported >= reportBytes {
			if err := r.report(ctx, c.Result, unreported); err != nil {
				return err
			}
			unreported = 0
		}
		unreported += len(data)
		return c.AddBatch(ctx, data)
	})
	if err != nil {
		return err
	}
	if r.reached != nil {
		if err := c.Skip(ctx, r.nextOffset(p.plan.Index)); err != nil {
			return err
		}
	}
	if err := c.Flush(ctx); err != nil {
		return err
	}
	return r.report(ctx, c.Result, unreported)
}

func (r *topicRestorer) report(ctx context.Context, done admin.Restored, bytesRead int) error {
	r.config.Questions.ChargeFetch(r.user.Request(), int64(bytesRead))
	return r.emit(ctx, protocol.BackupResult{Restored: new(protocol.BackupRestored(done))})
}
