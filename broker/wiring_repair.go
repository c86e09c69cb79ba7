package broker

import (
	"context"
	"slices"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/integrity/repair"
	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/operate/repairapi"
	"gregor/internal/problem"
)

// answerRepairs collects what can wait for a person's decision, for gregor repair.
func (b *instance) answerRepairs(_ context.Context, s *services) error {
	losses := &repair.DamagedLogs{
		Settings: b.conf, Replicas: b.replicas, Dirs: b.store.Dirs, Cluster: b.cluster,
		Repairer: s.replication.repairer, Salvages: &b.life.salvages,
	}
	dirs := slices.Clone(b.conf.LogDirs)
	if !slices.Contains(dirs, b.store.DataDir()) {
		dirs = append(dirs, b.store.DataDir())
	}
	repairapi.Register(s.inspection.questions, repairapi.Config{
		NodeID: b.store.NodeID,
		Audit:  b.audit,
		Sources: map[string]decision.Source{
			problem.MissingOffsets.Name:  losses.Items,
			problem.DamagedSegment.Name:  s.storage.scrubber.Damage(b.life.salvages.Choice),
			problem.DisputedRecords.Name: s.replication.fetchers.Disputes,
			problem.PartitionsLost.Name:  b.store.LostPartitionsItems,
			problem.RecordsLost.Name:     s.inspection.losses.Items,
			problem.SettingsLost.Name:    b.store.LostSettingsItems,
			problem.UnreadDeleted.Name:   s.inspection.backlog.LossItems,
			problem.UnservedLogs.Name:    b.store.Ledger.UnservedItems,
		},
		SetAside: setaside.Kept(b.fs, dirs, b.store.Dirs),
	})
	return nil
}
