package zookeeper

import (
	"context"
	"sync"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/security/certexpiry"
	"gregor/internal/problem"
)

const (
	// pingInterval is the time between two pings, and the limit for each.
	pingInterval = 3 * time.Second
	// outageGrace outlasts an election in ZooKeeper, and the move to another of its servers.
	outageGrace = 10 * time.Second
)

// Supervise reports a ZooKeeper that does not answer, until stop is called. An idle broker makes no calls that could
// fail, and its session cannot expire while there is no server to say so.
func Supervise(supervisor *jobs.Supervisor, ping func(context.Context) error) (stop func()) {
	job := supervisor.Job(jobs.Spec{
		Kind: problem.ZooKeeperUnreachable, Quiet: outageGrace, Grace: outageGrace,
		Symptom: "ZooKeeper does not answer, so topics, leaders and ISRs cannot change",
		Fix:     "start a majority of the servers in zookeeper.connect or repair the connection, and keep the brokers running",
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		job.Run(ctx, jobs.Every(pingInterval), func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, pingInterval)
			defer cancel()
			return ping(ctx)
		})
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// CertificateProblems reports the certificates of the session that have expired or soon will.
func (s *Session) CertificateProblems(self int32) []problem.Problem {
	if stores := s.stores.Load(); stores != nil {
		return certexpiry.Problems(problem.Broker(self), time.Now(), stores.expiry)
	}
	return nil
}
