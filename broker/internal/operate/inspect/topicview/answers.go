package topicview

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/archive/archiver"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/storage/outlook"
	"gregor/broker/internal/tiered/remotelog"
	"gregor/internal/config"
	"gregor/internal/protocol"
	"gregor/internal/protocol/diskapi"
)

// Config is what the answers are made from. Only History may be nil.
type Config struct {
	Catalog     *replica.Catalog
	Cluster     *cluster.Cache
	Settings    func() *config.Server
	Maintenance *maintenance.Manager
	Outlook     *outlook.Forecaster
	Archiver    *archiver.Archiver
	Tiered      *remotelog.Reporter
	Delivery    *delivery.Engine
	Groups      maintenance.Groups
	History     *history.Recorder
	Now         func() time.Time
}

// local answers questions about this broker.
type local struct{ Config }

// Register makes this broker answer the questions about topics.
func Register(registry *relay.Registry, c Config) {
	l := &local{c}
	relay.AnswerLocally(registry, namesQuestion, l.names)
	relay.AnswerLocally(registry, topicsQuestion, l.topics)
	relay.AnswerLocally(registry, topicQuestion, l.topic)
	relay.Answer(registry, usageQuestion, l.encodedUsage)
	relay.Answer(registry, partitionsQuestion, l.partitions)
	relay.AnswerLocally(registry, settingsQuestion, l.settings)
	relay.Answer(registry, segmentsQuestion, l.segments)
	relay.AnswerLocally(registry, deletionQuestion, l.checkDeletion)
	relay.Answer(registry, retentionQuestion, l.previewRetention)
	relay.AnswerWaiting(registry, protocol.PreviewRetention,
		func(ctx context.Context, req api.Request, change protocol.RetentionChange) (protocol.RetentionEffect, error) {
			return PreviewRetention(ctx, registry.Caller(req), change)
		})
	relay.Answer(registry, sharesQuestion, l.shares)
	relay.AnswerWaiting(registry, diskapi.PreviewGrowth,
		func(ctx context.Context, req api.Request, change protocol.RetentionChange) ([]string, error) {
			return PreviewGrowth(ctx, registry.Caller(req), change)
		})
	relay.AnswerWaiting(registry, tieringQuestion,
		func(ctx context.Context, req api.Request, q protocol.Subject) (*Tiering, error) {
			return GetTiering(ctx, registry.Caller(req), q.Name)
		})
	relay.AnswerWaiting(registry, protocol.ExplainTopic,
		func(ctx context.Context, req api.Request, q protocol.Subject) (protocol.TopicExplanation, error) {
			return Explain(ctx, registry.Caller(req), q)
		})
}

// find returns a topic on which the sender has a right.
func (l *local) find(req api.Request, op kmsg.ACLOperation, name string) (*replica.Topic, error) {
	if err := req.Check(op, api.Topic(name)); err != nil {
		return nil, err
	}
	if t := l.Catalog.ByName(name); t != nil && len(t.Announced()) > 0 {
		return t, nil
	}
	return nil, unknownTopic(name)
}

func unknownTopic(name string) error {
	return kafkaerr.New(kerr.UnknownTopicOrPartition, "topic %.255q does not exist", name)
}

func unknownPartition(topic string, n int32, count int) error {
	return kafkaerr.New(kerr.UnknownTopicOrPartition, "topic %s has no partition %d; it has 0 to %d", topic, n, count-1)
}

// lastTime is the last millisecond that RFC 3339 can express. Producers may send later timestamps.
const lastTime = 253402300799999

// timeOf converts a timestamp. A negative one, which stands for none, becomes the zero time.
func timeOf(ms int64) time.Time {
	if ms < 0 {
		return time.Time{}
	}
	return time.UnixMilli(min(ms, lastTime)).UTC()
}
