package clientview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/activity"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
)

// defaultBusiest is how many applications a report lists unless the query has a limit.
const defaultBusiest = 20

// Traffic returns the busiest applications of the cluster.
func Traffic(ctx context.Context, c relay.Caller, q protocol.TrafficQuery) (protocol.TrafficReport, error) {
	return relay.Ask(ctx, c, c.Cluster().Self, protocol.ClientTraffic, q)
}

// clusterTraffic is the sum of what the brokers have counted.
type clusterTraffic struct {
	table   activity.Table
	hidden  protocol.Traffic
	covered time.Duration
	young   []youngBroker
	silent  []relay.Unreachable
}

// youngBroker has started within the span that was asked for.
type youngBroker struct {
	id     int32
	uptime time.Duration
}

// gather asks the live brokers, and those given, which are then silent if they are down.
func gather(ctx context.Context, c relay.Caller, expected []int32, scope trafficScope) (*clusterTraffic, error) {
	brokers := slices.Concat(c.Cluster().IDs(), expected)
	slices.Sort(brokers)
	replies, silent, err := relay.AskEach(ctx, c, slices.Compact(brokers), askTraffic,
		func(int32) trafficScope { return scope })
	if err != nil {
		return nil, err
	}
	for i := range silent {
		if silent[i].Unsupported {
			silent[i].Reason = "it runs Apache Kafka or an older gregor, which does not count by client"
		}
	}
	all := &clusterTraffic{table: activity.Table{Simultaneous: true}, silent: silent}
	for _, r := range replies {
		for _, a := range r.Value.Applications {
			all.table.Add(a)
		}
		all.table.Others.Add(r.Value.Others)
		all.table.TopicsCut = all.table.TopicsCut || r.Value.TopicsCut
		all.hidden.Add(r.Value.Hidden)
		covered := time.Duration(r.Value.CoveredMillis) * time.Millisecond
		all.covered = max(all.covered, covered)
		if r.Value.CoveredMillis < scope.LastMillis {
			all.young = append(all.young, youngBroker{r.Broker, covered})
		}
	}
	return all, nil
}

// replicasOf returns the brokers that have a replica of any of the topics, which may be nil.
func replicasOf(topics ...*replica.Topic) (brokers []int32) {
	for _, t := range topics {
		if t == nil {
			continue
		}
		for _, p := range t.Partitions() {
			for _, id := range p.Leadership().Replicas {
				if !slices.Contains(brokers, id) {
					brokers = append(brokers, id)
				}
			}
		}
	}
	return brokers
}

func (c Config) report(ctx context.Context, user relay.Caller, q protocol.TrafficQuery) (protocol.TrafficReport, error) {
	q.LastMillis, q.Limit = cmp.Or(q.LastMillis, protocol.RecentTraffic.Milliseconds()), cmp.Or(q.Limit, defaultBusiest)
	if q.LastMillis < 0 || q.LastMillis > protocol.OldestTraffic.Milliseconds() {
		return protocol.TrafficReport{}, kafkaerr.New(kerr.InvalidRequest,
			"brokers remember the traffic of the last hour, and not of the last %v; ask for 1h or less",
			time.Duration(q.LastMillis)*time.Millisecond)
	}
	if q.Limit < 0 {
		return protocol.TrafficReport{}, kafkaerr.New(kerr.InvalidRequest, "limit=%d: must be at least 1", q.Limit)
	}
	topics := c.Catalog.All()
	if q.Topic != "" {
		topics = []*replica.Topic{c.Catalog.ByName(q.Topic)}
	}
	all, err := gather(ctx, user, replicasOf(topics...), trafficScope{TrafficQuery: q})
	if err != nil {
		return protocol.TrafficReport{}, err
	}
	report := protocol.TrafficReport{
		CoveredMillis: all.covered.Milliseconds(), Applications: []protocol.ApplicationTraffic{},
		Others: all.table.Others.Traffic, Notes: all.notes(newViewer(user.Request())), Silent: all.silent,
	}
	report.Others.Add(all.hidden)
	matching := slices.DeleteFunc(all.table.Applications(), func(a *protocol.ApplicationTraffic) bool {
		return !strings.Contains(strings.ToLower(searchedIn(a)), strings.ToLower(q.Search))
	})
	listBusiest(&report, matching, q.Limit)
	return report, nil
}

