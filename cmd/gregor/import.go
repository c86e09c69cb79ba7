package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/config"
	"gregor/internal/files/ownership"
	"gregor/internal/meta/kraft"
	"gregor/internal/problem/advice"
	"gregor/log/mounts"
)

// importOptions are the flags of import.
type importOptions struct {
	from        []string
	configs     string
	serverFile  string
	onZooKeeper bool   // serverFile has zookeeper.connect
	metadataDir string // replaces the metadata.log.dir of serverFile
	what        broker.Import
}

func importCommand(s streams) *cobra.Command {
	var o importOptions
	c := &cobra.Command{
		Use:   "import --from DIR",
		Short: "Take over the data directory of a stopped Apache Kafka",
		Long: `Checks the log.dirs of a stopped Apache Kafka, lists what is and is not imported,
and prepares them for gregor serve. If it finds a problem, it changes nothing.
To go back to Kafka, use gregor data export-kraft or gregor data export-zookeeper.

If Kafka used ZooKeeper, the topic settings are not in the directories. Pass them
with --configs: either the output of kafka-topics.sh --describe, saved while
Kafka ran, or lines such as "topic key=value key=value".

Topics inherit their retention from Kafka's server.properties, so pass that file
with --config, here and at every start of serve. The import does not store its
settings. If it saw a retention above 7 days, serve refuses to start without one.
If neither command gets the file, such topics lose records older than 7 days.`,
		Example: "  gregor data import --config server.properties\n" +
			"  gregor data import --from /var/lib/kafka --dry-run\n  gregor data import --from /disk1/kafka,/disk2/kafka --configs topics.txt",
		Args: noStrayDirs,
		RunE: func(c *cobra.Command, _ []string) error { return runImport(c.Context(), &o, s) },
	}
	f := c.Flags()
	f.StringSliceVar(&o.from, "from", nil, "Kafka's log.dirs, all of one broker, separated by commas; metadata.log.dir last, if that is another")
	f.StringVarP(&o.serverFile, "config", "c", "", "Kafka's server.properties, for the default retention and, without --from, the directories")
	f.StringVar(&o.configs, "configs", "", "file with the topics' configurations")
	f.BoolVar(&o.what.DryRun, "dry-run", false, "show what would be imported, and change nothing")
	f.BoolVar(&o.what.Quick, "quick", false, "do not read every segment")
	f.BoolVar(&o.what.AllowMissing, "allow-missing", false, "begin partitions that are not in the directories empty")
	f.Int32Var(&o.what.NodeID, "node-id", -1, "the broker's id, when the directories have none")
	return c
}

// noStrayDirs explains what happens when the shell splits a list of directories.
func noStrayDirs(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("unexpected argument %q; give directories after their flag, separated by commas without spaces", args[0])
	}
	return nil
}

// trimList drops spaces around the entries of a list, and empty entries, as Kafka does for log.dirs.
func trimList(list []string) (entries []string) {
	for _, entry := range list {
		if entry = strings.TrimSpace(entry); entry != "" {
			entries = append(entries, entry)
		}
	}
	return entries
}

// readServerFile reads Kafka's server.properties the way serve does, and takes the directories from it.
func (o *importOptions) readServerFile(s streams) error {
	serve := options{file: o.serverFile, dataDir: strings.Join(o.from, ",")}
	layers, err := serve.layers(s.environ, slog.New(slog.NewTextHandler(s.err, nil)))
	if err != nil {
		return err
	}
	isFile := func(l config.Layer) bool { return l.Origin == o.serverFile }
	if file := layers[slices.IndexFunc(layers, isFile)].Values; file["log.dirs"] == "" && file["log.dir"] == "" {
		return fmt.Errorf("--config %s has no log.dirs; add that key, or use --configs if the file describes topics", o.serverFile)
	}
	server, _, err := config.NewServer(layers...)
	if err != nil {
		return err
	}
	o.what.Settings, o.what.Dirs = layers, server.LogDirs
	o.onZooKeeper = server.ZooKeeper.Connect != ""
	for _, dir := range o.from {
		if _, err := os.Stat(kraft.Path(dir)); err == nil && server.MetadataLogDir != "" {
			o.metadataDir = dir
			return nil
		}
	}
	isMetadataDir := func(dir string) bool { return filepath.Clean(dir) == filepath.Clean(server.MetadataLogDir) }
	if server.MetadataLogDir != "" && !slices.ContainsFunc(server.LogDirs, isMetadataDir) {
		o.what.Dirs = append(o.what.Dirs, server.MetadataLogDir)
	}
	return nil
}

// nextStep is the command that serves the imported directories.
func (o *importOptions) nextStep(plan *broker.ImportPlan) string {
	text := "gregor serve"
	if len(o.from) > 0 {
		logDirs := slices.DeleteFunc(slices.Clone(o.from), func(dir string) bool { return dir == plan.MetadataLogDir })
		for i, dir := range logDirs {
			logDirs[i] = advice.Word(dir)
		}
		text += " --data-dir " + strings.Join(logDirs, ",")
		if dir := cmp.Or(plan.MetadataLogDir, o.metadataDir); dir != "" {
			text += " --set metadata.log.dir=" + advice.Word(dir)
		}
	}
	if o.serverFile == "" {
		return text + "\nadd --config with Kafka's server.properties, or topics that took their retention from it keep records for 7 days"
	}
	text += " --config " + advice.Word(o.serverFile)
	if o.onZooKeeper { // otherwise serve would use ZooKeeper instead of the imported metadata
		text += " --set zookeeper.connect="
	}
	return text + "\nalways give --config: its settings are not stored, and a start that forgets a retention above 7 days is refused"
}

func runImport(ctx context.Context, o *importOptions, s streams) error {
	o.from = trimList(o.from)
	o.what.Dirs = o.from
	if o.serverFile != "" {
		if err := o.readServerFile(s); err != nil {
			return err
		}
	}
	if len(o.what.Dirs) == 0 {
		return errors.New("name the directories of the stopped Kafka: --from DIR, or --config server.properties")
	}
	if o.configs != "" {
		f, err := os.Open(o.configs)
		if err != nil {
			return err
		}
		defer f.Close()
		o.what.Configs = f
	}
	if err := mounts.Check(o.what.Dirs...); err != nil {
		return err
	}
	ownership.AdoptOrWarn(s.err, o.what.Dirs...)
	bar := terminal.NewProgressBar(s.terminal(), "Checking", terminal.Bytes)
	o.what.Progress = bar.Set
	plan, err := broker.ImportKafka(ctx, o.what)
	bar.Close()
	if plan != nil {
		if err := plan.Print(s.out); err != nil {
			return err
		}
	}
	var blocked *broker.BlockedError
	switch {
	case errors.As(err, &blocked):
		return fmt.Errorf("not imported, nothing was changed: %s (see \"in the way\" above)", blocked.Blockers[0])
	case err != nil:
		return err
	case o.what.DryRun:
		_, err = fmt.Fprintln(s.out, "nothing is in the way; nothing was changed (--dry-run)")
	default:
		_, err = fmt.Fprintf(s.out, "done; now run: %s\n", o.nextStep(plan))
	}
	return err
}
