package scrub

import (
	"context"
	"encoding/json"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/command/backup"
	"gregor/internal/protocol"
)

// verifyBackup returns nil unless everything is to be checked, and the cluster has a continuous backup.
func (o *scrubbing) verifyBackup(ctx context.Context) (verdict *protocol.BackupVerdict) {
	if o.what.Topic != "" || o.broker != nil {
		return nil
	}
	var status protocol.BackupStatus
	_, err := admin.Within(ctx, o.Session, func(ctx context.Context) (json.RawMessage, error) {
		return question.Ask(ctx, o.Session, protocol.DescribeBackup, struct{}{}, &status)
	})
	if err != nil || status.Scope != "all" || status.Newest.IsZero() { // Apache Kafka does not know the question
		return nil
	}
	task := backup.Task{Session: o.Session, Question: protocol.VerifyBackup, Label: "Checking the backup", Impatient: true}
	err = task.Run(ctx, func(r *protocol.BackupResult) error {
		verdict = r.Verdict
		return nil
	})
	if err != nil {
		return &protocol.BackupVerdict{FaultCount: 1, Faults: []string{"it could not be checked: " + err.Error()}}
	}
	return verdict
}
