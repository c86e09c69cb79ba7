package inspect

import (
	"sync/atomic"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/core/activity"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/accessview"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/clientview"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/broker/internal/operate/inspect/refusalview"
	"gregor/broker/internal/operate/inspect/schemaview"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/broker/internal/quorum/roster"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/storage/archive/archiver"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/keyindex"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/storage/outlook"
	"gregor/broker/internal/tiered/remotelog"
	"gregor/internal/admin/declared"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/internal/problem"
	"gregor/log/logdir"
	"gregor/wire"
)

// Parts are the parts of a broker that the views look into. All fields but Quorum and ACLs are required.
type Parts struct {
	NodeID             int32
	ClusterID, Version string
	Settings           func() *config.Server
	Now                func() time.Time
	MachineNow         func() time.Time // for rates and the uptime, which a correction of Now would distort
	Problems           func() []problem.Problem

	Cluster *cluster.Cache
	Quorum  func() roster.Status
	// Leaders asks other brokers for offsets. Their questions wait for that, so it must not be the relay's client.
	Leaders     cluster.Client
	Listeners   *listeners.Set
	Connections func() []wire.Connection
	Activity    *activity.Ledger
	Quotas      *quota.Manager
	Audit       *audit.Log
	ACLs        *authorizer.Authorizer
	Declared    func() *declared.State

	Catalog     *replica.Catalog
	Dirs        *logdir.Set
	Disks       *diskspace.Guard
	Outlook     *outlook.Forecaster
	Maintenance *maintenance.Manager
	Archiver    *archiver.Archiver
	Tiered      *remotelog.Reporter
	Delivery    *delivery.Engine
	Unfinished  *unfinished.Tracker
	Losses      *unfinished.Counters
	Backlog     *unfinished.Watcher
	Refusals    refusalview.Config
	KeyIndexes  *keyindex.Indexer
	// SearchedBytes counts what searches read.
	SearchedBytes *atomic.Int64

	Groups       *groupcoord.Coordinator
	WarnsOfGroup func(group string) bool
	Transactions *txncoord.Coordinator
}

// Register makes the registry answer the questions of all views. It does so also without an HTTP listener, since a
// command or the console of another broker may ask. Only with one does it record a history, which it returns and which
// the caller must stop. The caller also runs the reporter.
func Register(r *relay.Registry, p Parts) (recorder *history.Recorder, reporter *brokerview.Reporter) {
	conf := p.Settings()
	source := groupview.NewSource(groupview.Config{
		Groups: p.Groups, Catalog: p.Catalog, Cluster: p.Cluster, Peers: p.Leaders, Now: p.Now,
	})
	if conf.HTTP.Address != "" {
		recorder = history.New(history.Config{
			Topics: p.Catalog.All, LogBytes: replica.LogBytes, Syncs: p.Dirs.CommitStats,
			Lags: source.Lags, Now: p.MachineNow,
		})
		recorder.Start()
	}
	access := accessview.Config{
		NodeID: p.NodeID, ACLs: p.ACLs, Audit: p.Audit, Declared: p.Declared, Connections: p.Connections,
		NodeLogin: func() *sasl.Login { return nil }, NodeUser: p.Listeners.PeerUser,
	}
	if conf.InCluster() {
		access.NodeLogin = p.Listeners.PeerSCRAMLogin
	}
	accessview.Register(r, access)
	history.Register(r, recorder, p.Catalog)
	explainer := groupexplain.Config{
		Groups: p.Groups, Catalog: p.Catalog, Source: source, Maintenance: p.Maintenance, Losses: p.Losses,
		Backlog: p.Backlog, Arrivals: groupexplain.NewArrivals(p.Now), Warns: p.WarnsOfGroup, Refusals: p.Refusals,
	}
	groupview.Register(r, source, recorder, explainer.Judge)
	groupexplain.Register(r, explainer)
	reporter = brokerview.Register(r, brokerview.Config{
		Version: p.Version, ClusterID: p.ClusterID, Catalog: p.Catalog, Dirs: p.Dirs, Disks: p.Disks, Quorum: p.Quorum,
		Listeners: p.Listeners, InterBrokerListener: conf.InterBrokerListener, History: recorder, Now: p.MachineNow,
		NodeID: p.NodeID, Settings: p.Settings, Checks: p.Problems, HasACLs: p.ACLs != nil, SampleEnds: explainer.SampleEnds,
		Outlook: p.Outlook,
	})
	topicview.Register(r, topicview.Config{
		Catalog: p.Catalog, Cluster: p.Cluster, Settings: p.Settings, Maintenance: p.Maintenance, Outlook: p.Outlook,
		Archiver: p.Archiver, Tiered: p.Tiered, Delivery: p.Delivery, Groups: p.Unfinished, History: recorder, Now: p.Now,
	})
	recordview.Register(r, recordview.Config{
		Catalog: p.Catalog, Cluster: p.Cluster, Quotas: p.Quotas, Audit: p.Audit,
		KeyIndexes: p.KeyIndexes, SearchedBytes: p.SearchedBytes,
	})
	if conf.Registry.Address != "" {
		schemaview.Register(r)
	}
	txnview.Register(r, txnview.Config{Catalog: p.Catalog, Coordinator: p.Transactions, Now: p.Now})
	clientview.Register(r, clientview.Config{
		NodeID: p.NodeID, Connections: p.Connections, Activity: p.Activity, Catalog: p.Catalog,
	})
	return recorder, reporter
}
