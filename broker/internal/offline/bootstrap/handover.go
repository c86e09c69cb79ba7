package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/storage/handover"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
	"gregor/log/vfs"
)

// importedRetentionPath repeats handover.Import.RetentionMs, so that the loss of an optional file deletes no records.
const importedRetentionPath = "/gregor/imported-retention"

// defaultRetention is the default of log.retention.hours, in Kafka and in gregor.
const defaultRetention = 168 * time.Hour

// markImported saves what later starts must know of an import.
func markImported(fsys vfs.FS, dirs []string, plan *adopt.Plan, retentionMs int64) error {
	i := handover.Import{MetadataLogDir: plan.MetadataLogDir, RetentionMs: retentionMs}
	return handover.Read(fsys, dirs).MarkImported(i)
}

// raisedRetention returns the broker's retention in milliseconds if it is above the default, and otherwise 0.
func raisedRetention(settings []config.Layer) (int64, error) {
	server, _, err := config.NewServer(settings...)
	if err != nil || !aboveDefaultRetention(server) {
		return 0, err
	}
	return server.Defaults.RetentionMs, nil
}

func aboveDefaultRetention(server *config.Server) bool {
	return server.Defaults.RetentionMs < 0 || server.Defaults.RetentionMs > defaultRetention.Milliseconds()
}

// requireRetention adds the node that checkImportedRetention reads.
func requireRetention(a *controller.Adoption, retentionMs int64) {
	if retentionMs == 0 {
		return
	}
	parent := path.Dir(importedRetentionPath)
	if !slices.ContainsFunc(a.More, func(op meta.Op) bool { return op.Path() == parent }) {
		a.More = append(a.More, meta.CreateOp(parent, nil, meta.Persistent))
	}
	a.More = append(a.More, meta.CreateOp(importedRetentionPath, strconv.AppendInt(nil, retentionMs, 10), meta.Persistent))
}

// checkImportedRetention refuses a start after an import if Kafka's retention was forgotten, until one start has set
// the default retention or a shorter one. retentionMs is from the handover file, which is all that an import of an
// older release has left.
func (s *Store) checkImportedRetention(ctx context.Context, retentionMs int64) error {
	data, _, err := s.Tree.Get(ctx, importedRetentionPath)
	stored := err == nil
	if stored {
		retentionMs, err = strconv.ParseInt(string(data), 10, 64)
	}
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return fmt.Errorf("reading %s: %w", importedRetentionPath, err)
	}
	settings := s.config.Settings.Current()
	if retentionMs != 0 && !handover.HasRetention(settings) {
		return fmt.Errorf("the import saw a broker retention of %[1]d ms, but none is set now, and the default of 7 days "+
			"would delete records: give Kafka's server.properties with --config at every start, or set "+
			"log.retention.ms=%[1]d; to accept the default, start once with log.retention.hours=168", retentionMs)
	}
	if stored && !aboveDefaultRetention(settings) {
		_ = s.Tree.Multi(ctx, meta.DeleteOp(importedRetentionPath, meta.AnyVersion)) // or the next start checks again
	}
	return nil
}

// finishHandover is the last check before the logs are opened. It returns Kafka's separate metadata.log.dir, if any,
// where Kafka would not find partitions.
func (s *Store) finishHandover(ctx context.Context, topics []controller.Topic) (kafkaMetadataDir string, err error) {
	dirs := handover.Read(s.config.FS, metadatadir.SearchPath(s.config.Initial))
	imported := dirs.Import()
	if err := s.checkMetadataLogDir(topics); err != nil {
		return "", err
	}
	if err := s.checkImportedRetention(ctx, imported.RetentionMs); err != nil {
		return "", err
	}
	if err := dirs.MarkServed(); err != nil {
		s.config.Logger.Warn("cannot record that gregor has run after Kafka", "error", err)
	}
	if slices.Contains(s.config.Initial.LogDirs, imported.MetadataLogDir) {
		s.config.Logger.Info("Kafka's metadata.log.dir gets no new partitions; "+
			"to change that, delete "+handover.FileName+" from it", "dir", imported.MetadataLogDir)
	}
	return imported.MetadataLogDir, nil
}

// checkMetadataLogDir keeps partitions from starting empty while their records are in a directory that is not opened.
func (s *Store) checkMetadataLogDir(topics []controller.Topic) error {
	dir := s.config.Initial.MetadataLogDir
	if dir == "" || dir == s.metadataDir || metadatadir.Index(s.config.Initial.LogDirs, dir) >= 0 {
		return nil
	}
	entries, _ := s.config.FS.List(dir) // the directory need not exist
	names := map[string]bool{}
	for _, e := range entries {
		names[e.Name()] = true
	}
	for _, id := range replicasOn(s.NodeID, topics) {
		if name := id.String(); names[name] && !slices.ContainsFunc(s.config.Initial.LogDirs, func(logDir string) bool {
			_, err := s.config.FS.Stat(filepath.Join(logDir, name))
			return err == nil
		}) {
			return fmt.Errorf("partition %s is in metadata.log.dir %s and would start empty: add that directory to log.dirs, "+
				"or move its partitions, but not %s, into one of log.dirs", name, dir, kraft.DirName)
		}
	}
	return nil
}
