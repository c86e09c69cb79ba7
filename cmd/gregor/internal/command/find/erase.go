package find

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
)

// EraseCommand returns "gregor topic erase".
func EraseCommand(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:        "erase TOPIC",
		SuggestFor: []string{"tombstone", "forget"},
		Short:      "Erase one key of a compacted topic (gregor only)",
		Long: `Searches all partitions for a key as gregor topic find shows it, in every
encoding that it was written in, and writes a tombstone with exactly those bytes
to each place that has a value. Compaction then removes the values, and later
the key. The command says by when, or which setting must give a deadline.

On a topic that is not compacted, a tombstone removes nothing, so none is
written. There a record goes only with all before it: by retention, or with
gregor topic trim.

--check writes nothing, and fails while the topic still has a value of the key.
Without it, the exit code is 3 if no record has the key. Both fail if a
partition cannot be searched.`,
		Example: `  gregor topic erase profiles --key jane --dry-run
  gregor topic erase profiles --key jane
  gregor topic erase profiles --key jane --check`,
		Args: usage.Args,
	}
	s := admin.NewSession(c, streams)
	c.ValidArgsFunction = connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp)
	var key keyFlags
	key.add(c.Flags())
	check := c.Flags().Bool("check", false, "only check that the key's values are gone")
	s.Destructive(c).MarkFlagsMutuallyExclusive("check", "dry-run")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		e := erasure{Session: s}
		// Compaction also has to remove the values of transactions that are open or aborted.
		e.query.Source = protocol.Source{Topic: args[0], Cut: maxFieldBytes, Uncommitted: true}
		e.query.KeyAsShown = c.Flags().Changed("key")
		if e.query.Key, err = key.decode(c.Flags()); err != nil {
			return err
		}
		if e.query.Key == nil {
			return errors.New("name the key to erase with one of --key, --key-hex and --key-base64")
		}
		return question.Run(s, func(ctx context.Context, _ []string) error {
			if err := e.locate(); err != nil {
				return err
			}
			if *check {
				return e.check()
			}
			return e.erase(ctx)
		})(c, args)
	}
	return c
}

// erasure is one run of the command.
type erasure struct {
	*admin.Session
	query      protocol.SearchQuery
	compaction compaction
	rows       []erased
}

// erased is a place of the key, as the command reports it.
type erased struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	KeyHex    string `json:"key_hex"`
	SchemaID  *int   `json:"schema_id"`
	Values    int64  `json:"values"` // the records with a value that are still stored
	// NeedsTombstone says that the last record had a value when the command looked.
	NeedsTombstone bool       `json:"needs_tombstone"`
	ValuesGoneBy   *time.Time `json:"values_gone_by"`
	KeyGoneBy      *time.Time `json:"key_gone_by"`

	last *protocol.Record
}

func (e *erasure) locate() error {
	ctx, stop := e.UntilInterrupted()
	defer stop()
	places, err := (&search{session: e.Session, ask: asker(e.Session, protocol.SearchEncodings)}).places(ctx, e.query)
	switch {
	case err != nil && ctx.Err() != nil:
		return errors.New("interrupted; nothing was written")
	case question.IsUnknown(err):
		return errors.New("the broker cannot search every encoding of a key; this needs gregor 0.9 or later")
	case err != nil:
		return err
	}
	e.compaction, e.rows = readCompaction(ctx, e.Session, e.query.Topic), []erased{}
	for _, p := range places {
		last := p.last()
		if !p.named && !bytes.Equal(last.Key.Data, places[0].last().Key.Data) {
			return errors.New("several different keys are shown like this one; name one with --key-hex or --key-base64")
		}
		row := erased{
			Topic: e.query.Topic, Partition: last.Partition, KeyHex: hex.EncodeToString(last.Key.Data),
			Values: p.values, NeedsTombstone: p.hasValue(), last: last,
		}
		if d := last.DecodedKey; d != nil && d.Schema != nil {
			row.SchemaID = &d.Schema.ID
		}
		if !row.NeedsTombstone {
			e.setDeadlines(&row, time.UnixMilli(last.Timestamp))
		}
		e.rows = append(e.rows, row)
	}
	return nil
}

func (e *erasure) setDeadlines(row *erased, tombstone time.Time) {
	row.KeyGoneBy = deadline(tombstone, e.compaction.key)
	if row.Values > 0 {
		row.ValuesGoneBy = deadline(tombstone, e.compaction.values)
	}
}

// pending returns the rows that need a tombstone.
func (e *erasure) pending() (rows []*erased) {
	for i := range e.rows {
		if e.rows[i].NeedsTombstone {
			rows = append(rows, &e.rows[i])
		}
	}
	return rows
}

func (e *erasure) values() (n int64) {
	for _, row := range e.rows {
		n += row.Values
	}
	return n
}

