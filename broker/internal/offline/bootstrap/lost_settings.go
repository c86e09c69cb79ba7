package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/log/vfs"
)

const (
	// lostSettingsFile exists from a rebuild of lost metadata until the operator accepts that. Its text is for people.
	lostSettingsFile = "gregor-settings-lost.txt"
	lostSettingsText = meta.FileName + " was lost and has been rebuilt from the logs, without users, ACLs, quotas, " +
		"mirrors and the settings of topics, groups and the broker"
)

// markIfSettingsLost must precede the filling of new metadata, so that a crash leaves no loss unreported. The plan is
// nil if there are no topics.
func markIfSettingsLost(fsys vfs.FS, location metadatadir.Location, plan *adopt.Plan) error {
	usedBefore := func(dir string) bool {
		_, found := metadatadir.RecordedIdentity(fsys, dir)
		return found
	}
	if plan != nil && !plan.SettingsLost || plan == nil && !slices.ContainsFunc(location.Searched, usedBefore) {
		return nil
	}
	f, err := fsys.Create(filepath.Join(location.Dir, lostSettingsFile))
	if errors.Is(err, fs.ErrExist) {
		return fsys.SyncDir(location.Dir)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte(lostSettingsText+".\nRun gregor health for advice.\n"), 0)
	return errors.Join(err, f.Sync(), f.Close(), fsys.SyncDir(location.Dir))
}

// checkLostSettings looks for the mark, and refuses a start that would allow what the lost ACLs have denied.
func (s *Store) checkLostSettings() error {
	if len(s.ranAlone.files) > 0 {
		return nil // the note is that of the single broker, and the cluster has its settings
	}
	s.lostSettings.path = s.findNote(lostSettingsFile)
	if acls := s.config.Initial.Authorization; s.SettingsLost() && acls.Enabled && acls.AllowIfNoACL {
		return fmt.Errorf("%s, so allow.everyone.if.no.acl.found=true would open every topic to everyone: restore that "+
			"file, or start with the value false, add the ACLs again and run %s", lostSettingsText,
			decision.Command(problem.SettingsLost.Name))
	}
	return nil
}

// SettingsLost reports whether the metadata was rebuilt from the logs, and the operator has not acknowledged that.
func (s *Store) SettingsLost() bool { return s.lostSettings.exists() }

// Problems is the health check for SettingsLost.
func (s *Store) Problems() []problem.Problem {
	if !s.SettingsLost() {
		return nil
	}
	p := problem.Problem{
		Kind: problem.SettingsLost, Subject: problem.Broker(s.NodeID),
		Cause: fmt.Sprintf("on broker %d, %s; its topics keep all records, and share groups start at the earliest offset",
			s.NodeID, lostSettingsText),
		Command: decision.Command(problem.SettingsLost.Name),
	}
	return []problem.Problem{p.WithFix("restore that file, or set these again, for a queue with %s, and then accept "+
		"the loss", advice.Command("queue create"))}
}

// LostSettingsItems is the decision.Source for SettingsLost.
func (s *Store) LostSettingsItems(context.Context) ([]decision.Item, error) {
	if !s.SettingsLost() {
		return nil, nil
	}
	return []decision.Item{{Stake: lostSettingsText, Choices: []decision.Choice{
		decision.Advice("lose nothing: stop the broker, put " + meta.FileName + " back from a backup, and start it"),
		s.acceptNote(&s.lostSettings, "end the warning, once you have set these again; from the next start on, share "+
			"groups without a setting skip the waiting records, and allow.everyone.if.no.acl.found=true is accepted"),
	}}}, nil
}
