package activity

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/protocol"
)

// The limits of a Table.
const (
	MaxApplications = 500
	maxTopics       = 4000          // of all applications together, and as many again of Others
	maxThrottles    = 8             // of one application
	keptTopics      = maxTopics / 2 // when there are too many
)

// How many applications a full table keeps, for each of three reasons.
const (
	keptBusiest   = 150
	keptThrottled = 50
	keptRising    = 100
)

// Table sums up traffic by application. When it is full, it adds the least busy applications up as [Table.Others], so
// no byte is lost from the total. The zero Table is empty.
type Table struct {
	// Simultaneous is set if the parts cover the same time, so that their throttled times must not be added up.
	Simultaneous bool
	// Others has no names. Its topics have all that the rows' lists of topics lack: the traffic of the applications in
	// it, and the small uses of those that have a row. They can therefore add up to more than its total.
	Others protocol.ApplicationTraffic
	// TopicsCut reports that small topics are missing from the lists of applications, whose totals include them.
	TopicsCut bool
	// TopicTotalsCut reports that small topics are missing from Others too, so the sum for a topic may be too low.
	TopicTotalsCut bool

	rows   map[[2]string]*row // by principal and name
	topics int                // the length of the rows' lists of topics
	floor  int64              // the most bytes that an application without a row may have in Others
}

type row struct {
	protocol.ApplicationTraffic
	// unknown is the floor when the row was made. As in the Space-Saving algorithm, counting it lets an application
	// with many small parts outlast a flood of names that each come once.
	unknown int64
}

// Add adds a part of an application's traffic, whose topics must be sorted by name. It keeps no reference to them.
func (t *Table) Add(part *protocol.ApplicationTraffic) {
	key := [2]string{part.Principal, part.Name}
	r := t.rows[key]
	if r == nil {
		if t.rows == nil {
			t.rows = map[[2]string]*row{}
		}
		if len(t.rows) == MaxApplications {
			t.dropApplications()
		}
		r = &row{unknown: t.floor}
		r.Name, r.Principal = part.Name, part.Principal
		t.rows[key] = r
	}
	r.ClientIDs = FirstOfBoth(r.ClientIDs, part.ClientIDs)
	r.Software = FirstOfBoth(r.Software, part.Software)
	r.Hosts = FirstOfBoth(r.Hosts, part.Hosts)
	r.LastActive = later(r.LastActive, part.LastActive)
	r.ThrottledMillis = t.joinTimes(r.ThrottledMillis, part.ThrottledMillis)
	for _, throttle := range part.Throttles {
		t.addThrottle(r, throttle)
	}
	t.topics += addTraffic(&r.ApplicationTraffic, part)
	t.limitTopics()
}

// AddToOthers is Add for a part that is not to be listed.
func (t *Table) AddToOthers(part *protocol.ApplicationTraffic) {
	addTraffic(&t.Others, part)
	t.limitTopics()
}

// AddTable adds all of another table.
func (t *Table) AddTable(other *Table) {
	for _, a := range other.Applications() {
		t.Add(a)
	}
	t.AddToOthers(&other.Others)
	t.TopicsCut = t.TopicsCut || other.TopicsCut
	t.TopicTotalsCut = t.TopicTotalsCut || other.TopicTotalsCut
}

// Applications returns the rows, the busiest first. They are valid until the table changes.
func (t *Table) Applications() []*protocol.ApplicationTraffic {
	all := make([]*protocol.ApplicationTraffic, 0, len(t.rows))
	for _, r := range largestFirst(slices.Collect(maps.Values(t.rows)), (*row).Bytes) {
		all = append(all, &r.ApplicationTraffic)
	}
	return all
}

func largestFirst(rows []*row, size func(*row) int64) []*row {
	slices.SortFunc(rows, func(a, b *row) int {
		if order := cmp.Compare(size(b), size(a)); order != 0 {
			return order
		}
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Principal, b.Principal))
	})
	return rows
}

func (t *Table) joinTimes(a, b int64) int64 {
	if t.Simultaneous {
		return max(a, b)
	}
	return a + b
}

