package bootstrap

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gregor/broker/internal/controlplane/clustersettings"
	"gregor/broker/internal/controlplane/clustertime"
	"gregor/broker/internal/controlplane/zookeeper"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/integrity/ledger"
	"gregor/broker/internal/offline"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/quorum"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Config is what a Store needs. All fields are required.
type Config struct {
	// Initial has the static settings. Settings has those in effect, and Open adds the dynamic ones to it.
	Initial  *config.Server
	Settings *dynconfig.Manager
	// Protection is asked before any log is opened.
	Protection *protection.Guard
	FS         vfs.FS
	// Open gives the stored topics to Replicas, and this broker to Cluster.
	Replicas *replica.Manager
	Cluster  *cluster.Cache
	// Endpoints returns the addresses that the broker advertises.
	Endpoints func() []meta.Endpoint
	// Now is this machine's clock, and Clock the cluster's.
	Now   func() time.Time
	Clock *clustertime.Clock
	// DirLogger is for the log directories, TreeLogger for the metadata, and Logger for the rest.
	Logger, DirLogger, TreeLogger *slog.Logger
	Jobs                          *jobs.Supervisor
	Network                       network.Network
	TestHook                      testhook.Hook // may replace the session with ZooKeeper
}

// Store is the metadata and the logs of a broker. Open sets its fields.
type Store struct {
	NodeID     int32 // broker.id, or the id in the log directories
	Tree       meta.Tree
	Controller *controller.Controller
	Dirs       *logdir.Set
	Ledger     *ledger.Ledger
	// ZooKeeper is the session below Tree, or nil if the metadata is elsewhere.
	ZooKeeper *zookeeper.Session
	// Topics are the topics as Open has read them, including those that are being deleted.
	Topics []controller.Topic
	// Events is the queue of changes in the cluster, to which Dirs reports failed logs. It is nil for a single broker.
	Events *metatree.Queue
	// LogFailures counts the reports of Dirs that a log has gone offline or is open again.
	LogFailures atomic.Uint64
	// Fit reports whether a registered broker can take new partitions. The caller sets it before the broker joins its
	// cluster. Without it, all can.
	Fit func(broker int32) bool
	// Refill, if the caller sets it before Open, gets the logs that have no other replica before they are used.
	Refill func(context.Context, []logdir.Spec) error
	// NotBackedUp is set with Refill. It returns those of the logs that the continuous backup lacks.
	NotBackedUp func(context.Context, []logdir.Spec) ([]logdir.Spec, error)
	// MissingLogs are the partitions without another replica whose logs were in no directory at the start.
	MissingLogs []logdir.Spec
	// LastRun says how the logs were written before this start.
	LastRun *lostend.LastRun

	config      Config
	metadataDir string // the log directory that holds the embedded metadata or the quorum

	lostSettings   note // lostSettingsFile
	lostPartitions note // lostPartitionsFile
	newDisks       newDisks
	ranAlone       singleRuns
}

// New returns a store that has not opened anything yet.
func New(c Config) *Store { return &Store{config: c} }

// JoinQuorum starts a node of the built-in quorum, and returns it once its metadata is current.
type JoinQuorum func(context.Context) (*quorum.Node, error)

