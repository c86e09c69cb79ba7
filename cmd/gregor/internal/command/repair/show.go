package repair

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// shownOfKind is how many items of one kind an overview or a plan has.
const shownOfKind = 5

func (l *listing) show(p *terminal.Page, all bool) {
	for rest := l.Items; len(rest) > 0; {
		kind := rest[0].Kind
		n := slices.IndexFunc(rest, func(item protocol.RepairItem) bool { return item.Kind != kind })
		if n < 0 {
			n = len(rest)
		}
		shown := n
		if !all {
			shown = min(n, shownOfKind)
		}
		for i := range rest[:shown] {
			showItem(p, &rest[i])
			showChoices(p, &rest[i])
			p.Linef("")
		}
		if n > shown {
			p.Advicef("%s of this kind: %s", terminal.Count(n-shown, "more item"), advice.Command("repair", kind))
			p.Linef("")
		}
		rest = rest[n:]
	}
	switch {
	case len(l.Items) > 0:
		p.Linef("%s.", terminal.Count(len(l.Items), "item"))
	case l.incomplete() != nil || l.Hidden > 0:
		p.Linef("Nothing was found, but the list is not complete.")
	default:
		p.Linef("Nothing waits for a decision.")
	}
	if l.Omitted > 0 {
		p.Linef("Not listed: %s. Use --topic, or decide these first.", terminal.Count(l.Omitted, "item"))
	}
	if l.Hidden > 0 {
		p.Linef("Not listed: %s of topics or groups that you may not describe.", terminal.Count(l.Hidden, "item"))
	}
}

func showItem(p *terminal.Page, item *protocol.RepairItem) {
	p.Linef("%s", strings.TrimSpace(item.ID+"  "+item.Kind+"  "+subject(item)))
	if item.Path != "" {
		p.Linef("  %s (%s)", item.Path, humanize.IBytes(uint64(item.Bytes)))
	}
	p.Linef("  %s", item.Stake)
}

func showChoices(p *terminal.Page, item *protocol.RepairItem) {
	for _, c := range item.Choices {
		p.Advicef("  - %s", item.Advice.For(c.Effect))
		if c.Name != "" {
			p.Advicef("      %s", advice.Command("repair", item.ID, c.Name))
		}
	}
}

// subject says what an item is about, and where that is.
func subject(item *protocol.RepairItem) string {
	text := item.Topic
	if item.Partition != nil {
		text = fmt.Sprintf("%s-%d", item.Topic, *item.Partition)
	}
	if item.Group != "" {
		text = fmt.Sprintf("group %q in %s", item.Group, text)
	}
	if item.Broker == nil {
		return text
	}
	return fmt.Sprintf("%s on broker %d", cmp.Or(text, "data"), *item.Broker)
}
