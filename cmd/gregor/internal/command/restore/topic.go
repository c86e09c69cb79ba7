package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/broker"
	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/command/archives"
	"gregor/cmd/gregor/internal/term/terminal"
)

// addTopicMode gives the command its second form, which talks to a running cluster. The flags of one form are refused in
// the other, so that a forgotten --topic never takes the bucket from that cluster.
func addTopicMode(c *cobra.Command, t terminal.Streams, options *broker.RestoreOptions) {
	var o archives.FromBackup
	s := admin.NewSession(c, t)
	topicOnly := []string{"topic", "as"}
	c.PersistentFlags().VisitAll(func(f *pflag.Flag) { topicOnly = append(topicOnly, f.Name) })
	shared := []string{"at", "accept-missing", "dry-run", "yes"}
	c.Flags().StringVar(&o.Topic, "topic", "", "restore only the topic with this `NAME`, into the running cluster")
	c.Flags().StringVar(&o.As, "as", "", "the `NAME` of the new topic (default: that of the old one, if it is deleted)")

	restoreWhole := c.RunE
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		oneTopic := c.Flags().Changed("topic")
		c.Flags().Visit(func(f *pflag.Flag) {
			switch {
			case slices.Contains(shared, f.Name) || slices.Contains(topicOnly, f.Name) == oneTopic:
			case oneTopic:
				err = fmt.Errorf("--%s is for restoring a data directory; with --topic, name the cluster with -b", f.Name)
			default:
				err = fmt.Errorf("--%s is for restoring one topic into a running cluster; add --topic", f.Name)
			}
		})
		switch {
		case err != nil:
			return err
		case !oneTopic:
			return restoreWhole(c, args)
		case len(args) > 0:
			return errors.New("with --topic, the cluster reads its own bucket; leave out the URL")
		case o.Topic == "":
			return errors.New("--topic is empty; name the topic to restore")
		}
		o.At, o.AcceptMissing = options.At, options.AcceptMissing
		o.DryRun, _ = c.Flags().GetBool("dry-run") // the caller adds that flag
		return question.Run(s, func(context.Context, []string) error { return o.Run(s) })(c, args)
	}
}
