package mirrorview

import (
	"cmp"
	"context"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/control"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

// Explain says what a link does with a topic. It returns nothing for an ordinary topic, and while the controller does
// not answer, since the rest of a topic's explanation does not need one.
func Explain(ctx context.Context, c relay.Caller, topic string) []advice.Text {
	if !Visible(ctx, c) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout*3/2)
	defer cancel()
	report, err := relay.Ask(ctx, c, c.Cluster().Self, control.StatusQuestion,
		mirrorapi.StatusRequest{Selection: mirrorapi.Selection{Topics: []string{topic}}})
	if err != nil || len(report.Links) == 0 || len(report.Links[0].Topics) == 0 {
		return nil
	}
	l, t := report.Links[0], report.Links[0].Topics[0]
	switch {
	case t.State != mirrorapi.Promoted:
		return []advice.Text{advice.Textf("This topic is a mirror of the link %s, so it takes no writes, and keeps "+
			"its records for as long as the source does.", l.Name), progress(l, t)}
	case t.LeftBehind > 0:
		return []advice.Text{advice.Textf("This topic was promoted from the link %s, and lacks %s that the source has.",
			l.Name, prose.Count(t.LeftBehind, "later offset"))}
	}
	return nil
}

func progress(l mirrorapi.Link, t mirrorapi.Topic) advice.Text {
	switch reason := cmp.Or(t.Reason, l.Reason); {
	case t.State == mirrorapi.Failed:
		return advice.Textf("The copy has failed: %s. %s says how to go on.", reason,
			advice.Command("mirror status", advice.Operand(t.Name)))
	case t.State == mirrorapi.Paused && l.Paused:
		return advice.Textf("The copy is paused with its link; %s continues it.", advice.Command("mirror resume", "--link", l.Name))
	case t.State == mirrorapi.Paused:
		return advice.Textf("The copy is paused; %s continues it.", advice.Command("mirror resume", advice.Operand(t.Name)))
	case t.State == mirrorapi.Stopping:
		return advice.Text{"The copy is stopping, which needs a leader and enough in-sync replicas for every partition."}
	case reason != "":
		return advice.Text{"The copy is waiting: " + reason + "."}
	case t.Lag < 0:
		return advice.Text{"Its lag is not known yet."}
	case t.Lag == 0:
		return advice.Text{"It has all records of the source."}
	}
	return advice.Textf("It is %s and %s behind the source.", prose.Count(t.Lag, "offset"), prose.Millis(t.LagMs))
}
