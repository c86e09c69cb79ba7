package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/schema/headertext"
)

type options struct {
	cluster  connect.Options
	settings Settings
	schemas  schemas
	format   terminal.Format

	key                            string
	headers                        []string
	separator                      recordio.Separator
	delimiter                      recordio.Delimiter
	keepPartition, tombstones, raw bool
	wholeFile, lines, json         bool

	template kgo.Record // the key, headers and partition from the flags
	parser   recordio.JSONParser

	warnings     io.Writer
	warnedExpiry bool
	keys         keyCheck
}

// Command returns `gregor produce`.
func Command(s terminal.Streams) *cobra.Command {
	o := options{warnings: s.Err}
	c := &cobra.Command{
		Use:   "produce TOPIC [FILE...]",
		Short: "Write lines from standard input or files to a topic",
		Long: `Writes one record for each line of the files, or of standard input.
The exit code is 0 only if the broker acknowledged every record.

A key goes where the topic's other producers put it, if its recent records show
their hash, and otherwise where Java's client puts it.

With --format json a line describes a whole record, as consume prints it:
  {"key":"k","value":"v","headers":[{"key":"h","value":"x"}]}
The output of kcat -J is accepted too.

With --schema each value is JSON, and is encoded with a registered schema.`,
		Example: `  echo hello | gregor produce test
  gregor produce logs app.log --compression zstd
  echo 'order-1:paid' | gregor produce orders -K : -H source=shop
  echo '{"id":1}' | gregor produce orders --schema orders-value
  gregor produce images --whole-file a.png b.png
  kcat -b old:9092 -C -e -J -t orders | gregor produce -J -t orders
  gregor consume orders --to end --format json | gregor produce copy --format json`,
		Args:              func(c *cobra.Command, args []string) error { return usage.Args(c, o.withTopic(c, args)) },
		ValidArgsFunction: connect.FirstArg(o.cluster.CompleteTopics, cobra.ShellCompDirectiveDefault),
		RunE: func(c *cobra.Command, args []string) error {
			args = o.withTopic(c, args)
			o.settings.Topic = args[0]
			if err := cmp.Or(o.readFlags(c), checkFiles(args[1:]), o.checkSplitting(c, args[1:])); err != nil {
				return err
			}
			ctx, stop := terminal.OnInterrupt(c.Context())
			defer stop()
			return o.run(ctx, s, args[1:])
		},
	}
	o.cluster.AddFlags(c)
	o.settings.AddFlags(c)
	o.format.AddFlag(c)
	o.schemas.addFlags(c)
	f := c.Flags()
	f.StringVarP(&o.key, "key", "k", "", "key for records that have none")
	f.VarP(&o.separator, "key-separator", "K", `split each line into key and value at this text, such as : or '\t'`)
	f.StringArrayVarP(&o.headers, "header", "H", nil, "add the header `NAME=VALUE` to every record (can be repeated)")
	f.Int32VarP(&o.template.Partition, "partition", "p", 0, "write to this partition instead of choosing by key")
	f.Func("partitioner", "hash keys as this `CLIENT` does: java, librdkafka or sarama", o.settings.partitioner.Set)
	f.BoolVar(&o.keepPartition, "keep-partition", false, "write to the partition that each JSON line names")
	f.BoolVarP(&o.tombstones, "tombstones", "Z", false, "send empty values as null")
	f.BoolVar(&o.raw, "raw", false, "keep CR and byte order marks, and do not convert UTF-16")
	f.StringVarP(&o.settings.Topic, "topic", "t", "", "the `TOPIC`, in place of the first argument")
	f.BoolVarP(&o.json, "json", "J", false, "short for --format json")
	f.VarP(&o.delimiter, "delimiter", "D", `end each record at this text, such as ';' or '\0', instead of a line ending`)
	f.BoolVar(&o.wholeFile, "whole-file", false, "send each file, or all of standard input, unchanged as one record")
	f.BoolVarP(&o.lines, "lines", "l", false, "send each line of the files as a record (the default without -t)")
	o.cluster.CompleteTopicFlag(c)
	c.MarkFlagsMutuallyExclusive("json", "format")
	c.MarkFlagsMutuallyExclusive("key", "key-separator")
	c.MarkFlagsMutuallyExclusive("partition", "keep-partition")
	c.MarkFlagsMutuallyExclusive("partition", "partitioner")
	c.MarkFlagsMutuallyExclusive("keep-partition", "partitioner")
	return c
}

