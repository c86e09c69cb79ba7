package configs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// Command returns "gregor config".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{Use: "config", Aliases: []string{"configs"}, Short: "Show, change, check and reload settings"}
	s := admin.NewSession(c, streams)
	return usage.Parent(c, showCommand(s), setCommand(s), deleteCommand(s))
}

// target is the flags that choose a resource.
type target struct {
	flags  *pflag.FlagSet
	topic  string
	group  string
	broker int32
}

func addTarget(c *cobra.Command, s *admin.Session) *target {
	t := &target{flags: c.Flags()}
	t.flags.StringVarP(&t.topic, "topic", "t", "", "the settings of this `TOPIC`")
	t.flags.StringVarP(&t.group, "group", "g", "", "the settings of this consumer or share `GROUP`, which need not exist yet")
	t.flags.Int32Var(&t.broker, "broker", 0, "the settings of the broker with this `ID`")
	c.MarkFlagsMutuallyExclusive("topic", "group", "broker")
	_ = c.RegisterFlagCompletionFunc("group", s.Connection.CompleteGroups) // the flag exists
	s.Connection.CompleteTopicFlag(c)
	return t
}

func (t *target) resource(ctx context.Context, s *admin.Session) (Resource, error) {
	switch {
	case t.flags.Changed("topic"):
		_, err := connect.Topic(ctx, s.Admin, t.topic)
		return Topic(t.topic), err
	case t.flags.Changed("group"):
		return Group(t.group), nil
	case t.flags.Changed("broker"):
		brokers, err := s.Admin.ListBrokers(ctx)
		if err == nil && !slices.Contains(brokers.NodeIDs(), t.broker) {
			err = fmt.Errorf("broker %d is not running; the running brokers are %v", t.broker, brokers.NodeIDs())
		}
		return oneBroker(t.broker), err
	}
	return allBrokers(), nil
}

func showCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:     "describe [KEY...]",
		Aliases: []string{"show", "get", "list"},
		Short:   "Show the settings in force and where each comes from",
		Long: `Shows the named keys, or those that have been set. Without --topic, --group or
--broker, they are those of the broker with the lowest ID.`,
		Example: `  gregor config describe
  gregor config describe retention.ms --topic orders`,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	target := addTarget(c, s)
	all := c.Flags().BoolP("all", "a", false, "include the keys that have their default value")
	c.RunE = s.Run(func(ctx context.Context, keys []string) error {
		resource, err := target.resource(ctx, s)
		if err != nil {
			return err
		}
		settings, err := resource.Describe(ctx, s)
		if err != nil {
			return err
		}
		for _, key := range keys {
			if _, suggestion, ok := find(settings, key); !ok {
				return fmt.Errorf("there is no setting %q%s", key, cmp.Or(suggestion, " (--all shows every key)"))
			}
		}
		if len(keys) > 0 {
			settings = slices.DeleteFunc(settings, func(s Setting) bool { return !slices.Contains(keys, s.Key) })
		} else if !*all {
			settings = slices.DeleteFunc(settings, Setting.IsDefault)
		}
		return s.Print(settings, func(p *terminal.Page) { ShowSettings(p, settings) })
	})
	return c
}

func setCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "set [KEY=VALUE...]",
		SuggestFor: []string{"alter", "unset"},
		Short:      "Change settings without a restart",
		Long: `Changes settings of all brokers, of one broker, of a topic or of a group. The
cluster stores them, and they take precedence over server.properties until they
are unset.`,
		Example: `  gregor config set log.retention.ms=86400000 --dry-run
  gregor config set --unset log.retention.ms
  gregor config set --group workers share.delivery.count.limit=3`,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	target := addTarget(c, s)
	unset := c.Flags().StringSlice("unset", nil, "return `KEY` to the value that it inherits")
	c.RunE = s.Run(func(ctx context.Context, set []string) error {
		values, err := Values(set, *unset)
		if len(values) == 0 {
			return cmp.Or(err, errors.New("nothing to set; give KEY=VALUE or --unset KEY"))
		}
		return target.change(ctx, s, values)
	})
	return s.Destructive(c)
}

func deleteCommand(s *admin.Session) *cobra.Command {
	c := &cobra.Command{
		Use:               "delete KEY...",
		Short:             "Return settings to the values that they inherit",
		Example:           "  gregor config delete retention.ms --topic orders --dry-run",
		Args:              usage.Args,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	target := addTarget(c, s)
	c.RunE = s.Run(func(ctx context.Context, keys []string) error {
		values, err := Values(nil, keys)
		if err != nil {
			return err
		}
		return target.change(ctx, s, values)
	})
	return s.Destructive(c)
}

// change sets keys of the target, and unsets those whose value is nil.
func (t *target) change(ctx context.Context, s *admin.Session, values map[string]*string) error {
	resource, err := t.resource(ctx, s)
	if err != nil {
		return err
	}
	update, err := resource.Prepare(ctx, s, values)
	if err != nil {
		return err
	}
	subject := fmt.Sprintf("%s of %v", terminal.Count(len(values), "setting"), resource)
	return s.Execute(ctx, admin.Change{
		Plan:         update.Differences,
		Show:         func(p *terminal.Page) { ShowDifferences(p, update.Differences) },
		Consequences: update.Consequences,
		Question:     "Change " + subject + "?",
		Apply:        func(ctx context.Context) error { return update.Apply(ctx, s) },
		Done:         "Changed " + subject + ".",
	})
}
