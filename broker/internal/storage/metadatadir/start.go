package metadatadir

import (
	"fmt"
	"log/slog"

	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

// ForStart returns the location that a starting broker uses, which is empty in a cluster. It changes nothing on disk.
func ForStart(fsys vfs.FS, conf *config.Server, logger *slog.Logger) (Location, error) {
	if conf.InCluster() {
		return Location{}, checkDistinct(conf.LogDirs)
	}
	return ForEmbedded(fsys, conf, logger)
}

// ForEmbedded returns where the embedded metadata is or belongs. A new node of a cluster puts its quorum there too.
func ForEmbedded(fsys vfs.FS, conf *config.Server, logger *slog.Logger) (Location, error) {
	l, err := FindConfigured(fsys, conf)
	if err != nil {
		return l, err
	}
	if !l.Exists && !formatted(fsys, l.Dir) && formatted(fsys, l.Searched...) && !hasLogs(fsys, l.Dir) {
		return l, fmt.Errorf("%s is empty, and the other log directories have been used but have no %s: "+
			"mount its disk, or list it last in log.dirs if it is new", l.Dir, meta.FileName)
	}
	if len(l.Ignored) > 0 {
		logger.Warn("several log directories have metadata, and settings that are only in the older files do not apply; "+
			"stop the broker, and choose one with gregor repair and its --data-dir or --config",
			"used", l.File(), "ignored", l.Ignored)
	}
	if want := conf.MetadataLogDir; want != "" && !sameDir(want, l.Dir) {
		logger.Info("the metadata is not in metadata.log.dir; it is used where it is",
			"file", l.File(), "metadata.log.dir", want)
	}
	return l, nil
}

// First returns the first configured directory that has a metadata file, or "" if none has.
func First(fsys vfs.FS, conf *config.Server) string {
	if found := metadataFiles(fsys, SearchPath(conf)); len(found) > 0 {
		return found[0].dir
	}
	return ""
}
