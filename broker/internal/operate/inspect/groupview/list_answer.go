package groupview

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/replication/replica"
)

// The time for reading batch headers: to sort all groups by lag, and for the groups on the page. Reading the header
// behind every offset of a large cluster takes longer than anyone would wait, but the meter goes on where it stopped.
const (
	rankPatience = 10 * time.Millisecond
	pagePatience = 20 * time.Millisecond
)

// trendLength is the number of samples in Row.Trend.
const trendLength = int(10 * time.Minute / history.Interval)

// lister answers askList.
type lister struct {
	*Source
	recorder *history.Recorder
	judge    Judge
}

// list returns one page of this coordinator's groups.
func (l lister) list(ctx context.Context, c relay.Caller, q Query) (brokerList, error) {
	req := c.Request()
	if err := q.check(); err != nil {
		return brokerList{}, err
	}
	if q.Topic != "" {
		if err := req.Check(api.Describe, api.Topic(q.Topic)); err != nil {
			return brokerList{}, err
		}
	}
	judging, cancel := context.WithTimeout(ctx, judgingEnds)
	defer cancel()
	ranks, unavailable := l.rank(ctx, req, q)
	out := brokerList{Unavailable: l.unavailable(unavailable), Judges: true}
	if len(q.Verdicts) > 0 {
		ranks, out.Unjudged = l.withVerdict(judging, c, ranks, q)
	}
	page, err := tableOf(func(r *rank) *rank { return r }).Page(ranks, q.Query)
	if err != nil {
		return brokerList{}, err
	}
	if len(q.Verdicts) == 0 {
		l.judgeRanks(judging, c, page.Items)
	}
	rows := l.rows(ctx, l.surveyFor(req, q), page.Items, l.recorder)
	out.Page = listing.Page[rankedRow]{Items: rows, Total: page.Total, Next: page.Next}
	return out, nil
}

// surveyFor returns a survey of the topics whose lag q asks for.
func (s *Source) surveyFor(req api.Request, q Query) *survey {
	if q.TopicLag { // list has checked the right
		return s.surveyOf(func(topic string) bool { return topic == q.Topic })
	}
	return s.newSurvey(req)
}

// rank returns the groups that match the filters of q. It measures their lag only if q sorts by it.
func (s *Source) rank(ctx context.Context, req api.Request, q Query) ([]rank, map[int32]*kerr.Error) {
	v, visible, column := s.surveyFor(req, q), s.newSurvey(req), strings.TrimPrefix(q.Sort, "-")
	topic := s.config.Catalog.ByName(q.Topic)
	sampled, ranks := s.sampleToSortBy(), make([]rank, 0, len(s.lastSample.Load().groups))
	spans := make(map[int]span) // by index in ranks
	unavailable := s.config.Groups.ViewAll(func(view groupcoord.View) {
		g := view.Summary()
		if q.Type != "" && g.Type != q.Type || q.State != "" && !strings.EqualFold(g.State, q.State) ||
			q.Topic != "" && !uses(view, g, topic) || !req.May(api.Describe, api.Group(g.ID)) {
			return
		}
		r := rank{ID: rawID(g.ID), Type: g.Type, State: g.State, Members: g.Members}
		if isLagColumn(column) {
			// A sample has the lag in all topics. It stands in for that in one, which would take as long to measure
			// again.
			if t, ok := sampled.visibleTotal(g.ID, visible); ok {
				r.Records, r.Millis = t.records, t.millis
			} else {
				spans[len(ranks)] = v.add(view)
			}
		}
		ranks = append(ranks, r)
	})
	if column == "lag" && len(v.readings) >= manyOffsets {
		v.estimate(ctx) // there is no sample yet, and few of so many headers would be read in time
	} else {
		v.measure(ctx, rankPatience)
	}
	for i, readings := range spans {
		t := v.total(readings)
		ranks[i].Records, ranks[i].Millis = t.records, t.millis
	}
	return ranks, unavailable
}

// uses reports whether a group has an offset or an assignment in a topic, which may be nil.
func uses(view groupcoord.View, g groupcoord.Summary, t *replica.Topic) bool {
	if t == nil {
		return false
	}
	for at := range view.Offsets {
		if at.Topic == t.Name {
			return true
		}
	}
	for _, key := range view.ShareKeys(nil) {
		if key.TopicID == t.ID {
			return true
		}
	}
	return g.Members > 0 && slices.Contains(assignedTopics(view), t.Name)
}

// assignedTopics returns the topics in the assignments of a group, with repetitions.
func assignedTopics(view groupcoord.View) (topics []string) {
	members, _ := view.Members()
	for _, m := range members {
		for _, a := range m.Assignment {
			if len(a.Partitions) > 0 {
				topics = append(topics, a.Topic)
			}
		}
	}
	return topics
}

// rows reads the groups on a page.
func (s *Source) rows(ctx context.Context, v *survey, ranks []rank, recorder *history.Recorder) []rankedRow {
	rows, spans := make([]rankedRow, len(ranks)), make([]span, len(ranks))
	for i, r := range ranks {
		g := groupcoord.Summary{Type: r.Type, State: "Dead"} // if it has gone since it was ranked
		var assigned []string
		s.config.Groups.View(string(r.ID), func(view groupcoord.View) {
			g, spans[i], assigned = view.Summary(), v.add(view), assignedTopics(view)
		})
		g.ID = ""
		row := Row{Summary: s.summary(g), Verdict: r.verdict, Trend: history.Series{Step: history.Interval}}
		topics := v.topicNames(spans[i], assigned...)
		row.Topics, row.TopicCount = topics[:min(len(topics), MaxListedTopics)], len(topics)
		if !spans[i].partial { // otherwise the sum would tell of hidden topics
			row.Trend = recent(recorder.LagTrend(string(r.ID)))
		}
		rows[i] = rankedRow{r, row}
	}
	v.measure(ctx, pagePatience)
	for i := range rows {
		rows[i].Row.Lag = v.total(spans[i]).lag()
	}
	return rows
}

func recent(s history.Series) history.Series {
	if older := len(s.Values) - trendLength; older > 0 {
		s.Start, s.Values = s.Time(older), s.Values[older:]
	}
	return s
}

// unavailable sorts the partitions that this broker cannot serve by their reason, and adds those without a leader.
func (s *Source) unavailable(errs map[int32]*kerr.Error) (all []Unavailable) {
	add := func(broker int32, reason string, partition int32) {
		i := slices.IndexFunc(all, func(u Unavailable) bool { return u.Reason == reason })
		if i < 0 {
			i, all = len(all), append(all, Unavailable{Broker: broker, Reason: reason})
		}
		all[i].Partitions = append(all[i].Partitions, partition)
	}
	live := s.config.Cluster.Snapshot()
	for _, n := range slices.Sorted(maps.Keys(errs)) {
		if errs[n] == kerr.CoordinatorLoadInProgress {
			add(live.Self, Loading, n)
		} else {
			add(live.Self, Offline, n)
		}
	}
	for _, p := range s.leaderless(replica.OffsetsTopic) {
		add(replica.NoLeader, NoLeader, p.Partition)
	}
	return all
}
