package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/serve/kafkaenv"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/mounts"
)

// metaOptions are the flags of the meta commands.
type metaOptions struct {
	options
	zookeeper string
	dryRun    bool
	nodes     string // of import --cluster
}

// metaMove is a method of broker.MetadataTools that moves metadata.
type metaMove func(tools *broker.MetadataTools, ctx context.Context, carryOut bool) (broker.Moved, error)

func metaCommand(s streams) *cobra.Command {
	var o metaOptions
	o.kafkaEnv = kafkaenv.InImage(s.environ) != nil
	c := &cobra.Command{
		Use:   "meta",
		Short: "Read a stopped broker's metadata, or move it to ZooKeeper and back",
		Long: `Topics, settings, users and quotas are in the data directory, or in ZooKeeper when
zookeeper.connect is set. In a cluster with the built-in quorum, every node has a
copy. These commands read the metadata, and move it while no broker runs. The place
that it came from is marked as old, and no broker starts on it.`,
		Example: "  gregor data meta list /brokers/topics",
		Args:    usage.UnknownCommand,
		RunE:    func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	o.persistentFlags(c)
	c.AddCommand(
		&cobra.Command{
			Use: "list PATH", Aliases: []string{"ls"},
			Short: "List the children of a node", Args: cobra.ExactArgs(1),
			Example: "  gregor data meta list /brokers/topics\n  " +
				"gregor data meta list / --zookeeper zk1:2181,zk2:2181/kafka",
			RunE: func(c *cobra.Command, args []string) error { return o.list(c.Context(), s, args[0]) },
		},
		&cobra.Command{
			Use: "describe PATH", Aliases: []string{"get"},
			Short: "Print what a node holds, without secrets", Args: cobra.ExactArgs(1),
			Example: "  gregor data meta describe /config/topics/orders",
			RunE:    func(c *cobra.Command, args []string) error { return o.get(c.Context(), s, args[0]) },
		},
		o.exportCommand(s), o.importCommand(s))
	return c
}

func (o *metaOptions) exportCommand(s streams) *cobra.Command {
	c := &cobra.Command{
		Use: "export", Short: "Move the metadata of the data directory to ZooKeeper", Args: cobra.NoArgs,
		Long: `Moves the metadata from the data directory to a path in ZooKeeper that is empty or
holds the same. Everything is compared before anything is written. If the command is
interrupted, brokers start in at most one of the two places; run it again. Then start
the broker with zookeeper.connect.

In a cluster with the built-in quorum, stop all nodes and run the command on each. The
export is complete when a majority has run it. Until then, --cancel undoes it for a node.`,
		Example: "  gregor data meta export --data-dir /var/lib/gregor --zookeeper zk1:2181/kafka --dry-run",
	}
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only say what would change")
	cancel := c.Flags().Bool("cancel", false, "take this node out of an export that is not complete")
	c.MarkFlagsMutuallyExclusive("cancel", "dry-run")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if *cancel {
			return o.cancelExport(c.Context(), s)
		}
		return o.move(c.Context(), s, (*broker.MetadataTools).Export)
	}
	return c
}

func (o *metaOptions) importCommand(s streams) *cobra.Command {
	c := &cobra.Command{
		Use: "import", Short: "Move the metadata of ZooKeeper to the data directory", Args: cobra.NoArgs,
		Long: `Moves the metadata from ZooKeeper to the data directory of a broker that has all
replicas. Then start the broker without zookeeper.connect. If the command is
interrupted, run it again.

With --cluster it moves a whole cluster to the built-in quorum. Stop all brokers, run
the command on one of them, and start them all with --cluster.`,
		Example: `  gregor data meta import --data-dir /var/lib/gregor --zookeeper zk1:2181/kafka --dry-run
  gregor data meta import --config server.properties --cluster a:9092,b:9092,c:9092`,
	}
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only say what would change")
	c.Flags().StringVar(&o.nodes, "cluster", "", "HOST:PORT of every broker, separated by commas, as gregor.cluster")
	lastNode := c.Flags().Bool("last-node", false, "make the only node of a cluster a single broker; needs no ZooKeeper")
	c.MarkFlagsMutuallyExclusive("cluster", "last-node")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if c.Flags().Changed("cluster") && o.nodes == "" {
			return errors.New("--cluster is empty; give a value or leave it out")
		}
		if *lastNode {
			return o.move(c.Context(), s, (*broker.MetadataTools).ImportLastNode)
		}
		return o.move(c.Context(), s, (*broker.MetadataTools).Import)
	}
	return c
}

