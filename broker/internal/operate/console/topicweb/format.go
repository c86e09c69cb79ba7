package topicweb

import (
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/inspect/topicview"
)

type badge struct{ Class, Text string }

func healthBadge(h topicview.Health) badge {
	switch h {
	case topicview.Healthy:
		return badge{"ok", "Healthy"}
	case topicview.UnderReplicated:
		return badge{"warn", "Under-replicated"}
	case topicview.UnderMinISR:
		return badge{"bad", "Below min. ISR"}
	case topicview.Offline:
		return badge{"bad", "Offline"}
	}
	return badge{"warn", "Unknown"}
}

func retentionText(r *topicview.Retention) string {
	if r == nil {
		return "–"
	}
	var limits []string
	if r.Millis >= 0 {
		limits = append(limits, ui.Millis(float64(r.Millis)))
	}
	if r.Bytes >= 0 {
		limits = append(limits, ui.Bytes(float64(r.Bytes)))
	}
	switch text := strings.Join(limits, " or "); {
	case text == "" && r.Compact:
		return "Compacted"
	case text == "":
		return "Unlimited"
	case r.Compact:
		return "Compacted, " + text
	default:
		return text
	}
}
