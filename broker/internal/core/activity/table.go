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
	maxTopics       = 4000 // of all applications together
	maxThrottles    = 8    // of one application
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
	// Others has no names. Its topics are those of the applications in it.
	Others protocol.ApplicationTraffic
	// TopicsCut reports that small topics are missing from the lists of topics. The totals include them.
	TopicsCut bool

	rows   map[[2]string]*row // by principal and name
	topics int                // the length of all lists of topics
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
	t.addTraffic(&r.ApplicationTraffic, part)
	t.limitTopics()
}

// AddToOthers is Add for a part that is not to be listed.
func (t *Table) AddToOthers(part *protocol.ApplicationTraffic) {
	t.addTraffic(&t.Others, part)
	t.limitTopics()
}

// AddTable adds all of another table.
func (t *Table) AddTable(other *Table) {
	for _, a := range other.Applications() {
		t.Add(a)
	}
	t.AddToOthers(&other.Others)
	t.TopicsCut = t.TopicsCut || other.TopicsCut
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

func (t *Table) addTraffic(sum, part *protocol.ApplicationTraffic) {
	sum.Add(part.Traffic)
	for _, topic := range part.Topics {
		i, found := slices.BinarySearchFunc(sum.Topics, topic.Topic,
			func(known protocol.TopicTraffic, name string) int { return cmp.Compare(known.Topic, name) })
		if !found {
			sum.Topics = slices.Insert(sum.Topics, i, protocol.TopicTraffic{Topic: topic.Topic})
			t.topics++
		}
		sum.Topics[i].Add(topic.Traffic)
		sum.Topics[i].LastWrite = later(sum.Topics[i].LastWrite, topic.LastWrite)
	}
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
		t.addTraffic(&t.Others, &r.ApplicationTraffic)
		t.floor = max(t.floor, mayHave(r))
	}
}

// limitTopics drops the smaller half of the topics once there are too many.
func (t *Table) limitTopics() {
	if t.topics <= maxTopics {
		return
	}
	all, sizes := append(t.Applications(), &t.Others), make([]int64, 0, t.topics)
	for _, a := range all {
		for _, topic := range a.Topics {
			sizes = append(sizes, topic.Bytes())
		}
	}
	slices.Sort(sizes)
	tooSmall := sizes[len(sizes)-maxTopics/2-1]
	t.topics, t.TopicsCut = 0, true
	for _, a := range all {
		kept := slices.DeleteFunc(a.Topics, func(topic protocol.TopicTraffic) bool { return topic.Bytes() <= tooSmall })
		a.Topics = slices.Clone(kept) // which frees the room of the others
		t.topics += len(kept)
	}
}
