package restore

import (
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/backup"
	"gregor/internal/admin/inventory"
	"gregor/internal/config"
)

// notCarried returns a line for each kind of state that does not come back whole.
func (p *plan) notCarried() string {
	var out strings.Builder
	path := inventory.Restore
	if p.backup.Moment != nil {
		path = inventory.RestoreMoment
	}
	if !p.At.IsZero() {
		fmt.Fprintf(&out, "Later changes are undone. Until they expire, --at %s restores them.\n",
			backup.FormatTime(p.present))
	} else if p.cleanStop {
		out.WriteString("The broker stopped cleanly at that moment, so there are no later changes, " +
			"unless it has run since without reaching the bucket.\n")
	} else if p.backup.Moment != nil {
		out.WriteString("Any later changes are not in the bucket, and are lost.\n")
	}
	delays := slices.ContainsFunc(p.topics, (*topic).delivers)
	for _, kind := range inventory.Kinds() {
		if kind == inventory.Transactions && p.keepsTransactions {
			out.WriteString("Producers and their open transactions continue.\n")
		} else if c := inventory.Of(kind, path); !c.Carries() && (kind != inventory.Deliveries || delays) {
			if kind == inventory.Transactions {
				c.Sentence = p.describeTransactions(c.Sentence)
			}
			out.WriteString(strings.ToUpper(c.Sentence[:1]) + c.Sentence[1:] + ".\n")
		}
	}
	return out.String()
}

func (t *topic) delivers() bool { return config.DeliveryOf(t.config).To != "" }