// Open locks the log directories, opens the metadata and the logs, and fills the catalog. It calls join if the
// metadata is in the built-in quorum.
//
// The caller must close Dirs and Tree if they are set, even after an error. The tree of a quorum closes with its node.
func (s *Store) Open(ctx context.Context, join JoinQuorum) error {
	if err := s.checkMode(ctx); err != nil {
		return err
	}
	if s.config.Initial.ZooKeeper.Connect == "" { // otherwise it needs the session
		s.restoreIdentities(ctx)
	}
	location, err := metadatadir.ForStart(s.config.FS, s.config.Initial, s.config.Logger)
	if err != nil {
		return err
	}
	s.metadataDir = location.Dir
	found, err := s.planKafkaImport(ctx, location)
	if err != nil {
		return err
	}
	plan := &logPlan{settings: s.config.Settings, cluster: s.config.Initial.InCluster()}
	options := s.logDirOptions(plan, location.Dir)
	options.Locked = func(d *logdir.Set) error { return s.planLogs(ctx, plan, d, location, found) }
	if s.config.Initial.InCluster() {
		if s.config.Initial.InQuorum() {
			options.ClusterID, options.BrokerID, err = s.openQuorum(ctx, join)
			options.MetadataDir = s.metadataDir
		} else {
			options.ClusterID, options.BrokerID, err = s.openZooKeeper(ctx)
		}
		if err != nil {
			return err
		}
		s.Events = metatree.NewQueue(s.Tree, s.config.Jobs, "the cluster")
	}
	if err := s.openLogDirs(options); err != nil {
		return err
	}
	plan.lastRun.Store(nil)
	s.MissingLogs = slices.DeleteFunc(plan.soleReplicas(s.NodeID), s.hasLog)
	if err := s.checkLostDirectories(ctx); err != nil {
		return err
	}
	s.recordIdentities()
	if err := location.Record(s.config.FS); err != nil {
		s.config.Logger.Warn("cannot record where the metadata is; the next start tries again", "error", err)
	}
	if err := s.openTopics(ctx, plan); err != nil {
		return err
	}
	s.Topics = plan.topics
	if n := len(plan.replicas); n > 0 && !s.Dirs.WasClean() {
		s.config.Logger.Info("last stop was not clean: syncing what was recovered before clients are served",
			"partitions", n)
	}
	// The sync lets the first client find the high watermarks where they were.
	return s.Dirs.Sync(ctx)
}

// checkMode refuses the directories of a node if the settings lack its cluster. It precedes every write.
func (s *Store) checkMode(ctx context.Context) error {
	conf := s.config.Initial
	if conf.InQuorum() {
		return nil
	}
	if err := quorum.CheckNoNode(ctx, conf); err != nil || conf.InCluster() {
		return err
	}
	return metadatadir.CheckNotNode(ctx, s.config.FS, metadatadir.SearchPath(conf))
}

// openQuorum joins the quorum and returns whom the log directories must belong to.
func (s *Store) openQuorum(ctx context.Context, join JoinQuorum) (clusterID string, nodeID int32, err error) {
	node, err := join(ctx)
	if err != nil {
		return "", -1, err
	}
	s.Tree, s.metadataDir = node.Node, node.Dir
	return node.Identity.Quorum.Cluster, node.Identity.Self.Node, nil
}

// planLogs reads the metadata into plan. It runs when the directories are locked and no log is open yet.
func (s *Store) planLogs(
	ctx context.Context, plan *logPlan, d *logdir.Set, location metadatadir.Location, found *adopt.Plan,
) (err error) {
	s.NodeID = d.BrokerID()
	var topics []controller.Topic
	if s.config.Initial.InCluster() {
		topics, err = s.readShared(ctx, d)
		s.ranAlone = s.findSingleRuns(ctx)
	} else {
		topics, err = s.openEmbedded(ctx, d, location, found)
	}
	if err != nil {
		return err
	}
	if err := s.checkProtection(ctx); err != nil {
		return err
	}
	if err := s.checkLostSettings(); err != nil {
		return err
	}
	if plan.kafkaMetadataDir, err = s.finishHandover(ctx, topics); err != nil {
		return err
	}
	err = offline.ResumeClaim(ctx, s.config.FS, metadatadir.SearchPath(s.config.Initial), s.Tree, d.ClusterID())
	if err != nil {
		return err
	}
	// This follows the checks above, so that a move can still be declared after they have refused a start.
	if err := s.becomeOriginal(ctx, topics); err != nil {
		return err
	}
	d.SetParallel(s.config.Settings.RecoveryThreads())
	if err := plan.setTopics(topics, s.NodeID); err != nil {
		return err
	}
	s.findNewDisks(plan, d)
	s.LastRun = lostend.ReadLastRun(s.config.FS, s.DataDir())
	plan.lastRun.Store(s.LastRun)
	return nil
}

