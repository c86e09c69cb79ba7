package ui

import (
	"strings"

	"gregor/broker/internal/operate/inspect/topicview"
)

// retention says in a few words how long a topic keeps its records.
func retention(r *topicview.Retention) string {
	if r == nil {
		return missing
	}
	var limits []string
	if r.Millis >= 0 {
		limits = append(limits, Millis(float64(r.Millis)))
	}
	if r.Bytes >= 0 {
		limits = append(limits, Bytes(float64(r.Bytes)))
	}
	text := strings.Join(limits, " or ")
	if text != "" && len(r.Groups) > 0 {
		text += ", once consumed"
	}
	switch {
	case text == "" && r.Compact:
		return "Compacted"
	case text == "":
		return "Unlimited"
	case r.Compact:
		return "Compacted, " + text
	}
	return text
}
