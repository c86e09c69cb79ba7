package bootstrap

import (
	"fmt"
	"path/filepath"
	"slices"

	"gregor/broker/adopt"
	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/storage/handover"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/kraft"
	"gregor/log/vfs"
)

// markImported saves what later starts must know of an import.
func markImported(fsys vfs.FS, dirs []string, plan *adopt.Plan, settings []config.Layer) error {
	var retention [2]int64
	for i, layers := range [][]config.Layer{nil, settings} {
		server, _, err := config.NewServer(layers...)
		if err != nil {
			return err
		}
		retention[i] = server.Defaults.RetentionMs
	}
	i := handover.Import{MetadataLogDir: plan.MetadataLogDir}
	if standard, given := retention[0], retention[1]; given < 0 || given > standard {
		i.RetentionMs = given
	}
	return handover.Read(fsys, dirs).MarkImported(i)
}

// finishHandover is the last check before the logs are opened. It returns Kafka's separate metadata.log.dir, if any,
// where Kafka would not find partitions.
func (s *Store) finishHandover(topics []controller.Topic) (kafkaMetadataDir string, err error) {
	dirs := handover.Read(s.config.FS, metadatadir.SearchPath(s.config.Initial))
	imported := dirs.Import()
	if imported.RetentionMs != 0 && !handover.HasRetention(s.config.Settings.Current()) {
		return "", fmt.Errorf("the import saw a broker retention of %[1]d ms, but none is set now, and the default of 7 days "+
			"would delete records: give Kafka's server.properties with --config at every start, or set log.retention.ms=%[1]d",
			imported.RetentionMs)
	}
	if err := s.checkMetadataLogDir(topics); err != nil {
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
