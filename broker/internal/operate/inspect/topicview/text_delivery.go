package topicview

import (
	"fmt"
	"slices"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/records/delivery"
	"gregor/internal/protocol"
	"gregor/log"
)

// addDelivery says what waits in a partition that delivers its records.
func (n *narrator) addDelivery(p *protocol.PartitionPlan, s delivery.Status) {
	to := n.Config.Delivery.To
	if n.limits.Ms >= 0 || n.limits.Bytes >= 0 {
		p.Policy = append(p.Policy, fmt.Sprintf("Retention deletes neither a record that waits for delivery to %s, "+
			"nor any record after it (gregor.deliver.to).", to))
	}
	if s.Problem != nil {
		warn(p, "Records cannot be delivered to %s, and are kept meanwhile: %v.", to, s.Problem)
	}
	if s.Waiting == 0 {
		return
	}
	verb, next := "wait", "is due "+n.when(s.NextDue.UnixMilli())
	if s.Waiting == 1 {
		verb = "waits"
	}
	if late := n.now - s.NextDue.UnixMilli(); late >= 0 {
		next = "has been due for " + prose.Millis(late)
	}
	p.Summary = append(p.Summary, fmt.Sprintf("%s %s for delivery to %s. The next %s.",
		prose.Count(s.Waiting, "record"), verb, to, next))
}

// undelivered says why delivery keeps a segment. Only of the first is it known that a record in it waits.
func (n *narrator) undelivered(s log.SegmentForecast) string {
	to := n.Config.Delivery.To
	first := n.Segments[slices.IndexFunc(n.Segments, func(o log.SegmentForecast) bool { return o.Verdict == s.Verdict })]
	if first.Base == s.Base {
		return fmt.Sprintf("It is kept until its records have been delivered to %s.", to)
	}
	return fmt.Sprintf("It comes after segment %d, and is kept at least until that has been delivered to %s.",
		first.Base, to)
}
