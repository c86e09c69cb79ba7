package backup

import (
	"context"
	"errors"
	"fmt"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/relay"
	"gregor/internal/config"
	"gregor/internal/problem"
)

// errNoBucket explains why a running broker does not know the questions of this package.
func errNoBucket(broker int32) error {
	return fmt.Errorf("broker %d has no gregor.remote.url or --backup, or its release has no continuous backup", broker)
}

// watchController reports a controller that was started without the bucket, which cannot know that backups are expected
// of it.
func (s *Service) watchController(ctx context.Context) {
	job := s.config.Jobs.Job(jobs.Spec{
		Kind:    problem.RemoteBackupController,
		Symptom: "the backup is set up, but the controller does not make it",
		Fix:     "give every node the same gregor.remote.url, and restart those that lacked it",
		Quiet:   jobs.ClusterGrace,
	})
	job.Run(ctx, jobs.Every(s.interval()), s.checkController)
}

func (s *Service) checkController(ctx context.Context) error {
	caller := s.config.Asking.Self()
	controller := caller.Cluster().Controller
	if controller < 0 || !s.mayBeContinuous() {
		return nil
	}
	_, err := relay.Ask(ctx, caller, controller, cutQuestion, cutRequest{Stage: ping})
	if silent, ok := errors.AsType[relay.Unreachable](err); !ok || !silent.Unsupported {
		return nil // other checks report a controller that does not answer
	}
	if config.BackupScope.Of(s.config.Current()) == config.ScopeAuto {
		if scope, err := s.objects.scope(ctx, s.started.Add(-clockSlack)); err == nil && scope == config.ScopeTiered {
			return nil // as with a scope that is set, only a continuous backup is checked
		}
	}
	return errNoBucket(controller)
}
