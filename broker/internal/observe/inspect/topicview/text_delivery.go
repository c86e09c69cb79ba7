package topicview

import (
	"fmt"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/records/delivery"
)

// addDelivery says what waits in a partition that delivers its records.
func (n *narrator) addDelivery(p *PartitionPlan, s delivery.Status) {
	to := n.Config.Delivery.To
	if s.Problem != nil {
		p.warn("Records cannot be delivered to %s, and are kept meanwhile: %v.", to, s.Problem)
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
