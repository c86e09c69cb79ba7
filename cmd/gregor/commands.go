package main

import (
	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/command/acl"
	"gregor/cmd/gregor/internal/command/apply"
	"gregor/cmd/gregor/internal/command/archives"
	"gregor/cmd/gregor/internal/command/backup"
	"gregor/cmd/gregor/internal/command/cluster"
	"gregor/cmd/gregor/internal/command/configcheck"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/debug"
	"gregor/cmd/gregor/internal/command/explain"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/command/health"
	"gregor/cmd/gregor/internal/command/logfiles"
	"gregor/cmd/gregor/internal/command/mirror"
	"gregor/cmd/gregor/internal/command/partitions"
	"gregor/cmd/gregor/internal/command/perf"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/command/profile"
	"gregor/cmd/gregor/internal/command/queue"
	"gregor/cmd/gregor/internal/command/quota"
	"gregor/cmd/gregor/internal/command/repair"
	"gregor/cmd/gregor/internal/command/schemas"
	"gregor/cmd/gregor/internal/command/scrub"
	"gregor/cmd/gregor/internal/command/security"
	"gregor/cmd/gregor/internal/command/stats"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/cmd/gregor/internal/command/txn"
	"gregor/cmd/gregor/internal/command/user"
	"gregor/cmd/gregor/internal/serve/kafkaenv"
	"gregor/cmd/gregor/internal/term/usage"
)

// addCommands builds the tree of commands. The top level has room for twenty; any other command goes below its noun.
func addCommands(root *cobra.Command, s streams) {
	t := s.terminal()
	clusterCommand := cluster.Command(t)
	clusterCommand.AddCommand(recoverCommand(s))
	configCommand := configs.Command(t)
	configCommand.AddCommand(configcheck.Command(t, &checkedSettings{environ: s.environ}))
	topicCommand, backupCommand := topic.Command(t), backup.Command(t)
	securityCommand := security.Command(t, &brokerSettings{streams: s})
	dataCommand := usage.Parent(&cobra.Command{
		Use:   "data",
		Short: "Read, import, export and restore data directories and archives",
		Example: `  gregor data log verify /var/lib/gregor
  gregor data import --from /var/lib/kafka --dry-run`,
	})
	repairCommand := repair.Command(t, &brokerSettings{streams: s})

	addGroup(root, "Run a broker:",
		serveCommand(s), explain.Command(t), repairCommand, backupCommand, mirror.Command(t), dataCommand)
	addGroup(root, "Write and read records (any Kafka):",
		produce.Command(t), consume.Command(t), schemas.Command(t), queue.Command(t))
	addGroup(root, "Manage a cluster (any Kafka):",
		topicCommand, group.Command(t), configCommand, health.Command(t), clusterCommand, securityCommand,
		apply.Command(t), profile.Command(t))

	if container := kafkaenv.InImage(s.environ); container != nil {
		root.AddCommand(containerHealthCommand(container), containerZoneCommand(s))
	}

	// A command has one parent, so each further place needs a copy.
	usage.Repeat(topicCommand, "produce", produce.Command(t))
	usage.Repeat(topicCommand, "consume", consume.Command(t))
	usage.Nest(topicCommand, find.EraseCommand(t))
	usage.Nest(clusterCommand, stats.ClientsCommand(t))
	usage.Repeat(dataCommand, "backup restore", restoreCommand(s))
	nested := func() map[*cobra.Command][]*cobra.Command {
		return map[*cobra.Command][]*cobra.Command{
			topicCommand:    {find.Command(t), partitions.Command(t), cluster.ReplicasCommand(t)},
			clusterCommand:  {txn.Command(t), stats.Command(t), perf.Command(t), scrub.Command(t), debug.Command(t, versionLine)},
			configCommand:   {reloadCommand(s)},
			backupCommand:   {restoreCommand(s)},
			securityCommand: {user.Command(t, &brokerSettings{streams: s}), acl.Command(t), quota.Command(t)},
			dataCommand: {logfiles.Command(t), archives.Command(t), importCommand(s), exportKRaftCommand(s),
				exportZooKeeperCommand(s), metaCommand(s), recallCommand(s)},
		}
	}
	for parent, commands := range nested() {
		usage.Nest(parent, commands...)
	}
	// Scripts also call these commands without their noun.
	for parent, commands := range nested() {
		for _, c := range commands {
			c.Hidden = true
			usage.Repeat(root, parent.Name()+" "+c.Name(), c)
		}
	}
}

// addGroup adds commands that the help lists under one title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range commands {
		c.GroupID = title
		root.AddCommand(c)
	}
}
