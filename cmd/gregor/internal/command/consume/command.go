package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/registry"
	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/limits/units"
	"gregor/internal/problem/advice"
	"gregor/internal/sockerr"
)

// writeGrace is how long a write may go on after an interrupt. A pager may never take the rest.
const writeGrace = time.Second

type options struct {
	cluster   connect.Options
	selection Selection
	format    terminal.Format
	separator recordio.Separator
	protocol  string
	template  recordio.Template
	decoding  registry.DecodeOptions

	topics, patterns []string
	exit             bool
}

// Command returns `gregor consume`.
func Command(s terminal.Streams) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "consume [TOPIC...]",
		Short: "Print the records of topics",
		Long: `Prints the value of each record from the start of the topics, then waits for more.
--format json adds the key, headers, topic, partition, offset and timestamp.
--decode prints Avro, Protobuf and JSON Schema records as JSON.
-f prints a format string for each record, with the fields of kcat:
` + recordio.TemplateHelp + `

--from and --to apply to each partition. A position is
` + changes.PositionForms + `.

A group resumes at its committed offsets; --from applies where it has none.

A share group is a queue: each record goes to one of the group's members, and is
acknowledged once it has been printed. A new share group starts at the end.`,
		Example: `  gregor consume test
  gregor consume orders --from 10m --to end --format json
  gregor consume orders --decode
  gregor consume orders payments -f '%t %k: %s\n'
  gregor consume --pattern 'logs\..*' --from end
  gregor consume orders --partition 2 --from 1500 --count 1
  gregor consume orders --group archive --to end --format json >> orders.jsonl
  gregor consume jobs --share workers --count 1`,
		Args:              usage.Args,
		ValidArgsFunction: o.cluster.CompleteTopics,
		RunE: func(c *cobra.Command, args []string) error {
			if o.exit {
				o.selection.To = changes.End()
			}
			if err := cmp.Or(o.readTopics(c, args), o.checkGroupFlags(c.Flags()), o.checkFlags(c.Flags())); err != nil {
				return err
			}
			o.selection.ConsumerProtocol = o.protocol == "consumer"
			ctx, stop := terminal.OnInterrupt(c.Context())
			defer stop()
			return o.run(ctx, s)
		},
	}
	o.cluster.AddFlags(c)
	o.format.AddFlag(c)
	o.decoding.AddFlags(c)
	admin.AddPositionFlag(c, &o.selection.From, "from", "o", "where to begin (default start)")
	admin.AddPositionFlag(c, &o.selection.From, "since", "", "the same as --from")
	admin.AddPositionFlag(c, &o.selection.To, "to", "", "stop before this position, at the latest at the present end")
	f := c.Flags()
	f.StringVarP(&o.selection.Group, "group", "g", "", "join this consumer group and commit what was printed")
	f.StringVar(&o.protocol, "group-protocol", "classic", "the `PROTOCOL` of --group: classic or consumer")
	f.StringVar(&o.selection.Share, "share", "", "join this share `GROUP` and acknowledge what was printed")
	f.Var(&o.selection.Ack, "ack", "how --share acknowledges: accept, release (to be retried) or reject")
	f.StringArrayVarP(&o.selection.Partitions, "partition", "p", nil, "read only these `PARTITIONS`, such as 0-3,7")
	f.Int64VarP(&o.selection.Count, "count", "c", 0, "stop after this many records")
	f.BoolVar(&o.selection.Uncommitted, "read-uncommitted", false, "include open and aborted transactions")
	f.VarP(&o.separator, "key-separator", "K", `print the key and this text, such as : or '\t', before the value`)
	f.VarP(&o.template, "format-string", "f", `print this for each record, such as '%p %o %k %s\n'`)
	f.StringArrayVarP(&o.topics, "topic", "t", nil, "read this `TOPIC`, like an argument (can be repeated)")
	f.StringArrayVar(&o.patterns, "pattern", nil, "read the topics whose whole name matches `REGEX` (can be repeated)")
	f.BoolVarP(&o.exit, "exit", "e", false, "short for --to end")
	f.BoolP("kcat-json", "J", false, "") // only to tell users of kcat what to type
	f.Lookup("kcat-json").Hidden = true
	c.MarkFlagsMutuallyExclusive("exit", "to")
	c.MarkFlagsMutuallyExclusive("from", "since")
	o.cluster.CompleteTopicFlag(c)
	for _, flag := range []string{"group", "share"} {
		_ = c.RegisterFlagCompletionFunc(flag, o.cluster.CompleteGroups) // the flag exists
	}
	return c
}

