package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/command/restore"
	"gregor/internal/files/ownership"
	"gregor/internal/protocol/kafkaversion"
	"gregor/log/mounts"
)

// exportOptions are the flags of the export commands.
type exportOptions struct {
	dirs    []string
	release string
	file    string
	dryRun  bool
}

// run prints what Kafka will not get before it changes anything, and then what only the change has shown.
func (o *exportOptions) run(out io.Writer, export func(broker.Export) (broker.Exported, error)) (left broker.Exported, err error) {
	o.dirs = trimList(o.dirs)
	if len(o.dirs) == 0 {
		return left, errors.New("name the data directory of the stopped broker: --data-dir DIR")
	}
	if err := mounts.Check(o.dirs...); err != nil {
		return left, err
	}
	ownership.AdoptOrWarn(out, o.dirs...)
	printed := map[string]bool{}
	for _, dryRun := range []bool{true, false} {
		if left, err = export(broker.Export{Dirs: o.dirs, Release: o.release, DryRun: dryRun}); err != nil {
			return left, err
		}
		for _, text := range left.Changed {
			if !printed[text] {
				printed[text] = true
				fmt.Fprintln(out, text)
			}
		}
		if o.dryRun {
			_, err = fmt.Fprintln(out, "nothing was changed (--dry-run)")
			break
		}
	}
	return left, err
}

func exportKRaftCommand(s streams) *cobra.Command {
	var o exportOptions
	c := &cobra.Command{
		Use:   "export-kraft --data-dir DIR",
		Short: "Make a data directory ready for Apache Kafka in KRaft mode",
		Long: `Writes the metadata of a stopped gregor to __cluster_metadata and meta.properties,
including ACLs, SCRAM users and delegation tokens. Then start Apache Kafka with
process.roles=broker,controller, the same node.id and log.dirs, and one voter.`,
		Example: "  gregor data export-kraft --data-dir /var/lib/gregor",
		Args:    noStrayDirs,
		RunE:    func(c *cobra.Command, _ []string) error { return exportKRaft(c.Context(), &o, s.out) },
	}
	c.Flags().StringSliceVarP(&o.dirs, "data-dir", "d", nil, "data directory, or all of log.dirs separated by commas; Kafka's metadata.log.dir last, if that is another")
	c.Flags().StringVar(&o.release, "release", "",
		"release of Apache Kafka, where there is no metadata yet (default "+kafkaversion.Release+")")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only list what Kafka would not get")
	return c
}

func exportKRaft(ctx context.Context, o *exportOptions, out io.Writer) error {
	left, err := o.run(out, func(e broker.Export) (broker.Exported, error) { return broker.ExportKRaft(ctx, e) })
	if err != nil || o.dryRun {
		return err
	}
	_, err = fmt.Fprintf(out, "done: %d topics, %d partitions, %d records appended to Kafka's metadata; start Kafka with node.id=%d\n",
		left.Topics, left.Partitions, left.Records, left.NodeID)
	return err
}

func exportZooKeeperCommand(s streams) *cobra.Command {
	var o exportOptions
	c := &cobra.Command{
		Use:   "export-zookeeper --data-dir DIR --to FILE",
		Short: "Make a data directory ready for Apache Kafka with ZooKeeper",
		Long: `Writes a script for zookeeper-shell.sh that stores the metadata of a stopped
gregor in ZooKeeper. Run it before you start Apache Kafka, against a new
ZooKeeper or the one that Kafka used before:

  zookeeper-shell.sh HOST:2181 < FILE

Ignore "Node already exists": the script's next command updates that node.`,
		Example: "  gregor data export-zookeeper --data-dir /var/lib/gregor --to nodes.txt",
		Args:    noStrayDirs,
		RunE:    func(c *cobra.Command, _ []string) error { return exportZooKeeper(c.Context(), &o, s) },
	}
	c.Flags().StringSliceVarP(&o.dirs, "data-dir", "d", nil, "data directory, or all of log.dirs separated by commas")
	c.Flags().StringVar(&o.file, "to", "-", "file for the commands, - for the standard output")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only list what Kafka would not get")
	return c
}

func exportZooKeeper(ctx context.Context, o *exportOptions, s streams) error {
	left, err := o.run(s.err, func(e broker.Export) (broker.Exported, error) {
		if e.DryRun || o.file == "-" {
			return broker.ExportZooKeeper(ctx, e, s.out)
		}
		f, err := os.OpenFile(o.file, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600) // it has the users' SCRAM keys
		if err != nil {
			return broker.Exported{}, err
		}
		left, err := broker.ExportZooKeeper(ctx, e, f)
		return left, errors.Join(err, f.Close())
	})
	if err != nil || o.dryRun {
		return err
	}
	_, err = fmt.Fprintf(s.err, "done: %d topics, %d partitions; run the commands with zookeeper-shell.sh, then start Kafka with broker.id=%d\n",
		left.Topics, left.Partitions, left.NodeID)
	return err
}

func recallCommand(s streams) *cobra.Command {
	settings := &brokerSettings{streams: s}
	c := restore.RecallCommand(s.terminal(), func(ctx context.Context, o broker.RecallOptions) error {
		tools, err := settings.Tools()
		if err != nil {
			return err
		}
		return tools.Recall(ctx, o, s.out)
	})
	settings.AddFlags(c)
	c.Flag("zookeeper").Hidden = true
	return c
}
