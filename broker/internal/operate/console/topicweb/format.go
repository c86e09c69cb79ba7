package topicweb

import "gregor/broker/internal/operate/inspect/topicview"

type badge struct{ Class, Text string }

func healthBadge(h topicview.Health) badge {
	switch h {
	case topicview.Healthy:
		return badge{"ok", "Healthy"}
	case topicview.Closed:
		return badge{"warn", "Has closed partitions"}
	case topicview.UnderReplicated:
		return badge{"warn", "Under-replicated"}
	case topicview.UnderMinISR:
		return badge{"bad", "Below min. ISR"}
	case topicview.Offline:
		return badge{"bad", "Offline"}
	}
	return badge{"warn", "Unknown"}
}