func searchedIn(a *protocol.ApplicationTraffic) string {
	names := slices.Concat([]string{a.Name, a.Principal}, a.ClientIDs, a.Software, a.Hosts)
	for _, t := range a.Topics {
		names = append(names, t.Topic)
	}
	return strings.Join(names, "\n")
}

// listBusiest gives up to half of the places to throttled applications, because a quota may be why one is not busy.
func listBusiest(report *protocol.TrafficReport, all []*protocol.ApplicationTraffic, limit int) {
	throttled := slices.DeleteFunc(slices.Clone(all), func(a *protocol.ApplicationTraffic) bool {
		return a.ThrottledMillis == 0
	})
	slices.SortStableFunc(throttled, func(a, b *protocol.ApplicationTraffic) int {
		return cmp.Compare(b.ThrottledMillis, a.ThrottledMillis)
	})
	throttled = throttled[:min(len(throttled), limit/2)]
	free := limit - len(throttled)
	for _, a := range all {
		switch {
		case slices.Contains(throttled, a):
		case free > 0:
			free--
		default:
			report.Omitted++
			report.Others.Add(a.Traffic)
			continue
		}
		report.Applications = append(report.Applications, present(*a))
	}
}

// present puts the busiest topic first, and leaves no list nil.
func present(a protocol.ApplicationTraffic) protocol.ApplicationTraffic {
	a.Software, a.Hosts = append([]string{}, a.Software...), append([]string{}, a.Hosts...)
	a.Topics, a.Throttles = append([]protocol.TopicTraffic{}, a.Topics...), append([]protocol.Throttle{}, a.Throttles...)
	slices.SortStableFunc(a.Topics, func(a, b protocol.TopicTraffic) int { return cmp.Compare(b.Bytes(), a.Bytes()) })
	slices.SortStableFunc(a.Throttles, func(a, b protocol.Throttle) int { return cmp.Compare(b.Millis, a.Millis) })
	a.LastActive = a.LastActive.UTC()
	for i := range a.Topics {
		a.Topics[i].LastWrite = a.Topics[i].LastWrite.UTC()
	}
	for i := range a.Throttles {
		a.Throttles[i].Last = a.Throttles[i].Last.UTC()
	}
	return a
}

func (all *clusterTraffic) notes(v viewer) []string {
	notes := []string{}
	if !v.seesAll {
		notes = append(notes, "Only your own user's applications are named. The others need DESCRIBE on the cluster.")
	}
	if lumped := all.table.Others; lumped.Bytes() > 0 {
		notes = append(notes, fmt.Sprintf("There were too many applications or topics to keep apart, so the least busy "+
			"are only added up: they wrote %s and read %s. That may include a part of a listed one.",
			prose.Bytes(lumped.BytesIn), prose.Bytes(lumped.BytesOut)))
	}
	if all.table.TopicsCut {
		notes = append(notes, "The applications used too many topics to keep apart, so their smallest uses are left out.")
	}
	return append(notes, all.startNotes(protocol.OldestTraffic)...)
}

// startNotes returns a sentence for each young broker that has run for less than the given time.
func (all *clusterTraffic) startNotes(lessThan time.Duration) (notes []string) {
	for _, b := range all.young {
		if b.uptime < lessThan {
			notes = append(notes, fmt.Sprintf("Broker %d started %s ago, and knows no earlier traffic.", b.id, spanOf(b.uptime)))
		}
	}
	return notes
}