// checkProtection refuses settings that lack what the data was secured with.
func (s *Store) checkProtection(ctx context.Context) error {
	if s.ZooKeeper != nil { // its server may lag, whereas a node of the quorum has just caught up
		if err := metatree.Sync(ctx, s.Tree); err != nil {
			return err
		}
	}
	earlier := protection.Earlier{Dirs: metadatadir.SearchPath(s.config.Initial)}
	if s.config.Initial.InCluster() {
		var err error
		if earlier.State, err = clustersettings.ProtectionBeforeUpgrade(ctx, s.Tree); err != nil {
			return err
		}
		if earlier.Told, err = clustersettings.ProtectionToldBy(ctx, s.Tree, s.NodeID); err != nil {
			return err
		}
	}
	return s.config.Protection.Admit(ctx, s.Tree, s.config.Settings.Current(), s.NodeID, earlier)
}

// openTopics fills the catalog.
func (s *Store) openTopics(ctx context.Context, plan *logPlan) error {
	if err := s.reviewLogs(ctx, plan); err != nil {
		return fmt.Errorf("comparing the logs with the metadata: %w", err)
	}
	if s.Refill != nil {
		isHeld := func(id logdir.Spec) bool { return len(s.newDisks.held) > 0 && !s.hasLog(id) }
		if err := s.Refill(ctx, slices.DeleteFunc(plan.soleReplicas(s.NodeID), isHeld)); err != nil {
			return err
		}
	}
	s.warnOfMissing(plan.replicas)
	if s.config.Initial.InCluster() {
		s.config.Replicas.UseTombstones(s.Tree)
	}
	if err := s.config.Replicas.Open(ctx, s.NodeID, s.Dirs, s.Controller.TopicConfig, plan.topics); err != nil {
		return err
	}
	if strays := s.config.Replicas.StrayLogs(plan.hasTopicOf); len(strays) > 0 {
		s.config.Logger.Warn("partitions in the log directories belong to no topic of the metadata; "+
			"they stay on the disk and are not served",
			"partitions", len(strays), "first", strays[0].String(), "metadata", s.Where())
	}
	return nil
}

// warnOfMissing logs replicas that are about to start empty: a crash has interrupted their creation, or their data is
// elsewhere.
func (s *Store) warnOfMissing(replicas []logdir.TopicPartition) {
	missing := slices.DeleteFunc(slices.Clone(replicas), func(tp logdir.TopicPartition) bool {
		_, found := s.Dirs.Get(tp)
		return found
	})
	if len(missing) > 0 && s.Dirs.Offline() == nil && len(s.newDisks.held) == 0 {
		s.config.Logger.Warn("partitions are in no log directory and begin empty; "+
			"if log.dirs lacks a directory, stop and add it",
			"partitions", len(missing), "first", missing[0].String(), "log.dirs", s.config.Initial.LogDirs)
	}
}

// DataDir returns the directory that holds the metadata. Before Open, it is the first of log.dirs.
func (s *Store) DataDir() string { return cmp.Or(s.metadataDir, s.config.Initial.LogDir) }

// metaFile returns the path of the embedded metadata.
func (s *Store) metaFile() string { return filepath.Join(s.DataDir(), meta.FileName) }

// DatabaseFile returns the path of the open file to which the metadata is written, or "" on ZooKeeper.
func (s *Store) DatabaseFile() string {
	switch {
	case s.config.Initial.InQuorum():
		return store.DatabasePath(s.DataDir())
	case s.config.Initial.InCluster():
		return ""
	}
	return s.metaFile()
}

// Where says where the topics and settings are: a file, the built-in quorum or ZooKeeper.
func (s *Store) Where() string {
	if s.config.Initial.InQuorum() {
		return "the quorum of " + strings.Join(s.config.Initial.Cluster.Nodes, ",")
	}
	if connect := s.config.Initial.ZooKeeper.Connect; connect != "" {
		return "ZooKeeper at " + connect
	}
	return s.metaFile()
}
