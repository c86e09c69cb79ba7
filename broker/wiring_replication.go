package broker

import (
	"context"
	"fmt"

	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/controlplane/isolation"
	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/integrity/repair"
	"gregor/broker/internal/replication/follower"
	"gregor/broker/internal/replication/isrchange"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/transfer"
	"gregor/internal/problem"
	"gregor/log/logdir"
)

// replicationParts holds what a broker in a cluster needs to keep its replicas in sync. A single broker has none of it.
type replicationParts struct {
	heartbeats *liveness.Monitor // also nil if heartbeats are turned off
	fetchers   *follower.Manager
	repairer   *repair.Repairer
}

// startReplication builds the parts that only a broker in a cluster has. The active controller and the membership are
// among them, because they and replication depend on each other in turn.
func (b *instance) startReplication(_ context.Context, s *services) error {
	session, inCluster := b.store.Tree.(metatree.Tree)
	if inCluster {
		s.replication.heartbeats = b.startHeartbeats(s)
	} else if !b.clusterTest().Controlled {
		return nil
	}
	fence := controlapi.NewFence(b.store.Controller, b.store.Tree, b.cluster)
	active := b.newActiveController(session, fence, s)
	b.startISRChanges(fence, active, s)
	b.testHook.Visit(&fence, &active)
	if !inCluster {
		return nil // a test plays the controller and the followers
	}
	s.controlPlane.informed = fence.Informed()
	s.controlPlane.behind = fence.Behind
	b.replicas.SetCatchUp(session.Sync)
	b.replicas.SetBehind(fence.BehindSince)
	b.connectController(active, s)
	repairer := b.newRepairer(session)
	s.replication.repairer = repairer
	s.storage.scrubber.Rebuild = repairer.Rebuild
	s.storage.files.Rebuild = repairer.Rebuild
	b.checks.Add(repairer.Problems)
	s.controlPlane.member = b.newMember(session, fence, active, repairer, s)
	b.onStop(s.controlPlane.member.Leave, repairer.Stop)
	s.replication.fetchers = b.startFetchers(fence, repairer, s)
	if refiller := s.tiered.refiller; refiller != nil {
		b.onStop(refiller.Follow(b.life.lostEnds, b.jobs))
	}
	cut := isolation.Config{
		Cluster: b.cluster, Heartbeats: s.replication.heartbeats, Tree: session, Replicas: b.replicas,
		TurnAway: s.server.turnAway.SetExcept, Depose: s.controlPlane.member.DeposeCutOff, Logger: b.logger,
	}
	b.testHook.Visit(&s.replication.fetchers, &cut)
	detector := isolation.Start(cut)
	b.onStop(detector.Stop)
	b.checks.Add(detector.Problems)
	return nil
}

// startHeartbeats starts to watch the other brokers. It returns nil if heartbeats are turned off.
func (b *instance) startHeartbeats(s *services) *liveness.Monitor {
	dialer := b.listeners.Dialer("")
	heartbeats := liveness.New(liveness.Config{
		Cluster:  b.cluster,
		Listener: dialer.Listener,
		Security: dialer.Security,
		Dial:     dialer.DialContext,
		Expect:   dialer.Shared.Expect,
		Timeout:  b.conf.Replication.HeartbeatTimeout,
		Needed:   func() bool { return liveness.AnyReplicated(b.replicas.Catalog()) },
		Disks:    b.fs,
		Leads:    func(id int32) bool { return liveness.LeadsWithFollowers(b.replicas.Catalog(), id) },
		TurnAway: s.server.turnAway.Set,
		Logger:   b.logger,

		CertificateExpiry: b.listeners.CertificateExpiry,
	})
	b.replicas.Observe(heartbeats.Observer())
	heartbeats.Start()
	b.onStop(heartbeats.Stop)
	b.checks.Add(heartbeats.Problems)
	b.checks.Add(b.replicas.UnprovenStarts)
	return heartbeats
}

// newTransferPreparer gives leader transfers connections of their own, because their requests wait for followers.
func (b *instance) newTransferPreparer() activecontroller.PrepareTransfer {
	client := b.newPeerClient()
	b.onStop(func() { client.Close() })
	return func(ctx context.Context, leader int32, partitions []logdir.TopicPartition) error {
		return transfer.Prepare(ctx, client, b.replicas.Catalog(), leader, partitions)
	}
}

// startISRChanges lets the leaders on this broker change their ISRs. It has a connection of its own to the controller,
// so that a change never waits behind another request.
func (b *instance) startISRChanges(fence *controlapi.Fence, active *activecontroller.Controller, s *services) {
	sender := isrchange.Start(isrchange.Config{
		Replicas:    b.replicas,
		Cluster:     b.cluster,
		Liveness:    s.replication.heartbeats,
		Tree:        b.store.Tree,
		Peers:       b.newPeerClient(),
		Local:       active.AlterPartition,
		Jobs:        b.jobs,
		BrokerEpoch: fence.BrokerEpoch,
		Logger:      b.logger,
	})
	b.onStop(sender.Stop)
}

func (b *instance) newRepairer(session metatree.Tree) *repair.Repairer {
	return repair.New(repair.Config{
		Ledger:           b.store.Ledger,
		Tree:             session,
		Metadata:         b.store.Controller,
		Replicas:         b.replicas,
		Dirs:             b.store.Dirs,
		FS:               b.fs,
		Cluster:          b.cluster,
		Peers:            b.newPeerClient(),
		NotifyController: membership.LogFailureReporter(b.store.Events),
		Jobs:             b.jobs,
		Logger:           b.logger,
	})
}

// startFetchers lets the replicas on this broker follow their leaders.
func (b *instance) startFetchers(fence *controlapi.Fence, repairer *repair.Repairer, s *services) *follower.Manager {
	fetchers := follower.New(follower.Config{
		NodeID:      b.store.NodeID,
		BrokerEpoch: fence.BrokerEpoch,
		Cluster:     b.cluster,
		Dialer:      b.listeners.Dialer(fmt.Sprintf("broker-%d-fetcher", b.store.NodeID)),
		Dirs:        b.store.Dirs,
		DiskAlarm:   s.storage.diskAlarm,
		AdmitCopy:   s.storage.disks.AdmitCopy,
		StartMoved:  b.maintenance.StartMoved,
		CaughtUp:    b.life.lostEnds.CaughtUp,
		Arbiter:     repairer,
		Keeper:      b.store.Ledger,
		Jobs:        b.jobs,
		Settings:    b.settings.Current,
		Logger:      b.logger,
	})
	b.replicas.Observe(fetchers.Observer())
	b.onStop(fetchers.Stop)
	b.checks.Add(func() []problem.Problem {
		if err := fetchers.Problem(); err != nil {
			p := problem.Problem{Kind: problem.DisputedRecords, Fails: true}
			p.Cause = p.Advice.Addf("%v", err)
			return []problem.Problem{p}
		}
		return nil
	})
	return fetchers
}
