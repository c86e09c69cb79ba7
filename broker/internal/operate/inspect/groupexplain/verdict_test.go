package groupexplain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/txnview"
)

var (
	orders = group.Partition{Topic: "orders"}
	app    = grouphistory.Member{ID: "m", ClientID: "app", Host: "/192.0.2.1"}
)

// ago returns an instant in the hour for which the coordinator of a test has been running.
func ago(d time.Duration) group.Instant {
	return group.Instant{Timer: time.Hour - d, Wall: 1e12 - d.Milliseconds()}
}

// consumer returns a group of one member, whose offset moved at 100 records a second until the time still ago.
func consumer(lag int64, age, still time.Duration, changes ...func(*facts)) *facts {
	f := &facts{mayDescribe: func(string) bool { return true }}
	f.At, f.Loaded = ago(0), ago(time.Hour)
	f.Members = []grouphistory.MemberStatus{{Member: app, Silent: time.Second, Session: 45 * time.Second}}
	f.view.Type, f.view.Protocol = "classic", "consumer"
	f.view.Partitions = []groupview.Partition{{
		Topic: "orders", Offset: new(int64(6000)), Start: new(int64), End: new(6000 + lag), Members: []string{"m"},
		Lag: groupview.Lag{Records: &lag, Millis: new(age.Milliseconds())},
	}}
	f.view.Partitions[0].Next = new(int64(6000))
	f.flows = map[group.Partition]flow{orders: {waited: age, likely: age}}
	f.commits = map[group.Partition]groupcoord.Commit{orders: {Point: grouphistory.Point{Offset: 6000, At: ago(still).Wall}}}
	hasRunFor(2 * time.Hour)(f)
	for _, change := range changes {
		change(f)
	}
	return f
}

// hasRunFor gives the offset a past with one commit a minute.
func hasRunFor(d time.Duration) func(*facts) {
	return func(f *facts) {
		c := f.commits[orders]
		before := func(minutes int64) grouphistory.Point {
			return grouphistory.Point{Offset: c.Offset - 6000*minutes, At: c.At - 60_000*minutes}
		}
		c.Tracker = grouphistory.NewTracker(before(int64(d.Minutes())))
		for n := int64(d.Minutes()); n > 0; n-- {
			c.Tracker.Commit(before(n).Offset, before(n-1), false)
		}
		f.commits[orders] = c
	}
}

func finishing(rate float64) func(*facts) {
	return func(f *facts) {
		flow := f.flows[orders]
		flow.finished = &rate
		flow.pace = pace{read: &rate, arrived: cmp.Or(flow.produced, new(0.0)), span: time.Minute, left: *f.view.Partitions[0].Records}
		f.flows[orders] = flow
	}
}

func producing(rate float64) func(*facts) {
	return func(f *facts) {
		flow := f.flows[orders]
		flow.produced = &rate
		flow.pace = pace{read: new(100.0), arrived: &rate, span: time.Minute, left: *f.view.Partitions[0].Records}
		f.flows[orders] = flow
	}
}

func waited(last, base time.Duration) func(*facts) {
	return func(f *facts) { f.earlier = map[group.Partition]earlierWaits{orders: {last: last, base: base}} }
}

func heldAt(offset int64, age time.Duration) func(*facts) {
	return func(f *facts) {
		f.holds = map[txnview.TopicPartition]txnview.Hold{{Topic: "orders"}: {
			Partition: txnview.Partition{LastStable: offset, HighWatermark: 6007, Waiting: 7},
			By:        &txnview.Transaction{ID: "pay", AgeMillis: age.Milliseconds()},
		}}
	}
}

// restarting lets the member join at each of the times ago, after it has left a second earlier.
func restarting(times ...time.Duration) func(*facts) {
	return func(f *facts) {
		for i, d := range times {
			if i > 0 {
				f.History.Cause(ago(d+time.Second), grouphistory.Event{Kind: grouphistory.Left, Member: app})
				f.History.End(ago(d+time.Second), 0, 0)
			}
			f.History.Cause(ago(d), grouphistory.Event{Kind: grouphistory.Joined, Member: app})
			f.History.End(ago(d), 0, 1)
		}
	}
}

