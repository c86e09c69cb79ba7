package broker

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/controlplane/automove"
	"gregor/broker/internal/controlplane/clustersettings"
	"gregor/broker/internal/controlplane/clustertime"
	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/integrity/repair"
	"gregor/broker/internal/quorum/roster"
	"gregor/broker/internal/server/configapi"
	"gregor/broker/internal/server/features"
	"gregor/broker/internal/storage/logdirapi"
	"gregor/broker/internal/storage/metadatadir"
)

// controlPlaneParts holds what changes topics, and what makes the broker a member of its cluster.
type controlPlaneParts struct {
	peers  cluster.Client // shared by topics and the coordinators of groups and transactions
	topics *topics.Admin
	member *membership.Member           // set by startReplication; nil for a single broker
	active *activecontroller.Controller // the same
	moves  *automove.Mover              // the same

	informed <-chan struct{}           // see controlapi.Fence.Informed
	behind   func() bool               // controlapi.Fence.Behind; nil for a single broker
	compared *clustersettings.Comparer // has the longest retention of the cluster
}

// startControlPlane starts the cluster's clock and serves the requests that change topics. The active controller and
// the membership are built by startReplication.
func (b *instance) startControlPlane(ctx context.Context, s *services) error {
	if b.conf.InCluster() {
		b.compareClocks()
	}
	peers := b.newPeerPool()
	b.testHook.Visit(&peers)
	planner := b.store.NewPlanner()
	admin := topics.New(topics.Config{
		Replicas:   b.replicas,
		Controller: b.store.Controller,
		Planner:    planner,
		Tree:       b.store.Tree,
		Cluster:    b.cluster,
		Peers:      peers,
		Quotas:     b.quotas,
		Settings:   b.settings.Current,
		Audit:      b.audit,
		Refusals:   b.refusals,
		Logger:     b.logger,
		Policy: topics.Policy{
			AutoCreate: b.conf.AutoCreateTopics,
			Delete:     b.conf.DeleteTopics,
			Define:     func(name string) controller.NewTopic { return coordinator.Definition(name, b.conf) },
		},
	})
	b.router.Add(s.server.turnAway.GuardController(admin.Routes())...)
	b.checks.Add(admin.InternalTopicProblems)
	b.checks.Add(admin.ValidationProblems)
	s.controlPlane = controlPlaneParts{peers: peers, topics: admin, compared: b.newComparer()}
	b.testHook.Visit(&admin, &planner, &s.controlPlane.member)
	if b.conf.InCluster() {
		return nil // the active controller resumes deletions
	}
	return admin.ResumeDeletions(ctx, b.store.Topics)
}

// compareClocks starts to read the clocks of the other brokers.
func (b *instance) compareClocks() {
	client := b.newPeerClient()
	b.onStop(func() { client.Close() })
	b.onStop(b.clock.Compare(clustertime.Peers{
		Cluster: b.cluster,
		Client:  client,
		Members: b.knownBrokers,
		Logger:  b.logger,
	}))
	b.checks.Add(b.clock.Problems)
}

// knownBrokers returns the brokers that have a replica or belong to the quorum, whether they run or not.
func (b *instance) knownBrokers() []int32 {
	found := make(map[int32]struct{})
	for _, t := range b.replicas.Catalog().All() {
		for _, p := range t.Partitions() {
			for _, id := range p.Leadership().Replicas {
				found[id] = struct{}{}
			}
		}
	}
	for _, id := range roster.NodeIDs(b.quorumStatus())() {
		found[id] = struct{}{}
	}
	return slices.Collect(maps.Keys(found))
}

// newActiveController serves the requests from the controller, and those to it for when this broker is elected.
func (b *instance) newActiveController(
	session metatree.Tree, fence *controlapi.Fence, s *services,
) *activecontroller.Controller {
	var hasSession func(int32) bool
	if b.quorum != nil {
		hasSession = b.quorum.Node.HasSession
	}
	active := activecontroller.New(activecontroller.Config{
		Tree:            session,
		Metadata:        b.store.Controller,
		Events:          b.store.Events,
		Replicas:        b.replicas,
		Topics:          s.controlPlane.topics,
		Cluster:         b.cluster,
		Fence:           fence,
		Dialer:          b.listeners.Dialer(strconv.Itoa(int(b.store.NodeID))),
		Health:          s.replication.heartbeats,
		Settings:        b.settings.Current,
		PrepareTransfer: b.newTransferPreparer(),
		HasSession:      hasSession,
		UncleanStart:    !b.store.Dirs.WasClean(),
		Jobs:            b.jobs,
		Logger:          b.logger,
	})
	b.router.Add(controlapi.Routes(b.replicas, fence, b.logger)...)
	b.router.Add(active.Routes()...)
	return active
}

