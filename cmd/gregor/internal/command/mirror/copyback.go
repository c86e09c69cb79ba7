package mirror

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/mirror/records"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/admin/consequence"
	"gregor/internal/admin/inventory"
	"gregor/internal/protocol/mirrorapi"
)

// copyBack is one run of the command. Its exported fields are its result.
type copyBack struct {
	Topics []*returnedTopic `json:"topics"`
	Groups []string         `json:"groups"`

	*pair
	copies  []*records.Copy
	offsets groupOffsets
}

// returnedTopic counts records.
type returnedTopic struct {
	Name string `json:"name"`
	// Earlier have been copied by an earlier run, and Copied by this one.
	Earlier int64 `json:"earlier"`
	Copied  int64 `json:"copied"`
	// Left is the number of offsets that remain to be read, which includes markers and aborted records.
	Left int64 `json:"left"`

	copies     []*records.Copy
	partitions []mirrorapi.Partition
}

func (s *session) copyBackCommand() *cobra.Command {
	c := &cobra.Command{
		Use:        "copy-back [TOPIC...]",
		SuggestFor: []string{"rollback", "failback", "reverse"},
		Short:      "Return new records and group offsets to the old source",
		Long: `Stop the clients of the promoted topics first. copy-back produces the committed
records above the fork to the source, and commits each group's offset there at
the same record. If it is interrupted, run it again: no record is written twice.
It refuses a source that has records of its own above the fork.`,
		Example: `  gregor mirror copy-back --source old.properties
  gregor mirror copy-back orders --source old.properties --dry-run`,
	}
	var groups *string
	c.Flags().Func("groups", "only the groups that match this `PATTERN` (default all)", addPattern(&groups))
	return s.Destructive(s.onBothClusters(c, func(p *pair, ctx context.Context) error {
		return (&copyBack{pair: p}).run(ctx, groups)
	}))
}

func (b *copyBack) run(ctx context.Context, groups *string) (err error) {
	for _, t := range b.link.Topics {
		if t.State == mirrorapi.Promoted {
			err = b.addTopic(t)
		} else if len(b.selection.Topics) > 0 {
			err = fmt.Errorf("%s is %s; only a promoted topic can be copied back", t.Name, t.State)
		}
		if err != nil {
			return err
		}
	}
	if len(b.Topics) == 0 {
		return fmt.Errorf("link %s has no promoted topic, so the source lacks no record", b.link.Name)
	}
	if err := b.readGroups(ctx, groups); err != nil {
		return err
	}
	if err := runAll(ctx, b.session, "Checking", b.copies, (*records.Copy).Check); err != nil {
		return fmt.Errorf("%w; nothing was written", err)
	}
	b.count()
	b.warnOfLateCommits()
	b.warnAll(inventory.Notices(inventory.CopyBack))
	return b.Execute(ctx, admin.Change{
		Plan: b, Show: b.print, Apply: b.apply, Long: true,
		Consequences: admin.Consequences(consequence.CopyBack),
		Question:     fmt.Sprintf("Write these records and offsets to the source of link %s?", b.link.Name),
		Done:         "The source has every record. Restart the clients with its address.",
	})
}

func (b *copyBack) addTopic(t mirrorapi.Topic) error {
	local, source := b.local.Topics[t.Name], b.source.Topics[t.Name]
	forks, err := b.forks(t)
	if err != nil {
		return err
	}
	if len(source) < len(local) {
		return fmt.Errorf("%s has %s here and %d at the source; add the others there", t.Name,
			terminal.Count(len(local), "partition"), len(source))
	}
	copies := records.NewCopies(local, source, forks)
	for i, p := range local {
		if p.Start > forks[i] {
			b.Warnf("%s: offsets %d to %d have been deleted here, and cannot be copied", p, forks[i], p.Start-1)
		}
	}
	b.Topics = append(b.Topics, &returnedTopic{Name: t.Name, copies: copies, partitions: t.Partitions})
	b.copies = append(b.copies, copies...)
	return nil
}

// warnOfLateCommits names the transactions that consumers will find at the source, and have not seen here.
func (b *copyBack) warnOfLateCommits() {
	for _, t := range b.Topics {
		for _, p := range t.partitions {
			c := t.copies[p.Partition]
			for _, txn := range p.Aborted {
				if slices.Contains(c.LateCommits, txn.ProducerID) {
					b.Warnf("%s: the failover aborted the transaction of producer %d from offset %d, but the source has "+
						"committed it; if it was repeated here, the source will have both", c.Local, txn.ProducerID, txn.FirstOffset)
				}
			}
		}
	}
}

// announce tells the link that the source's new records come from here. The copy itself does not need that.
func (b *copyBack) announce(ctx context.Context) {
	selection := mirrorapi.Selection{Link: b.link.Name}
	for _, t := range b.Topics {
		selection.Topics = append(selection.Topics, t.Name)
	}
	if _, err := ask[mirrorapi.Result](ctx, b.session, mirrorapi.Return, selection); err != nil {
		b.Warnf("link %s cannot be told of the copy (%v), so it will call the returned records missing; do not produce "+
			"them again, and delete the link", b.link.Name, err)
	}
}

func (b *copyBack) apply(ctx context.Context) error {
	b.announce(ctx)
	err := runAll(ctx, b.session, "Copying", b.copies, (*records.Copy).Run)
	if err == nil {
		err = b.checkUnchanged(ctx)
	}
	if err == nil {
		err = b.commitGroups(ctx)
	}
	if b.count(); err != nil {
		return fmt.Errorf("%w; run the command again to go on where it has stopped", err)
	}
	return nil
}

// checkUnchanged fails if a producer has written here during the copy.
func (b *copyBack) checkUnchanged(ctx context.Context) error {
	now, err := b.local.Describe(ctx, b.topics())
	if err != nil {
		return err
	}
	for _, c := range b.copies {
		if p, all := c.Local, now[c.Local.Topic]; len(all) != len(b.local.Topics[p.Topic]) || all[p.Index].End != p.End {
			return fmt.Errorf("%s is still being written here; stop its producers", p)
		}
	}
	return nil
}

func (b *copyBack) count() {
	for _, t := range b.Topics {
		t.Earlier, t.Copied, t.Left = 0, 0, 0
		for _, c := range t.copies {
			t.Earlier, t.Copied, t.Left = t.Earlier+c.Earlier, t.Copied+c.Copied, t.Left+c.Offsets()
		}
	}
}

func (b *copyBack) print(p *terminal.Page) {
	p.Row("TOPIC", "COPIED-EARLIER", "COPIED-NOW", "OFFSETS-LEFT")
	for _, t := range b.Topics {
		p.Row(t.Name, t.Earlier, t.Copied, t.Left)
	}
	p.Linef("")
	p.Row("Groups:", b.Groups)
}