func (o *metaOptions) persistentFlags(c *cobra.Command) {
	f := c.PersistentFlags()
	f.StringVarP(&o.file, "config", "c", "", "the broker's server.properties")
	f.StringVarP(&o.dataDir, "data-dir", "d", "", "the broker's data directory, or all of log.dirs separated by commas (default ./gregor-data)")
	f.StringVarP(&o.zookeeper, "zookeeper", "z", "", "HOST:PORT,HOST:PORT/PATH, as zookeeper.connect")
	f.StringArrayVarP(&o.set, "set", "s", nil, "key=value, any key of server.properties; may be given more than once")
	f.StringVar(&o.logLevel, "log-level", "warn", "debug, info, warn or error")
}

// tools are those for the settings that the flags name.
func (o *metaOptions) tools(s streams) (*broker.MetadataTools, error) {
	level, err := o.level()
	if err != nil {
		return nil, err
	}
	logger := slog.New(slog.NewTextHandler(s.err, &slog.HandlerOptions{Level: level}))
	layers, err := o.layers(s.environ, logger)
	if err != nil {
		return nil, err
	}
	if o.zookeeper != "" {
		layers = append([]config.Layer{{Origin: "--zookeeper", Values: map[string]string{"zookeeper.connect": o.zookeeper}}}, layers...)
	}
	if o.nodes != "" {
		layers = append([]config.Layer{{Origin: "--cluster", Values: map[string]string{"gregor.cluster": o.nodes}}}, layers...)
	}
	dirs := dataDirs(layers)
	if err := mounts.Check(dirs...); err != nil {
		return nil, err
	}
	adoptOwner(dirs, logger)
	return &broker.MetadataTools{Layers: layers, Logger: logger}, nil
}

func (o *metaOptions) view(ctx context.Context, s streams, path string, do func(meta.Tree) error) error {
	if !meta.ValidPath(path) {
		return fmt.Errorf("%q is not a path: it begins with / and does not end with one", path)
	}
	tools, err := o.tools(s)
	if err != nil {
		return err
	}
	return tools.View(ctx, do)
}

func (o *metaOptions) list(ctx context.Context, s streams, path string) error {
	return o.view(ctx, s, path, func(tree meta.Tree) error {
		names, err := tree.Children(ctx, path)
		for _, name := range names {
			if _, err := fmt.Fprintln(s.out, name); err != nil {
				return err
			}
		}
		return err
	})
}

func (o *metaOptions) get(ctx context.Context, s streams, path string) error {
	return o.view(ctx, s, path, func(tree meta.Tree) error {
		data, _, err := tree.Get(ctx, path)
		if err == nil {
			_, err = fmt.Fprintln(s.out, string(hideSecrets(path, data)))
		}
		return err
	})
}

func (o *metaOptions) move(ctx context.Context, s streams, do metaMove) error {
	tools, err := o.tools(s)
	if err != nil {
		return err
	}
	m, err := do(tools, ctx, !o.dryRun)
	if err != nil {
		return err
	}
	if m.NotInKafka != "" {
		fmt.Fprintf(s.err, "before you replace a broker with Apache Kafka, note that:\n%s\n", m.NotInKafka)
	}
	_, err = fmt.Fprintf(s.out, "from %s to %s: %s\n", m.From, m.To, describeMove(m, o.dryRun))
	return err
}

func describeMove(m broker.Moved, dryRun bool) string {
	copied := fmt.Sprintf("cluster %s, %d topics, %d nodes to be made, %d set, %d removed, %d there already\n",
		m.ClusterID, m.Topics, len(m.Create), len(m.Set), len(m.Delete), m.Same)
	const unchanged = "nothing is in the way; nothing was changed (--dry-run)"
	switch {
	case m.Done && m.Next == "":
		return "cluster " + m.ClusterID + " was moved before, and nothing is left to do"
	case m.Done:
		copied = "cluster " + m.ClusterID + ", nothing to copy\n"
	}
	switch {
	case m.Next != "" && dryRun:
		return copied + unchanged + "\nafter a real run: " + m.Next
	case m.Next != "":
		return copied + m.Next
	case dryRun:
		return copied + unchanged
	}
	return copied + "done; the metadata in " + m.From + " is old now"
}

func (o *metaOptions) cancelExport(ctx context.Context, s streams) error {
	tools, err := o.tools(s)
	if err != nil {
		return err
	}
	if err := tools.CancelExport(ctx); err != nil {
		return err
	}
	_, err = fmt.Fprintln(s.out, "this node starts with --cluster again; cancel on every other node that has run the export")
	return err
}