func (e *erasure) erase(ctx context.Context) error {
	topic, pending := e.query.Topic, e.pending()
	switch {
	case len(e.rows) == 0:
		return ErrNone
	case e.compaction.off:
		return e.notCompacted()
	}
	for _, row := range pending {
		e.setDeadlines(row, time.Now())
	}
	change := admin.Change{
		Plan: e.rows, Long: true, Done: "Nothing to write: the key has a tombstone wherever it is.",
		Show: func(p *terminal.Page) { e.showPlaces(p); e.showDeadlines(p) },
	}
	tombstones := terminal.Count(len(pending), "tombstone")
	if len(pending) > 0 {
		change.Consequences = admin.Consequences(consequence.EraseKey)
		change.Question = fmt.Sprintf("Write %s to topic %q?", tombstones, topic)
		change.Done = fmt.Sprintf("Wrote %s. To see whether the values are gone, repeat the command with --check.", tombstones)
	}
	asked := e.Previews()
	change.Apply = func(ctx context.Context) error {
		if len(pending) == 0 {
			return nil
		}
		if err := e.write(ctx, pending); err != nil {
			return err
		}
		inventory.FindCopies(ctx, e.Session, topic).Report(e.Session, topic)
		if asked { // the deadlines of the preview have moved by the time that the answer took
			return terminal.WritePage(e.Err, func(p *terminal.Page) {
				p.ConnectionFlags = e.ConnectionFlags
				e.showDeadlines(p)
			})
		}
		return nil
	}
	return e.Execute(ctx, change)
}

// notCompacted names the trim that would remove the key's values from the first partition that has some.
func (e *erasure) notCompacted() error {
	row := e.rows[max(0, slices.IndexFunc(e.rows, func(r erased) bool { return r.Values > 0 }))]
	var end int64
	for _, other := range e.rows {
		if other.Partition == row.Partition {
			end = max(end, other.last.Offset+1)
		}
	}
	return advice.Errorf("topic %q is not compacted, so a tombstone would erase nothing; wait for retention, or delete "+
		"the key's records and all older ones in each partition that has it, beginning with %s", row.Topic,
		advice.Command("topic trim", advice.Operand(row.Topic), "-p", row.Partition, "--before", end))
}

func (e *erasure) write(ctx context.Context, rows []*erased) error {
	sender, err := produce.NewSender(ctx, &e.Connection, produce.ToPartitions(e.query.Topic))
	if err != nil {
		return err
	}
	for _, row := range rows {
		tombstone := kgo.Record{Partition: row.Partition, Key: row.last.Key.Data, Timestamp: time.Now()}
		for _, h := range row.last.Headers {
			if name := schemaclient.Key.Header(); string(h.Key.Data) == name { // consumers need it to read the key
				tombstone.Headers = append(tombstone.Headers, kgo.RecordHeader{Key: name, Value: h.Value.Data})
			}
		}
		e.setDeadlines(row, tombstone.Timestamp)
		if err = sender.Send(&tombstone, nil); err != nil {
			break
		}
	}
	if err = cmp.Or(sender.Close(), err); err != nil {
		return fmt.Errorf("%w (%d of %s acknowledged; run the command again for the rest)",
			err, sender.Acknowledged(), terminal.Count(len(rows), "tombstone"))
	}
	return nil
}

func (e *erasure) check() error {
	values, pending := e.values(), len(e.pending())
	result := struct {
		Erased bool     `json:"erased"`
		Places []erased `json:"places"`
	}{values == 0, e.rows}
	err := e.Print(result, func(p *terminal.Page) {
		if len(e.rows) == 0 {
			p.Linef("No record has this key.")
			return
		}
		e.showPlaces(p)
		if values == 0 {
			p.Linef("The values are gone.")
		}
		if pending == 0 {
			e.showDeadlines(p)
		}
	})
	switch {
	case err != nil || values == 0:
		return err
	case e.compaction.off:
		return e.notCompacted()
	case pending > 0:
		return advice.Errorf("the key has a value without a tombstone; erase it with %s", eraseLine(e.query))
	}
	return fmt.Errorf("compaction has not yet removed %s of the key", terminal.Count(values, "value"))
}

func (e *erasure) showPlaces(p *terminal.Page) {
	p.Row("PARTITION", "KEY", "SCHEMA", "VALUES", "LAST-RECORD")
	for _, row := range e.rows {
		last := "tombstone"
		if row.NeedsTombstone {
			last = "value"
		}
		p.Row(row.Partition, string(row.last.Key.Data), row.SchemaID, row.Values, last)
	}
}

func (e *erasure) showDeadlines(p *terminal.Page) {
	var values, key *time.Time
	for _, row := range e.rows {
		values, key = later(values, row.ValuesGoneBy), later(key, row.KeyGoneBy)
	}
	if e.values() > 0 {
		p.Advicef("%s", e.compaction.promise("The values", values))
	}
	if e.values() == 0 || values != nil { // without a deadline for the values, the key has none for the same reason
		p.Advicef("%s", e.compaction.promise("The key itself", key))
	}
}

func later(a, b *time.Time) *time.Time {
	if a == nil || (b != nil && b.After(*a)) {
		return b
	}
	return a
}