func TestVerdicts(t *testing.T) {
	const s, m = time.Second, time.Minute
	uncommitted := func(f *facts) {
		f.view.Partitions[0].Offset, f.view.Partitions[0].Lag, f.commits = nil, groupview.Lag{}, nil
	}
	share := func(f *facts) { f.view.Type, f.commits = "share", nil }
	connect := func(f *facts) { f.view.Protocol = "connect" }
	selfAssigned := func(f *facts) { f.Members, f.view.Protocol = nil, "" }
	recommitted := func(f *facts) {
		for at, commit := range f.commits {
			commit.At = ago(s).Wall
			f.commits[at] = commit
		}
	}
	reset := func(f *facts) {
		commit := f.commits[orders]
		commit.WasReset = true
		f.commits[orders] = commit
	}
	empty := func(f *facts) { f.Members = nil }
	unmeasured := func(f *facts) { f.view.Partitions[0].Lag = groupview.Lag{Unmeasured: 1} }
	for name, tt := range map[string]struct {
		facts *facts
		want  Verdict
		text  string
	}{
		"keeps up":          {consumer(500, 5*s, 4*s), Healthy, "Its lag is 500 records and 5 s by their timestamps. Last heartbeat 1 s ago"},
		"idle":              {consumer(0, 0, 50*m), Healthy, "it has read everything"},
		"idle till now":     {consumer(1, s, 50*m), Healthy, "it keeps up"},
		"rare commits":      {consumer(9000, 90*s, 89*s), Unknown, "its progress shows only when it commits"},
		"stuck":             {consumer(9, 3*m, 4*m), Stuck, "orders-0 has stayed at 6000 for 4 min"},
		"pause or hang":     {consumer(9, 3*m, 4*m), Stuck, "It may be pausing on purpose, as for a retry that is not due, or it may hang"},
		"usual wait":        {consumer(9, 9*m, 30*m, waited(10*m, 0)), Healthy, "committed the one before at an age of 10 min"},
		"longer wait":       {consumer(9, 12*m, 30*m, waited(10*m, 0)), Stuck, "stayed at 6000"},
		"old records":       {consumer(9, 5*m, 5*m, waited(5*time.Hour, 0)), Stuck, "stayed at 6000"},
		"burst, fixed wait": {consumer(9000, 5*m, s, producing(150), waited(5*m, 5*m)), Healthy, "at an age of 5 min"},
		"growing wait":      {consumer(9000, 5*m, s, producing(150), waited(5*m, 5*m-20*s)), Slow, "150 have arrived"},
		"catching up":       {consumer(9000, 5*m, s, producing(25)), Behind, "will catch up in about 2 min"},
		"begins to lose":    {consumer(600, 6*s, s, producing(110)), Behind, "while 110 have arrived, so its lag has grown"},
		"small backlog":     {consumer(2000, 20*s, s, producing(100)), Healthy, "it keeps up. Lately it has read 100 records"},
		"large backlog":     {consumer(9000, 90*s, s, producing(100)), Behind, "so it is not catching up"},
		"no rates yet":      {consumer(9000, 90*s, s), Unknown, "its rate has not been measured yet"},
		"reset":             {consumer(9, s, s, reset), Unknown, "was reset 1 s ago"},
		"falls behind":      {consumer(9000, 5*m, s, producing(150)), Slow, "100 records a second while 150 have arrived"},
		"just started":      {consumer(9, 30*m, 30*m, restarting(10*s)), Unknown, "it has had only 10 s"},
		"just loaded":       {consumer(9, 30*m, 30*m, func(f *facts) { f.Loaded = ago(5 * s) }), Unknown, "only 5 s"},
		"crash loop":        {consumer(9, 30*m, 30*m, restarting(3*m, 2*m, m, 10*s)), Stuck, "stayed at 6000"},
		"transaction":       {consumer(0, 0, 5*m, heldAt(6000, 5*m)), HeldBack, `transaction "pay", which has been open`},
		"brief txn":         {consumer(0, 0, s, heldAt(6000, s)), Healthy, "it has read everything"},
		"reads past it":     {consumer(0, 0, s, heldAt(5000, 5*m)), Healthy, "it has read everything"},
		"stops past it":     {consumer(0, 0, 5*m, heldAt(5000, 5*m)), Unknown, "pace is judged only up to"},
		"no commit":         {consumer(9, 0, 0, uncommitted), Unknown, "not committed an offset in orders-0"},
		"not read yet":      {consumer(9, 0, 5*m, func(f *facts) { f.view.Partitions[0].Next = nil }), Unknown, "age"},
		"silent":            {consumer(0, 0, s, func(f *facts) { f.Members[0].Silent = 30 * s }), Gone, "removed in 15 s"},
		"empty":             {consumer(9, m, m, empty), Gone, "it has no members"},
		"no membership":     {consumer(9, 5*m, 5*m, selfAssigned), Gone, "It may also pause or hang"},
		"same commit":       {consumer(9, 5*m, 5*m, selfAssigned, recommitted), Stuck, "stayed at 6000"},
		"no sign":           {consumer(0, 0, 5*m, selfAssigned), Idle, "sends no heartbeats"},
		"no sign yet":       {consumer(1, s, 5*m, selfAssigned), Unknown, "nothing overdue"},
		"finished":          {consumer(0, 0, m, empty), Idle, "no members, and there is nothing to read"},
		"unmeasured":        {consumer(0, 0, m, empty, unmeasured), Unknown, "its lag cannot be measured"},
		"share":             {consumer(9, 5*m, 0, share, producing(0), finishing(0)), Slow, "unfinished"},
		"busy queue":        {consumer(9, 5*m, 0, share, producing(1), finishing(2)), Behind, "will catch up"},
		"connect":           {consumer(0, 0, 0, connect), Unknown, `protocol "connect"`},
	} {
		if e := tt.facts.explanation(); e.Verdict != tt.want || !strings.Contains(e.Summary[0], tt.text) {
			t.Errorf("%s: got %s, want %s with %q: %s", name, e.Verdict, tt.want, tt.text, e.Summary[0])
		}
	}
}

