package restore

import (
	"slices"
	"strings"

	"gregor/broker/config"
	"gregor/internal/inventory"
)

// notCarried returns a line for each kind of state that does not come back whole.
func (p *plan) notCarried() string {
	var out strings.Builder
	delays := slices.ContainsFunc(p.topics, (*topic).delivers)
	for _, kind := range inventory.Kinds() {
		if c := inventory.Of(kind, inventory.Restore); !c.Carries() && (kind != inventory.Deliveries || delays) {
			out.WriteString(strings.ToUpper(c.Sentence[:1]) + c.Sentence[1:] + ".\n")
		}
	}
	return out.String()
}

func (t *topic) delivers() bool { return config.DeliveryOf(t.config).To != "" }