// addThrottle keeps the latest value of a quota, and the quotas that have throttled last.
func (t *Table) addThrottle(r *row, part protocol.Throttle) {
	i := slices.IndexFunc(r.Throttles, func(known protocol.Throttle) bool {
		known.Quota.Value = part.Quota.Value
		return known.Quota == part.Quota
	})
	if i < 0 {
		r.Throttles = append(r.Throttles, part)
		slices.SortStableFunc(r.Throttles, func(a, b protocol.Throttle) int { return b.Last.Compare(a.Last) })
		r.Throttles = r.Throttles[:min(len(r.Throttles), maxThrottles)]
		return
	}
	sum := &r.Throttles[i]
	sum.Millis = t.joinTimes(sum.Millis, part.Millis)
	sum.ClientIDs = FirstOfBoth(sum.ClientIDs, part.ClientIDs)
	if part.Last.After(sum.Last) {
		sum.Quota, sum.Last = part.Quota, part.Last
	}
}

// addTraffic returns how many topics are new to sum.
func addTraffic(sum, part *protocol.ApplicationTraffic) (added int) {
	sum.Add(part.Traffic)
	before := len(sum.Topics)
	for _, topic := range part.Topics {
		addTopic(sum, topic)
	}
	return len(sum.Topics) - before
}

func addTopic(sum *protocol.ApplicationTraffic, topic protocol.TopicTraffic) {
	i, found := slices.BinarySearchFunc(sum.Topics, topic.Topic,
		func(known protocol.TopicTraffic, name string) int { return cmp.Compare(known.Topic, name) })
	if !found {
		sum.Topics = slices.Insert(sum.Topics, i, protocol.TopicTraffic{Topic: topic.Topic})
	}
	sum.Topics[i].Add(topic.Traffic)
	sum.Topics[i].LastWrite = later(sum.Topics[i].LastWrite, topic.LastWrite)
}

// dropApplications moves many rows to Others at once, so that a flood of names does not sort the table for each.
func (t *Table) dropApplications() {
	mayHave := func(r *row) int64 { return r.Bytes() + r.unknown }
	rest := largestFirst(slices.Collect(maps.Values(t.rows)), (*row).Bytes)[keptBusiest:]
	rest = largestFirst(rest, mayHave)[keptRising:]
	for i, r := range largestFirst(rest, func(r *row) int64 { return r.ThrottledMillis }) {
		if i < keptThrottled && r.ThrottledMillis > 0 {
			continue
		}
		delete(t.rows, [2]string{r.Principal, r.Name})
		t.topics -= len(r.Topics)
		addTraffic(&t.Others, &r.ApplicationTraffic)
		t.floor = max(t.floor, mayHave(r))
	}
}

// limitTopics moves the smaller half of the applications' topics to Others once there are too many. Only Others, which
// has each topic once, ever forgets one.
func (t *Table) limitTopics() {
	if t.topics > maxTopics {
		for _, topic := range cutTopics(t.Applications()...) {
			addTopic(&t.Others, topic)
		}
		t.topics, t.TopicsCut = keptTopics, true
	}
	if len(t.Others.Topics) > maxTopics {
		cutTopics(&t.Others)
		t.TopicTotalsCut = true
	}
}

// cutTopics removes and returns all but the largest keptTopics of some applications. Of equal ones, the first stay.
func cutTopics(all ...*protocol.ApplicationTraffic) (removed []protocol.TopicTraffic) {
	var sizes []int64
	for _, a := range all {
		for _, topic := range a.Topics {
			sizes = append(sizes, topic.Bytes())
		}
	}
	slices.Sort(sizes)
	largest := sizes[len(sizes)-keptTopics:]
	least := largest[0]
	ties, _ := slices.BinarySearch(largest, least+1)
	for _, a := range all {
		var kept []protocol.TopicTraffic // a new list frees the room of the others
		for _, topic := range a.Topics {
			switch size := topic.Bytes(); {
			case size > least:
				kept = append(kept, topic)
			case size == least && ties > 0:
				kept = append(kept, topic)
				ties--
			default:
				removed = append(removed, topic)
			}
		}
		a.Topics = kept
	}
	return removed
}
