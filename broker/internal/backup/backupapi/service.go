package backupapi

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/admin"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/internal/protocol"
)

// Config is what a Service uses.
type Config struct {
	Store     objectstore.Store // nil without a remote store
	Backups   *backup.Service   // also nil in a drill
	Catalog   *replica.Catalog
	Tree      meta.Tree
	Settings  *config.Server
	Questions *relay.Registry
	Cluster   func(relay.Caller) admin.Cluster
	Audit     *audit.Log
	Now       func() time.Time

	// These let the readers of a deleted topic continue.
	Groups      *groupcoord.Coordinator
	Shares      *sharecoord.Client
	Deliveries  *deliverystate.Store
	RaiseEpochs func(context.Context, *replica.Topic, int32) error // see topics.Admin
}

// Service answers the questions.
type Service struct {
	config  Config
	started time.Time
	running sync.WaitGroup

	mu    sync.Mutex
	tasks map[taskKey]*task // nil after Stop
}

// New registers the answers.
func New(c Config) *Service {
	s := &Service{config: c, started: c.Now(), tasks: map[taskKey]*task{}}
	relay.Answer(c.Questions, protocol.DescribeBackup, s.describe)
	relay.AnswerWaiting(c.Questions, protocol.VerifyBackup, s.answerVerify)
	relay.AnswerWaiting(c.Questions, protocol.RestoreTopic, s.answerRestore)
	relay.Answer(c.Questions, protocol.ContinuesCluster, s.answerContinues)
	relay.AnswerWaiting(c.Questions, protocol.PrepareDeletion, s.prepareDeletion)
	relay.AnswerBrokers(c.Questions, epochQuestion, s.raiseEpochs)
	relay.AnswerBrokers(c.Questions, groupQuestion, s.restoreGroup)
	return s
}

// answerContinues needs no right, because every client is told the cluster's id.
func (s *Service) answerContinues(ctx context.Context, _ api.Request, id string) (bool, error) {
	return backup.Continues(ctx, s.config.Tree, id)
}

func (s *Service) enabled() bool {
	return s.config.Backups != nil && config.RemoteBackup.Of(s.config.Settings)
}

// Age returns that of the newest moment that can be restored. While none is known it counts from the broker's start,
// so that an alert fires for a backup that never begins.
func (s *Service) Age() (age time.Duration, enabled bool) {
	return max(s.config.Now().Sub(cmp.Or(s.config.Backups.Status().Newest, s.started)), 0), s.enabled()
}

func (s *Service) describe(_ context.Context, req api.Request, _ struct{}) (protocol.BackupStatus, error) {
	if !req.May(api.Describe, api.Cluster()) { // every health check asks, so a denial is not worth the audit log
		return protocol.BackupStatus{}, kafkaerr.New(kerr.ClusterAuthorizationFailed,
			"the status of the backup needs DESCRIBE on the cluster")
	}
	if !s.enabled() {
		return protocol.BackupStatus{}, nil
	}
	now := s.config.Backups.Status()
	status := protocol.BackupStatus{
		Enabled: true, Store: storeURL(s.config.Settings.RemoteStore), Scope: now.Scope, Newest: now.Newest,
		Oldest: now.Oldest, Erased: now.Erased, Bytes: now.Bytes, Behind: now.Behind, LostObjects: now.LostObjects,
		NotErased: now.NotErased,
	}
	if age, _ := s.Age(); !now.Newest.IsZero() {
		status.AgeMs = new(age.Milliseconds())
	}
	for _, t := range s.config.Catalog.All() {
		covered := now.Scope != config.ScopeTiered && t.Config().BackupEnable
		switch {
		case covered || systemtopic.Named(t.Name) != nil || !req.May(api.Describe, api.Topic(t.Name)):
		case t.Config().RemoteStorageEnable:
			status.OnlySegments = append(status.OnlySegments, t.Name)
		default:
			status.NotCovered = append(status.NotCovered, t.Name)
		}
	}
	return status, nil
}
