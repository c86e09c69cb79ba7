package groupexplain

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/internal/testkit/seedtest"
)

const (
	// The questions begin at warmUp, so that a consumer that delays records has read its first ones.
	warmUp, runTime = 12 * time.Minute, 32 * time.Minute
	never           = time.Duration(math.MaxInt64 / 2)
)

// generated is a consumer whose behaviour is known.
type generated struct {
	*model
	random   *rand.Rand
	rate     float64       // of the input, on average
	capacity float64       // of the sound consumer
	interval time.Duration // between its commits
	recommit bool          // it commits an offset that has not changed, as Java does
	onset    time.Duration // of its fault

	input func() float64
	work  func()

	// The truth.
	sound    bool          // it never deserves an alarm
	current  bool          // it never has a backlog either
	delaying bool          // its backlog is meant
	losing   bool          // from the onset, it reads less than arrives
	hidden   time.Duration // for how long that may not show, if over a minute
	stops    bool          // from the onset, it reads nothing
}

func (g *generated) between(low, high time.Duration) time.Duration {
	return (low + time.Duration(g.random.Int64N(int64(high-low)))).Truncate(tick)
}

func (g *generated) factor(low, high float64) float64 { return low + g.random.Float64()*(high-low) }

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// consume is one tick of an ordinary consumer.
func (g *generated) consume(perSecond float64, limit int64) {
	g.read(perSecond, limit)
	if g.every(g.interval) && (g.recommit || int64(g.position) != g.commit.Offset) {
		g.commitPosition(false)
	}
}

// until makes the consumer sound before its onset.
func (g *generated) until(faulty func()) {
	g.work = func() {
		if g.now <= g.onset {
			g.consume(g.capacity, g.end())
		} else {
			faulty()
		}
	}
}

var kinds = []struct {
	name string
	make func(*generated)
}{
	{"steady", func(g *generated) {
		g.sound, g.current = true, true
		g.work = func() { g.consume(g.capacity, g.end()) }
	}},
	{"bursty", func(g *generated) {
		g.sound = true
		period := g.between(10*time.Second, 5*time.Minute)
		g.input = func() float64 {
			if g.every(period) {
				return g.rate * period.Seconds() * g.factor(0.1, 1.4)
			}
			return 0
		}
		g.work = func() { g.consume(g.capacity, g.end()) }
	}},
	{"periodic", func(g *generated) {
		g.sound = true
		period, leaves := g.between(2*time.Minute, 10*time.Minute), pick(g.random, true, false)
		if !leaves {
			g.interval = period
		}
		g.work = func() {
			running := !leaves || g.now%period < 20*time.Second
			if g.setMember(running, grouphistory.Left); running {
				g.consume(100*g.rate, g.end())
			} else if int64(g.position) != g.commit.Offset { // on closing
				g.commitPosition(false)
			}
		}
	}},
	{"delaying", func(g *generated) {
		g.sound, g.delaying, g.skew = true, true, 0
		delay := pick(g.random, 10*time.Second, time.Minute, 5*time.Minute, 10*time.Minute)
		if pick(g.random, true, false) { // a retry topic is quiet most of the time
			g.input = func() float64 { return float64(g.random.IntN(300) / 299 * (1 + g.random.IntN(20))) }
			g.written = 1
		}
		g.work = func() { g.consume(100*g.rate, g.endAt(g.now-delay)) }
	}},
	{"slower", func(g *generated) {
		g.losing = true
		share := pick(g.random, 0.2, 0.5, 0.8, 0.9, 0.95, 0.97, 0.98)
		if share > 0.95 { // the manual lets so small a shortfall hide while the backlog is as old as one batch
			g.hidden = time.Duration(float64(g.interval+3*prompt) / (1 - share))
		}
		g.until(func() { g.consume(share*g.rate, g.end()) })
	}},
	{"stuck", func(g *generated) {
		g.stops = true
		g.until(func() { g.consume(0, 0) })
	}},
	{"crashing", func(g *generated) {
		g.stops = true
		period, how := g.between(10*time.Second, time.Minute), pick(g.random, grouphistory.Left, grouphistory.SessionTimeout)
		g.until(func() { g.setMember(g.now%period < period/2, how) })
	}},
	{"reset", func(g *generated) {
		g.stops = true
		hangs := 3 * time.Minute
		reset := hangs + g.between(2*time.Minute, 4*time.Minute)
		restarts := reset + g.between(time.Second, 3*time.Minute)
		g.work = func() {
			switch g.setMember(g.now < reset || g.now >= restarts, grouphistory.Left); {
			case g.now == reset:
				g.position = pick(g.random, g.position+1, float64(g.end()), g.position-1)
				g.commitPosition(true)
			case g.now < hangs, g.now > restarts && g.now <= g.onset:
				g.consume(10*g.capacity, g.end())
			case g.member:
				g.consume(0, 0)
			}
		}
	}},
	{"throttled", func(g *generated) {
		g.losing = true
		// A quota lets a large fetch through, and then mutes the client until it has been paid for.
		muted, share := g.between(time.Second, 50*time.Second), g.factor(0.05, 0.8)
		var left float64 // by the last commit that moved
		g.until(func() {
			if g.every(muted) {
				g.read(share*g.rate*muted.Seconds()/tick.Seconds(), g.end())
			}
			before := g.commit.Offset
			g.consume(0, 0)
			if g.commit.Offset == before {
				return
			}
			// A commit that happens to cover more steps than the one before it can make the lag stop growing.
			if float64(g.end()-g.commit.Offset) <= left+2*g.rate {
				g.onset = g.now
			}
			left = float64(g.end() - g.commit.Offset)
		})
	}},
}