// readTopics puts the names and patterns into the selection.
func (o *options) readTopics(c *cobra.Command, args []string) error {
	var expressions []string
	for _, pattern := range o.patterns {
		if _, err := regexp.Compile(pattern); err != nil {
			return fmt.Errorf("--pattern %q: %w; write .* for any text", pattern, err)
		}
		expressions = append(expressions, "^(?:"+pattern+")$")
	}
	for _, name := range slices.Concat(args, o.topics) {
		if strings.HasPrefix(name, "^") { // a pattern as kcat takes it; no topic has such a name
			expressions = append(expressions, name)
		} else {
			o.selection.Topics = append(o.selection.Topics, name)
		}
	}
	for _, expression := range expressions {
		pattern, err := regexp.Compile(expression)
		if err != nil {
			return fmt.Errorf("the pattern %q: %w", expression, err)
		}
		o.selection.Patterns = append(o.selection.Patterns, pattern)
	}
	if len(o.selection.Topics) == 0 && len(expressions) == 0 {
		return fmt.Errorf("TOPIC is missing; name one or more, or give --pattern; usage: %s", c.UseLine())
	}
	return nil
}

func (o *options) checkFlags(f *pflag.FlagSet) error {
	if err := units.CheckRange(o.selection.From.Time(), o.selection.To.Time()); err != nil {
		return err
	}
	switch {
	case f.Changed("kcat-json"):
		return errors.New(`use --format json in place of -J; it has "value" and "timestamp" for kcat's "payload" and "ts"`)
	case f.Changed("count") && o.selection.Count < 1:
		return fmt.Errorf("--count %d must be 1 or more", o.selection.Count)
	case o.format == terminal.JSON && o.separator != nil:
		return errors.New("--key-separator is for text; JSON always has the key")
	case f.Changed("format-string") && (o.format == terminal.JSON || o.separator != nil):
		return errors.New("--format-string decides what is printed; omit --format json and --key-separator")
	}
	return nil
}

func (o *options) checkGroupFlags(f *pflag.FlagSet) error {
	s := &o.selection
	switch {
	case f.Changed("group") && s.Group == "":
		return errors.New("--group is empty; name a group, or omit the flag to read without committing")
	case f.Changed("share") && s.Share == "":
		return errors.New("--share is empty; name a share group")
	case s.Group != "" && s.Share != "":
		return errors.New("--share names the group by itself; omit --group")
	case s.Group != "" && len(s.Partitions) > 0:
		return errors.New("a group assigns the partitions itself; omit --partition or --group")
	case o.protocol != "classic" && o.protocol != "consumer":
		return fmt.Errorf("--group-protocol %q must be classic or consumer", o.protocol)
	case f.Changed("group-protocol") && s.Group == "":
		return errors.New("--group-protocol needs --group")
	case o.protocol == "consumer" && s.To.IsSet():
		return errors.New("a member of the consumer protocol cannot tell when it has all its partitions; " +
			"use --count in place of --to, or omit --group-protocol")
	case s.Share == "" && f.Changed("ack"):
		return errors.New("--ack needs --share")
	case s.Share == "":
	case s.From.IsSet():
		return advice.Errorf("a share group has one position for all members; omit --from, and use %s",
			advice.Command("group reset"))
	case s.To.IsSet(), f.Changed("partition"):
		return errors.New("the broker chooses the records of a share group's member; omit --to and --partition")
	case s.Uncommitted:
		return errors.New("share.isolation.level of the group decides that; omit --read-uncommitted")
	}
	return nil
}

func (o *options) run(ctx context.Context, s terminal.Streams) error {
	finished, err := o.print(ctx, s)
	// An interrupt is the usual way to stop following, but a script must not take part of an export for all of it.
	if hasEnd := o.selection.To.IsSet() || o.selection.Count > 0; err == nil && ctx.Err() != nil && hasEnd && !finished {
		return errors.New("interrupted; the output is incomplete")
	}
	return err
}

// print reports whether it has printed the whole selection.
func (o *options) print(ctx context.Context, s terminal.Streams) (finished bool, err error) {
	ctx, stop := terminal.OnClosedPipe(ctx, s.Out)
	defer stop()
	writer := recordio.NewWriter(s, o.format, o.separator)
	writer.SetTemplate(o.template)
	disconnect, err := o.decoding.Apply(ctx, &o.cluster, writer, s.Err)
	if err != nil {
		return false, err
	}
	defer disconnect()
	reader, err := NewReader(ctx, &o.cluster, o.selection, s.Err)
	if err != nil {
		if ctx.Err() != nil {
			return false, nil
		}
		return false, err
	}
	err = reader.Run(ctx, func(records []*kgo.Record) error {
		err := write(ctx, writer, records)
		if errors.Is(err, sockerr.ClosedPipe) {
			return errStop
		}
		return err
	})
	return reader.complete, err
}

// write abandons a write that stays blocked after ctx has ended.
func write(ctx context.Context, writer *recordio.Writer, records []*kgo.Record) error {
	done := make(chan error, 1)
	go func() { done <- writer.Write(records) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(writeGrace):
		return errStop
	}
}
