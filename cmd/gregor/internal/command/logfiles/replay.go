package logfiles

import (
	"fmt"
	"io"
	"log/slog"
	"path/filepath"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/files/ownership"
	"gregor/internal/problem/advice"
	"gregor/log/logdir"
	"gregor/log/mounts"
	"gregor/log/vfs"
)

func replayCommand(s terminal.Streams) *cobra.Command {
	return &cobra.Command{
		Use:   "replay DIRECTORY...",
		Short: "Move the commit log of a crashed broker into its segments",
		Long: `After a crash, the newest acknowledged records may be only in the file gregor-commitlog
of a data directory. A start of the broker writes them to their segments. This command
does the same without a start, and removes that file. Run it as the broker's user, with
all of log.dirs, before you give them to Apache Kafka or take a partition out of them.`,
		Example: `  gregor data log replay /var/lib/gregor
  gregor data log replay /disk1/gregor /disk2/gregor`,
		Args: usage.Args,
		RunE: func(_ *cobra.Command, dirs []string) error {
			logger := slog.New(slog.NewTextHandler(s.Err, &slog.HandlerOptions{Level: slog.LevelWarn}))
			for _, dir := range dirs {
				lock, err := lockDataDir(dir, "name each of log.dirs")
				if err != nil {
					return err
				}
				defer lock.Close()
			}
			if err := logdir.Replay(vfs.OS(), dirs, logger); err != nil {
				return err
			}
			_, err := fmt.Fprintln(s.Out, "The segments now have all records of the commit log, if there was one.")
			return err
		},
	}
}

// lockDataDir takes the lock of a stopped broker. fix is the advice if dir is not a data directory.
func lockDataDir(dir, fix string) (io.Closer, error) {
	if err := mounts.Check(dir); err != nil {
		return nil, err
	}
	switch id, err := logdir.IdentityOf(vfs.OS(), dir); {
	case err != nil:
		return nil, err
	case id.Version < 0:
		return nil, fmt.Errorf("%s has no meta.properties, so it is not a data directory; %s", dir, fix)
	}
	if err := ownership.Adopt(dir); err != nil {
		return nil, err
	}
	return logdir.Lock(vfs.OS(), dir)
}

// warnOfCommitLogs says which of the segments' partitions may have newer records in the commit log of a stopped broker.
func warnOfCommitLogs(s terminal.Streams, segments []segment) (warned bool) {
	var dirs []string
	named := map[string]map[string]bool{} // names of partitions, by data directory
	for _, seg := range segments {
		path, err := filepath.Abs(seg.path)
		if err != nil {
			continue
		}
		partition := filepath.Dir(path)
		dir := filepath.Dir(partition)
		if named[dir] == nil {
			dirs, named[dir] = append(dirs, dir), map[string]bool{}
		}
		named[dir][filepath.Base(partition)] = true
	}
	for _, dir := range dirs {
		if text := commitLogWarning(dir, named[dir]); text != "" {
			fmt.Fprintln(s.Err, "gregor: warning: "+terminal.Escape(text))
			warned = true
		}
	}
	return warned
}

func commitLogWarning(dir string, named map[string]bool) string {
	if isLocked(filepath.Join(dir, ".lock")) {
		return "" // a running broker has written every record to its segment
	}
	unreplayed, err := logdir.Unreplayed(vfs.OS(), dir)
	if err != nil {
		return fmt.Sprintf("acknowledged records may be missing from the segments in %s: %v", dir, err)
	}
	var affected []string
	for _, tp := range unreplayed {
		if named[tp.String()] {
			affected = append(affected, tp.String())
		}
	}
	if len(affected) == 0 {
		return ""
	}
	which := affected[0]
	if others := len(affected) - 1; others > 0 {
		which += " and " + terminal.Count(others, "other partition")
	}
	return fmt.Sprintf("acknowledged records of %s may be missing here, because the broker has crashed and they are in "+
		"its commit log; start the broker, or run gregor data log replay %s", which, advice.Word(dir))
}
