package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
)

// completionTimeout keeps the shell responsive when the cluster is not.
const completionTimeout = 2 * time.Second

// Topic returns the metadata of a topic, without creating it. The error for a topic that does not exist suggests a
// similar name and wraps kerr.UnknownTopicOrPartition.
func Topic(ctx context.Context, admin *kadm.Client, name string) (kadm.TopicDetail, error) {
	if name == "" {
		return kadm.TopicDetail{}, errors.New("the topic name is empty")
	}
	topics, err := admin.ListTopicsWithInternal(ctx, name)
	err = cmp.Or(err, topics.Error())
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return kadm.TopicDetail{}, &unknownTopicError{name, topicHint(name, topicNames(ctx, admin))}
	}
	if err != nil {
		return kadm.TopicDetail{}, TopicError(name, err)
	}
	return topics[name], nil
}

// topicHint continues the error for a topic that does not exist. A command that wants a topic does not take a partition
// in its place: a script that trims the deleted topic tenant-3 must not trim a part of the topic tenant.
func topicHint(name string, topics []string) advice.Text {
	if topic, number, ok := changes.CutPartition(name, topics); ok {
		return advice.Textf("; if you mean partition %s of the topic %s, give the topic's name alone, "+
			"and --partition %s if the command has that flag", number, topic, number)
	}
	return usage.SuggestOr(name, topics, advice.Textf(" (%s shows the topics)", advice.Command("topic list")))
}

// TopicError words the error of a request for a topic's metadata.
func TopicError(name string, err error) error {
	if errors.Is(err, kerr.InvalidTopicException) {
		return fmt.Errorf("%q is not a valid topic name; use up to 249 ASCII letters, digits, '.', '_' and '-', "+
			"and do not let two names differ only in '.' and '_'", name)
	}
	return fmt.Errorf("topic %q: %w", name, err)
}

type unknownTopicError struct {
	name string
	hint advice.Text
}

func (e *unknownTopicError) Text() advice.Text {
	return advice.Textf("topic %q does not exist%s", e.name, e.hint)
}

func (e *unknownTopicError) Error() string { return e.Text().String() }

func (*unknownTopicError) Unwrap() error { return kerr.UnknownTopicOrPartition }

// CompleteTopics is a cobra.CompletionFunc for topic names.
func (o *Options) CompleteTopics(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return o.complete(c.Context(), prefix, topicNames), cobra.ShellCompDirectiveNoFileComp
}

// CompleteGroups is a cobra.CompletionFunc for group names.
func (o *Options) CompleteGroups(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return o.complete(c.Context(), prefix, groupNames), cobra.ShellCompDirectiveNoFileComp
}

// CompleteBrokers is a cobra.CompletionFunc for the IDs of running brokers.
func (o *Options) CompleteBrokers(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return o.complete(c.Context(), prefix, brokerIDs), cobra.ShellCompDirectiveNoFileComp
}

// CompleteTopicFlag makes the flag --topic of c complete topic names.
func (o *Options) CompleteTopicFlag(c *cobra.Command) {
	_ = c.RegisterFlagCompletionFunc("topic", o.CompleteTopics) // fails only for a flag that does not exist
}

// FirstArg completes the first argument with complete, and leaves the others to the shell as rest says.
func FirstArg(complete cobra.CompletionFunc, rest cobra.ShellCompDirective) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, rest
		}
		return complete(c, args, prefix)
	}
}

func (o *Options) complete(
	ctx context.Context, prefix string, list func(context.Context, *kadm.Client) []string,
) []string {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	client, err := o.Client(ctx)
	if err != nil {
		return nil
	}
	defer client.Close()
	return slices.DeleteFunc(list(ctx, kadm.NewClient(client)), func(name string) bool {
		return !strings.HasPrefix(name, prefix) || strings.ContainsFunc(name, specialInShell)
	})
}

// specialInShell keeps names out of completions that a shell might expand: any client can choose a group's name.
func specialInShell(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-/@+", r)
}

// topicNames, groupNames and brokerIDs serve suggestions, for which a failure only means fewer names.
func topicNames(ctx context.Context, admin *kadm.Client) []string {
	topics, _ := admin.ListTopics(ctx)
	// The client's cache may add a name that it has just failed to find.
	return slices.DeleteFunc(topics.Names(), func(name string) bool { return topics[name].Err != nil })
}

func groupNames(ctx context.Context, admin *kadm.Client) []string {
	groups, _ := admin.ListGroups(ctx)
	return groups.Groups()
}

func brokerIDs(ctx context.Context, admin *kadm.Client) (ids []string) {
	brokers, _ := admin.ListBrokers(ctx)
	for _, id := range brokers.NodeIDs() {
		ids = append(ids, strconv.Itoa(int(id)))
	}
	return ids
}
