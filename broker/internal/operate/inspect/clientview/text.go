package clientview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/activity"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
)

// maxExplained is how many writers, or throttled applications, an explanation names.
const maxExplained = 3

// Writers returns sentences about the main writers of a topic in the last hour. It has none if nobody has written.
func Writers(ctx context.Context, c relay.Caller, topic string, replicas []int32) ([]string, error) {
	q := protocol.TrafficQuery{Topic: topic, LastMillis: protocol.OldestTraffic.Milliseconds()}
	all, err := gather(ctx, c, replicas, trafficScope{TrafficQuery: q})
	if err != nil {
		return nil, err
	}
	writers := slices.DeleteFunc(all.table.Applications(), func(a *protocol.ApplicationTraffic) bool {
		return a.BytesIn == 0
	})
	slices.SortStableFunc(writers, func(a, b *protocol.ApplicationTraffic) int { return cmp.Compare(b.BytesIn, a.BytesIn) })
	var clauses, sentences []string
	var others protocol.Traffic
	for i, a := range writers {
		if i < maxExplained {
			clauses = append(clauses, writerClause(a))
		} else {
			others.Add(a.Traffic)
		}
	}
	if others.BytesIn > 0 {
		clauses = append(clauses, "smaller applications wrote "+prose.Bytes(others.BytesIn))
	}
	if all.hidden.BytesIn > 0 {
		clauses = append(clauses,
			"applications whose names need DESCRIBE on the cluster wrote "+prose.Bytes(all.hidden.BytesIn))
	}
	if lumped := all.table.Others.BytesIn; lumped > 0 {
		clauses = append(clauses, "the writers of "+prose.Bytes(lumped)+
			" are not known, because there were too many applications or topics to keep apart")
	}
	if len(clauses) > 0 {
		sentences = append(sentences, fmt.Sprintf("In the last %s, %s.", spanOf(all.covered), strings.Join(clauses, "; ")))
		sentences = append(sentences, all.startNotes(all.covered-time.Minute)...)
	}
	if all.table.TopicsCut {
		sentences = append(sentences, "Clients have used too many topics to count them all, so small writes may be missing.")
	}
	for _, s := range all.silent {
		if slices.Contains(replicas, s.Broker) {
			sentences = append(sentences, fmt.Sprintf("Who has written through broker %d is not known: %s.", s.Broker, s.Reason))
		}
	}
	return sentences, nil
}

func writerClause(a *protocol.ApplicationTraffic) string {
	text := fmt.Sprintf("client %s (%s) wrote %s in %s", prose.Quote(a.Label()), whereFrom(a),
		prose.Bytes(a.BytesIn), prose.Count(a.RecordsIn, "record"))
	if len(a.Topics) == 0 {
		return text
	}
	return text + ", last " + spanOf(time.Since(a.Topics[0].LastWrite)) + " ago"
}

// whereFrom quotes the principal, because a certificate or a token can put any text there.
func whereFrom(a *protocol.ApplicationTraffic) string {
	text := prose.Quote(a.Principal)
	if len(a.Hosts) > 0 {
		text += " at " + a.Hosts[0]
	}
	if len(a.Hosts) > 1 {
		text += " and other hosts"
	}
	return text
}

func spanOf(d time.Duration) string { return prose.Duration(max(d.Truncate(time.Second), time.Second)) }

// Reader is a member of a group.
type Reader struct {
	Principal      api.Principal // zero while it is not known, which fits no application
	ClientID, Host string
	Topics         []string
}

const (
	// throttleSpan is how far back a quota counts as holding a group back now.
	throttleSpan = time.Minute
	// leastThrottle is what a reader must have waited in that span. Any client meets its quota for a moment.
	leastThrottle = time.Second
)

// Throttled returns sentences about the quotas that hold back some readers. It asks as broker, since
// whoever may describe a group may know that a quota holds it back. The quota itself is shown only if user may see it.
// The sentences in unknown name the brokers that could not tell.
func Throttled(
	ctx context.Context, broker, user relay.Caller, readers []Reader,
) (sentences, unknown []string) {
	if len(readers) == 0 {
		return nil, nil
	}
	q := protocol.TrafficQuery{LastMillis: throttleSpan.Milliseconds()}
	all, err := gather(ctx, broker, nil, trafficScope{TrafficQuery: q, Throttled: true})
	if err != nil {
		return nil, []string{fmt.Sprintf("Whether a quota holds it back is not known: %v.", err)}
	}
	v := newViewer(user.Request())
	for _, a := range all.table.Applications() {
		for _, t := range a.Throttles {
			reader, ok := waitingReader(a, t, readers)
			if !ok || len(sentences) == maxExplained {
				continue
			}
			waited := time.Duration(t.Millis) * time.Millisecond
			sentences = append(sentences, fmt.Sprintf("The quota %s made client %s wait for %s of the last %s.",
				v.quota(a.Principal, t.Quota), prose.Quote(reader.ClientID), spanOf(waited), spanOf(max(all.covered, waited))))
		}
	}
	for _, s := range all.silent {
		unknown = append(unknown, fmt.Sprintf("Whether broker %d throttles it is not known: %s.", s.Broker, s.Reason))
	}
	return sentences, unknown
}

// waitingReader returns a reader that a throttle has slowed down. Many applications keep the client id of their
// library, so the user, the host and the topics must fit too.
func waitingReader(a *protocol.ApplicationTraffic, t protocol.Throttle, readers []Reader) (Reader, bool) {
	slowsReads := t.Quota.Key == quota.Consume.String() || t.Quota.Key == quota.Request.String()
	if !slowsReads || t.Millis < leastThrottle.Milliseconds() {
		return Reader{}, false
	}
	for _, r := range readers {
		if r.Principal.String() != a.Principal {
			continue
		}
		// One large batch can cost a wait that is longer than the span, so the application need not have any topic.
		mayReadTopic := len(a.Topics) == 0 || slices.ContainsFunc(a.Topics, func(used protocol.TopicTraffic) bool {
			return used.BytesOut > 0 && slices.Contains(r.Topics, used.Topic)
		})
		mayBeAtHost := len(a.Hosts) == activity.MaxNamed || slices.Contains(a.Hosts, r.Host)
		if mayReadTopic && mayBeAtHost && slices.Contains(t.ClientIDs, activity.Clip(r.ClientID)) {
			return r, true
		}
	}
	return Reader{}, false
}
