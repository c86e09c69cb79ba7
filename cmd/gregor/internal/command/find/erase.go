package find

import (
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
	"gregor/cmd/gregor/internal/client/registry"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
)

// maxUnknownIDs limits the lookups that are wasted on binary keys that only happen to begin with a zero.
const maxUnknownIDs = 1000

// EraseCommand returns "gregor topic erase".
func EraseCommand(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:        "erase TOPIC",
		SuggestFor: []string{"tombstone", "forget"},
		Short:      "Erase one key of a compacted topic (gregor only)",
		Long: `Searches all partitions for a key, as text and in every encoding that a schema
decodes to it, and writes a tombstone with exactly those bytes to each place
that has a value. Compaction then removes the values, and later the key. The
command says by when, or which setting must give a deadline.

On a topic that is not compacted, a tombstone removes nothing, so none is
written. There a record goes only with all before it: by retention, or with
gregor topic trim.

--check writes nothing, and fails while the topic still has a value of the key.
Without it, the exit code is 3 if no record has the key. Both fail if a
partition cannot be searched, or if --key meets a key that names a schema and
cannot be decoded. --key-hex and --key-base64 need no schema.`,
		Example: `  gregor topic erase profiles --key jane --dry-run
  gregor topic erase profiles --key jane
  gregor topic erase profiles --key jane --check`,
		Args: usage.Args,
	}
	s := admin.NewSession(c, streams)
	c.ValidArgsFunction = connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp)
	var key keyFlags
	key.add(c.Flags())
	var foreign registry.Options
	foreign.AddFlag(c)
	check := c.Flags().Bool("check", false, "only check that the key's values are gone")
	s.Destructive(c).MarkFlagsMutuallyExclusive("check", "dry-run")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		e := erasure{Session: s, foreign: foreign}
		// Compaction also has to remove the values of transactions that are open or aborted.
		e.query.Source = protocol.Source{Topic: args[0], Cut: maxFieldBytes, Uncommitted: true}
		e.query.KeyAsShown = c.Flags().Changed("key")
		if e.query.Key, err = key.decode(c.Flags()); err != nil {
			return err
		}
		if e.query.Key == nil {
			return errors.New("name the key to erase with one of --key, --key-hex and --key-base64")
		}
		if foreign.Given() && !e.query.KeyAsShown {
			return errors.New("--registry is for --key; the bytes of a key need no schema")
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
	foreign    registry.Options
	compaction compaction
	opaque     protocol.OpaqueKeys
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

// search returns the places of the key, and of those that are shown like it.
func (e *erasure) search(ctx context.Context) ([]*place, error) {
	s := &search{session: e.Session, ask: asker(e.Session, protocol.SearchEncodings)}
	if e.foreign.Given() {
		connection, err := e.foreign.Connect(ctx, &e.Connection)
		if err != nil {
			return nil, err
		}
		defer connection.Close()
		s.foreign = schemaclient.NewResolver(connection.Client, schemaclient.NewCache())
		s.foreign.MaxMisses = maxUnknownIDs
		s.ask = asker(e.Session, protocol.SearchRange)
	}
	places, err := s.places(ctx, e.query)
	e.opaque = s.opaque
	return places, err
}

// choose returns the places of the key that the user has named. It never guesses, because a tombstone cannot be undone.
func (e *erasure) choose(places []*place) ([]*place, error) {
	named, alike := byName(places)
	alike = slices.DeleteFunc(alike, func(p *place) bool { return p.values == 0 })
	switch {
	case !isOneKey(named):
		return nil, fmt.Errorf("different keys have this text; name one with %s", keyChoices(named))
	case len(named) == 0 && len(alike) > 0:
		return nil, fmt.Errorf("no key was found with exactly this text (--key-hex %x), but others are shown like it; "+
			"name one with %s", e.query.Key, keyChoices(alike))
	case len(alike) > 0:
		e.Warnf("keys that are only shown like this one are left out; name one with %s", keyChoices(alike))
	}
	if e.opaque.Binary != "" {
		e.Warnf("keys that are not text, such as the one that begins with %s, are left out; name one with --key-hex",
			e.opaque.Binary)
	}
	return named, nil
}

// doubt returns an error if the key may be in more places than were found.
func (e *erasure) doubt() error {
	if e.opaque.Undecoded == "" {
		return nil
	}
	text := uncompared(e.opaque)
	if !e.foreign.Given() {
		text += "; for the schemas of another registry, add --registry"
	}
	return errors.New(terminal.Escape(text))
}

func (e *erasure) locate() error {
	ctx, stop := e.UntilInterrupted()
	defer stop()
	places, err := e.search(ctx)
	if err == nil {
		places, err = e.choose(places)
	}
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
		row := erased{
			Topic: e.query.Topic, Partition: last.Partition, KeyHex: hex.EncodeToString(last.Key.Data),
			Values: p.values, NeedsTombstone: p.hasValue(), last: last,
		}
		if p.decoded != nil {
			row.SchemaID = &p.decoded.Schema.ID
		}
		if !row.NeedsTombstone {
			e.setDeadlines(&row, time.UnixMilli(max(last.Timestamp, cmp.Or(p.value, last).Timestamp)))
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
		return cmp.Or(e.doubt(), ErrNone)
	case e.compaction.off:
		return e.notCompacted()
	case e.compaction.unknown != nil && len(pending) > 0:
		return fmt.Errorf("nothing was written, because it takes DESCRIBE_CONFIGS to see whether topic %q is compacted: %w",
			topic, e.compaction.unknown)
	}
	for _, row := range pending {
		e.setDeadlines(row, time.Now())
	}
	change := admin.Change{
		Plan: e.rows, Long: true, Done: "Nothing to write: the key has a tombstone wherever it was found.",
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
	return cmp.Or(e.Execute(ctx, change), e.doubt())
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
	values, pending, doubt := e.values(), len(e.pending()), e.doubt()
	result := struct {
		Erased bool                `json:"erased"`
		Places []erased            `json:"places"`
		Opaque protocol.OpaqueKeys `json:"opaque_keys,omitzero"`
	}{values == 0 && doubt == nil, e.rows, e.opaque}
	err := e.Print(result, func(p *terminal.Page) {
		if len(e.rows) == 0 {
			if result.Erased {
				p.Linef("No record has this key.")
			}
			return
		}
		e.showPlaces(p)
		if result.Erased {
			p.Linef("The values are gone.")
		}
		if pending == 0 {
			e.showDeadlines(p)
		}
	})
	switch {
	case err != nil || values == 0:
		return cmp.Or(err, doubt)
	case e.compaction.off:
		return e.notCompacted()
	case pending > 0 && e.foreign.Given():
		return errors.New("the key has a value without a tombstone; to erase it, repeat the command without --check")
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