func generate(random *rand.Rand, kind func(*generated)) *generated {
	g := &generated{model: newModel(), random: random, recommit: pick(random, true, false)}
	g.rate = math.Pow(10, g.factor(0.3, 4))
	g.capacity = g.rate * g.factor(1.5, 10)
	g.interval = pick(random, tick, 5*time.Second, 5*time.Second, 30*time.Second, time.Minute)
	g.skew = pick(random, 0, 0, 0, 15*time.Minute, 48*time.Hour, -time.Minute)
	g.onset = g.between(warmUp, warmUp+5*time.Minute)
	g.input = func() float64 { return g.rate * tick.Seconds() * g.factor(0.9, 1.1) }
	kind(g)
	return g
}

// check returns how the answers to a question differ from the truth, or nothing.
func (g *generated) check(c Consumer, trouble Trouble) string {
	alarm := trouble.Text != "" && trouble.Problem != Inactive
	// A broker learns of a consumer only through commits, so a lower rate shows at the first one after it.
	committed := g.now - time.Duration(g.instant().Wall-g.commit.At)*time.Millisecond
	grown := (g.stops && g.now > g.onset+time.Minute+time.Second) || (g.losing && committed >= g.onset+max(time.Minute, g.hidden))
	// The stated time is two usual pauses and at least two minutes, from the first sample with the record.
	named := max(g.onset, g.loaded.Timer) + g.interval + max(2*g.interval, stuckAfter) + 2*SampleInterval
	settled := g.now-g.loaded.Timer > 2*time.Minute
	switch {
	case g.sound && (alarm || c.Verdict == Slow || c.Verdict == Stuck):
		return "a sound consumer raises an alarm"
	case grown && c.Verdict == Healthy:
		return "its lag has grown for a minute"
	case g.stops && g.now > named && trouble.Problem != string(Stuck) && trouble.Problem != string(Gone) &&
		(g.member || trouble.Problem != Inactive):
		return "it is not named in time"
	case g.current && settled && c.Verdict != Healthy && g.interval < evidenceLasts:
		return "it keeps up, but is not healthy"
	case g.losing && grown && settled && g.interval < evidenceLasts && c.CatchUpMillis != nil && g.now > g.onset+3*time.Minute:
		return "it will not catch up"
	case (c.Verdict == Behind || c.Verdict == Slow) && settled && !strings.Contains(c.Text, "records a second while"):
		return "the rates are missing"
	}
	return ""
}

func (g *generated) run(verdicts map[Verdict]int) error {
	question, move := warmUp, pick(g.random, never, never, g.between(warmUp, runTime))
	for g.now < runTime {
		g.advance(g.input())
		g.work()
		if g.now == move {
			g.moveCoordinator()
			question = g.now
		}
		if g.now < question {
			continue
		}
		question += g.between(tick, time.Minute)
		f := g.ask()
		c := f.explanation().Consumers[0]
		trouble, _ := f.trouble()
		verdicts[c.Verdict]++
		if wrong := g.check(c, trouble); wrong != "" {
			return fmt.Errorf("%s at %v (onset %v, coordinator since %v, %.1f records/s, commits every %v, skew %v): "+
				"health has %q, and explain says: %s",
				wrong, g.now, g.onset, g.loaded.Timer, g.rate, g.interval, g.skew, trouble.Problem, c.Text)
		}
	}
	return nil
}

func TestVerdictsAgainstTheTruth(t *testing.T) {
	verdicts := make([]map[Verdict]int, len(kinds))
	for i := range verdicts {
		verdicts[i] = map[Verdict]int{}
	}
	for seed := range seedtest.RangeShort(t, 1000, 90) {
		i := int(seed) % len(kinds)
		if err := generate(seedtest.New(seed), kinds[i].make).run(verdicts[i]); err != nil {
			t.Errorf("seed %d, %s: %v", seed, kinds[i].name, err)
		}
	}
	for i, kind := range kinds {
		t.Logf("%s: %v", kind.name, verdicts[i])
	}
}