// connectController lets the active controller carry out changes of topics, and tells it of what may need an election.
func (b *instance) connectController(active *activecontroller.Controller, s *services) {
	s.controlPlane.active = active
	s.controlPlane.topics.SetAnnouncer(active)
	s.controlPlane.topics.SetAssigner(active)
	s.replication.heartbeats.Subscribe(active.Recheck)
	s.replication.heartbeats.Subscribe(active.RetryDeletions)
	b.store.Fit = s.replication.heartbeats.Fit
	b.settings.OnChange(active.Recheck) // for the default of unclean.leader.election.enable
	local := logdirapi.Describer(b.store.Dirs, b.settings.Cordoned)
	s.controlPlane.moves = automove.Start(automove.Config{
		Active: active.ForMoves, Tree: b.store.Tree, Metadata: b.store.Controller, Settings: b.settings.Current,
		Describe: automove.DescribeWith(b.store.NodeID, b.newPeerPool(), local), Jobs: b.jobs, Logger: b.logger,
		Members: roster.NodeIDs(b.quorumStatus()),
	})
	b.onStop(s.controlPlane.moves.Stop)
	b.checks.Add(s.controlPlane.moves.Problems)
}

// newMember returns the broker's membership in its cluster, which begins with joinCluster.
func (b *instance) newMember(
	session metatree.Tree, fence *controlapi.Fence, active *activecontroller.Controller, repairer *repair.Repairer,
	s *services,
) *membership.Member {
	shutdown := membership.Shutdown{Peers: b.newPeerClient(), Liveness: s.replication.heartbeats}
	if r := &b.conf.Replication; r.ControlledShutdown {
		shutdown.Attempts, shutdown.MaxBackoff = r.ControlledShutdownRetries, r.ControlledShutdownBackoff
	}
	checkNotMoved := func(ctx context.Context) error { return metadatadir.CheckNotMoved(ctx, session, b.Metadata()) }
	configChanges := s.server.configChanges
	member := membership.New(membership.Config{
		Tree:     session,
		Metadata: b.store.Controller,
		Events:   b.store.Events,
		Active:   active,
		Ledger:   b.store.Ledger.Replicas,
		Replicas: b.replicas,
		Cluster:  b.cluster,
		Jobs:     b.jobs,
		Logger:   b.logger,
		Registration: membership.Registration{
			Endpoints:         b.listeners.Registered,
			CheckNotMoved:     checkNotMoved,
			Prepare:           repairer.Prepare,
			Fence:             fence,
			Created:           b.clock.Registered,
			ConnectionTimeout: b.conf.ZooKeeper.ConnectionTimeout,
		},
		Shutdown: shutdown,
		Settings: membership.Settings{
			Follow:          configChanges.Follow,
			Reset:           configChanges.Reset,
			RefreshFeatures: s.server.featureLevels.Refresh,
			FeaturesPath:    features.Path,
			RefreshBrokers:  s.server.brokerFeatures.Refresh,
			CapablePath:     features.CapablePath,
			Cordoned:        b.settings.AllCordoned,
		},
	})
	b.settings.OnChange(member.PublishCordon)
	configChanges.Topics = configapi.TopicRefresher{Catalog: b.replicas.Catalog(), ByName: member.RefreshTopicConfigs}
	return member
}

// joinCluster registers the broker, unless it is a single one. Clients that connect meanwhile wait, because a broker
// that is about to become the controller would reject their requests.
func (b *instance) joinCluster(ctx context.Context, s *services) error {
	member := s.controlPlane.member
	if member == nil {
		return nil
	}
	b.reportProgress("registering in the cluster")
	if err := b.listeners.CheckPeers(ctx); err != nil {
		return err
	}
	if err := member.Join(ctx); err != nil {
		return err
	}
	if !b.clusterTest().Paused {
		member.Start()
		b.life.handOver = member.HandOver
	}
	b.compareSettings(ctx, s)
	if b.quorum != nil {
		return b.quorum.AwaitBrokers(ctx)
	}
	return nil
}

// clusterTest returns which parts of the cluster a test plays itself. Outside tests, it is the zero value.
func (b *instance) clusterTest() (test testhook.Cluster) {
	b.testHook.Visit(&test)
	return test
}
