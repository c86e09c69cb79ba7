package repair

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// kinds are in the order in which to deal with them. Missing offsets can be why a partition has no leader.
var kinds = []string{
	problem.MissingOffsets.Name, problem.OfflinePartitions.Name, problem.DamagedSegment.Name,
	problem.DisputedRecords.Name, problem.PartitionsLost.Name, problem.SettingsLost.Name, problem.UnreadDeleted.Name,
	problem.RecordsLost.Name, problem.UnservedLogs.Name, protocol.SetAsideKind,
}

var itemID = regexp.MustCompile(`^[0-9a-f]{12}$`)

type repairer struct {
	*admin.Session
	filter protocol.RepairFilter
	broker *int32
	node   stoppedNode // nil for a running cluster
}

// Command returns "gregor repair", which works on a stopped node if it is given that node's settings.
func Command(streams terminal.Streams, settings Settings) *cobra.Command {
	c := &cobra.Command{
		Use:        "repair [ITEM] [CHOICE]",
		SuggestFor: []string{"fix", "salvage", "recover"},
		Short:      "List what waits for your decision, and carry it out (gregor only)",
		Long: `Without arguments, lists what the cluster cannot repair by itself, and what its brokers
have set aside. Each item shows what is at stake and its choices, the harmless one first.
The exit code is 1 if a broker could not be asked.

ITEM is an id from that list. The id changes with what is at stake, so a choice never
gives up more than you were shown. ITEM can also be a kind, for all its current items:

  missing_offsets   offline_partitions   damaged_segment   disputed_records
  partitions_lost   settings_lost        unread_deleted    records_lost
  unserved_logs     set_aside

With --data-dir or --config, it works on the files of a stopped node instead. Run it as
the broker's user. It lists what is set aside, and what affects the node's next start:

  unusable_metadata   damaged_quorum      copied_quorum   restored_snapshot
  damaged_commit_log  older_revocations   future_logins   old_log
  copied_broker`,
		Example: `  gregor repair
  gregor repair 5d41402abc4b accept
  gregor repair missing_offsets accept --topic orders --dry-run
  gregor repair --data-dir /var/lib/gregor
  gregor repair copied_broker moved --data-dir /var/lib/gregor
  gregor repair 7c211433f020 print --format json | gregor produce saved --format json`,
		Args:              usage.Args,
		ValidArgsFunction: cobra.FixedCompletions(kinds, cobra.ShellCompDirectiveNoFileComp),
	}
	r := &repairer{Session: admin.NewSession(c, streams)}
	c.Flags().StringVar(&r.filter.Topic, "topic", "", "only the items of this `TOPIC`")
	c.Flags().StringVar(&r.filter.Group, "group", "", "only the items of this `GROUP`")
	partition := c.Flags().Int32P("partition", "p", 0, "only the items of this `PARTITION` of the topic")
	broker := c.Flags().Int32("broker", 0, "only the items on the broker with this `ID`")
	c.PreRunE = func(_ *cobra.Command, args []string) error {
		for name, value := range map[string]string{"topic": r.filter.Topic, "group": r.filter.Group} {
			if c.Flags().Changed(name) && value == "" { // as from an unset variable, which must not select everything
				return fmt.Errorf("--%s is empty; name one, or leave the flag out", name)
			}
		}
		if c.Flags().Changed("partition") {
			r.filter.Partition = partition
		}
		if c.Flags().Changed("broker") {
			r.broker = broker
		}
		return r.readItem(args)
	}
	c.RunE = question.Run(r.Session, r.run)
	r.Destructive(c)
	settings.AddFlags(c)
	online := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if settings.Given() {
			return r.runOffline(c, args, settings)
		}
		return online(c, args)
	}
	return c
}

func (r *repairer) readItem(args []string) error {
	switch {
	case r.filter.Partition != nil && r.filter.Topic == "":
		return errors.New("--partition needs --topic")
	case len(args) == 0:
	case slices.Contains(kinds, args[0]), slices.Contains(offlineKinds, args[0]):
		r.filter.Kind = args[0]
	case itemID.MatchString(args[0]):
		r.filter.ID = args[0]
	default:
		return advice.Errorf("%q is not an item%s; name an id that %s lists, or one of %s",
			args[0], usage.Suggest(args[0], kinds), advice.Command("repair"), strings.Join(kinds, ", "))
	}
	return nil
}

func (r *repairer) run(ctx context.Context, args []string) error {
	if r.node == nil && slices.Contains(offlineKinds, r.filter.Kind) {
		return fmt.Errorf("%s is about a stopped node; add its --data-dir or --config", r.filter.Kind)
	}
	l, err := r.list(ctx)
	if err != nil {
		return err
	}
	if r.filter.ID != "" && len(l.Items) == 0 {
		return errors.Join(l.incomplete(), advice.Errorf("item %s is not listed: it is settled or has changed, or "+
			"its broker did not answer; see the current items with %s", r.filter.ID, advice.Command("repair")))
	}
	if len(args) == 2 {
		return r.choose(ctx, l, args[1])
	}
	show := func(p *terminal.Page) { l.show(p, len(args) > 0) }
	if err := r.Print(l, show); err != nil {
		return err
	}
	return l.incomplete()
}
