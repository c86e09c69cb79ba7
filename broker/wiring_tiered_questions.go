package broker

import (
	"context"

	"gregor/broker/internal/backup/backupapi"
	"gregor/broker/internal/operate/inspect/adminrelay"
)

// answerBackupQuestions also runs without a bucket, so that the commands can say what is missing.
func (b *instance) answerBackupQuestions(_ context.Context, s *services) error {
	answers := backupapi.New(backupapi.Config{
		Store: s.tiered.bucket, Backups: s.tiered.backups, Catalog: b.replicas.Catalog(), Settings: b.conf,
		Tree: b.store.Tree, Questions: s.inspection.questions, Cluster: adminrelay.Cluster, Audit: b.audit,
		Now: b.clock.Now, Groups: s.coordinators.groups, Shares: s.coordinators.shareState,
		Deliveries: s.records.deliveryState, RaiseEpochs: s.controlPlane.topics.RaiseEpochs,
	})
	b.onStop(answers.Stop)
	s.inspection.tiered.BackupAge = answers.Age
	return nil
}