func TestHostileValuesStayText(t *testing.T) {
	hostile := "\x1b[2J\n\u202e\xff" + strings.Repeat("x", 32<<10)
	f := consumer(9, time.Hour, time.Hour)
	f.Members[0].ClientID, f.Members[0].InstanceID = hostile, hostile
	f.History.Cause(ago(time.Second), grouphistory.ByClient(grouphistory.Left, f.Members[0].Member, &hostile))
	f.commits[orders] = groupcoord.Commit{
		Point: grouphistory.Point{At: math.MaxInt64}, Tracker: grouphistory.Tracker{Moved: math.MinInt64},
	}
	e := f.explanation()
	if text := strings.Join(e.Summary, " "); strings.ContainsAny(text, "\x1b\n\u202e") || !utf8.ValidString(text) {
		t.Errorf("the summary is not escaped: %q", text)
	}
	if encoded, err := json.Marshal(e); err != nil || len(encoded) > 8<<10 {
		t.Errorf("%d bytes, %v", len(encoded), err)
	}
}

func TestReasonsNameNoHiddenTopic(t *testing.T) {
	for reason, shown := range map[string]bool{
		"the consumer is being closed":               true,
		"metadata has changed from {secret=3}":       false,
		"it lost secret-12.":                         false,
		"it was subscribed to secret.":               false,
		strings.Repeat(" ", 251) + "secret and more": true, // without the word that is cut in two
	} {
		f := consumer(0, 0, 0)
		f.mayDescribe = func(topic string) bool { return topic != "secret" }
		f.History.Cause(ago(0), grouphistory.ByClient(grouphistory.Left, app, &reason))
		f.History.Cause(ago(0), grouphistory.Event{Kind: grouphistory.TopicGrew, Topic: "secret", Partitions: 9})
		e := f.explanation()
		if strings.Contains(fmt.Sprint(e), "secr") || (e.Rebalances[0].Causes[0].Reason != "") != shown {
			t.Errorf("%q: got %+v", reason, e.Rebalances)
		}
	}
}

func TestStuckConsumerNamesItsRecord(t *testing.T) {
	f := consumer(900, time.Hour, time.Hour)
	if got := f.explanation().Consumers[0].StuckAt; got == nil || *got != (Position{Topic: "orders", Partition: 0, Offset: 6000}) {
		t.Errorf("it is stuck at %v", got)
	}
	*f.view.Partitions[0].Start = 6500
	if got := f.explanation().Consumers[0].StuckAt; got == nil || got.Offset != 6500 {
		t.Errorf("after retention has deleted the record, it is stuck at %v", got)
	}
	if got := consumer(900, time.Hour, time.Second).explanation().Consumers[0].StuckAt; got != nil {
		t.Errorf("a slow consumer is stuck at %v", got)
	}
}

func TestTrouble(t *testing.T) {
	const m, left, killed = time.Minute, grouphistory.Left, grouphistory.SessionTimeout
	var everyMinute []int
	for n := 40; n > 0; n-- {
		everyMinute = append(everyMinute, n)
	}
	silent := func(f *facts) { f.Members[0].Silent = 30 * time.Second }
	for name, tt := range map[string]struct {
		facts *facts
		want  string
	}{
		"a few crashes":          {consumer(0, 0, 0, leaving(killed, 5, 4, 3, 2, 1)), ""},
		"endless crashes":        {consumer(0, 0, 0, leaving(killed, everyMinute...)), "rebalancing"},
		"a job every minute":     {consumer(0, 0, 0, leaving(left, everyMinute...)), ""},
		"killed by a deployment": {consumer(9, m, m, silent), ""},
		"silent and overdue":     {consumer(9, 3*m, 3*m, silent), "gone"},
		"a short run ends":       {consumer(9, 5*m, 6*m, hasRunFor(5*m), leaving(left, 5)), Inactive},
		"a short run is killed":  {consumer(9, 5*m, 6*m, hasRunFor(5*m), leaving(killed, 5)), "gone"},
		"one commit":             {consumer(9, 5*m, 5*m, hasRunFor(0)), Inactive},
		"one commit an hour ago": {consumer(9, 60*m, 60*m, hasRunFor(0)), "stuck"},
	} {
		if got, ok := tt.facts.trouble(); ok != (tt.want != "") || ok && got.Problem != tt.want {
			t.Errorf("%s: got %+v, want %q", name, got, tt.want)
		}
	}
}

func TestTimelineOfAWeek(t *testing.T) {
	const week = 7 * 24 * 60
	var ends timeline
	for minute := range int64(week + 1) {
		ends = ends.with(mark{100 * minute, 60_000 * minute})
	}
	if len(ends) > 70 {
		t.Errorf("it has %d marks", len(ends))
	}
	for _, minutes := range []int64{2, 60, 5000} {
		got, want := ends.sincePassing(100*(week-minutes)), time.Duration(minutes)*time.Minute
		if got > want || got < want-time.Minute {
			t.Errorf("a record has waited for %v, want %v", got, want)
		}
	}
}
