package topicweb

import (
	"math"
	"strconv"
	"strings"

	"gregor/broker/internal/observe/console/ui"
	"gregor/broker/internal/observe/inspect/topicview"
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

// valueHint gives a large number of milliseconds or bytes in readable units. It is empty for other values.
func valueHint(name string, value *string) string {
	if value == nil {
		return ""
	}
	millis, bytes := strings.HasSuffix(name, ".ms"), strings.HasSuffix(name, ".bytes")
	switch n, err := strconv.ParseInt(*value, 10, 64); {
	case err != nil:
	case n == math.MaxInt64, n == -1 && (millis || bytes):
		return "no limit"
	case millis && n >= 1000:
		return ui.Millis(float64(n))
	case bytes && n >= 1024:
		return ui.Bytes(float64(n))
	}
	return ""
}