// withTopic returns the arguments as they would be without --topic.
func (o *options) withTopic(c *cobra.Command, args []string) []string {
	if c.Flags().Changed("topic") {
		return append([]string{o.settings.Topic}, args...)
	}
	return args
}

// checkSplitting refuses to guess where the records of a file end.
func (o *options) checkSplitting(c *cobra.Command, files []string) error {
	splits := o.lines || o.delimiter != nil || o.separator != nil || o.format == terminal.JSON
	switch {
	case o.wholeFile && splits:
		return errors.New("--whole-file sends the bytes as they are; omit --lines, --delimiter, --key-separator " +
			"and --format json, and give a key with --key")
	case c.Flags().Changed("topic") && len(files) > 0 && !o.wholeFile && !splits:
		return errors.New("kcat -t sends a file as one record, and gregor produce sends its lines; " +
			"add --whole-file or --lines")
	}
	return nil
}

func (o *options) readFlags(c *cobra.Command) error {
	if o.json {
		o.format = terminal.JSON
	}
	switch {
	case o.format == terminal.JSON && (o.separator != nil || o.tombstones):
		return errors.New(`--key-separator and --tombstones are for text; in JSON, write "key" and "value":null`)
	case o.format != terminal.JSON && o.keepPartition:
		return errors.New("--keep-partition needs --format json")
	case o.template.Partition < 0:
		return fmt.Errorf("--partition %d must be 0 or more; omit it to choose by key", o.template.Partition)
	}
	o.settings.manualPartitions = o.keepPartition || c.Flags().Changed("partition")
	if c.Flags().Changed("key") {
		o.template.Key = []byte(o.key)
	}
	for _, text := range o.headers {
		h, err := headertext.Parse(text)
		if err != nil {
			return fmt.Errorf("--header %q %w", text, err)
		}
		o.template.Headers = append(o.template.Headers, kgo.RecordHeader{Key: h.Name, Value: h.Value})
	}
	o.parser.KeepJSON(o.schemas.Key != "", o.schemas.Value != "")
	return o.schemas.checkFlags(c)
}

func (o *options) run(ctx context.Context, s terminal.Streams, files []string) error {
	if err := o.schemas.load(ctx, &o.cluster, o.settings.Topic); err != nil {
		return err
	}
	sender, err := NewSender(ctx, &o.cluster, o.settings)
	if err != nil {
		return err
	}
	o.keys = newKeyCheck(ctx, sender, o.cluster.Timeout/3, s.Err)
	finishWarnings := o.schemas.warnOfMissing(ctx, &o.cluster, o.settings.Topic, s.Err)
	defer finishWarnings()
	// A failure must end the command even while it waits for input.
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	context.AfterFunc(sender.ctx, stopReading)

	typed := len(files) == 0 && s.InIsTerminal && !o.wholeFile
	if typed {
		fmt.Fprintln(s.Err, "Type one record on each line. Ctrl-D ends.")
	}
	if len(files) == 0 {
		files = []string{stdinName}
	}
	for _, name := range files {
		if err = o.sendFile(reading, sender, name, s.In); err != nil {
			break
		}
	}
	if typed && ctx.Err() != nil {
		err = nil // Ctrl-C is as good as Ctrl-D: no input is left behind
	}
	err = cmp.Or(sender.Close(), err)
	count := terminal.Count(sender.Acknowledged(), "record")
	if err != nil {
		return fmt.Errorf("%w (%s acknowledged)", err, count)
	}
	if s.ErrIsTerminal {
		fmt.Fprintf(s.Err, "Wrote %s to %s.\n", count, terminal.Escape(o.settings.Topic))
	}
	return nil
}
