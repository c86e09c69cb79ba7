package groupexplain

import (
	"math"
	"testing"
	"time"
)

func TestRatesOfAConsumerThatReadsItsPartitionsInTurns(t *testing.T) {
	const reads, arrive = 100.0, 150.0
	for _, turn := range []time.Duration{5 * time.Second, 20 * time.Second, 45 * time.Second, 3 * time.Minute} {
		partitions := []*model{newModel(), newModel(), newModel()}
		for now := tick; now < 20*time.Minute; now += tick {
			for i, m := range partitions {
				m.advance(arrive / 3 * tick.Seconds())
				if int(now/turn)%3 == i {
					m.read(reads, m.end())
				}
				if m.every(commitInterval) {
					m.commitPosition(false)
				}
			}
			if now < 10*time.Minute || now%(7*time.Second) != 0 {
				continue
			}
			c := askAll(partitions).explanation().Consumers[0]
			if c.Verdict == Healthy || c.CatchUpMillis != nil || c.ConsumeRate == nil ||
				math.Abs(*c.ConsumeRate-reads) > reads*0.4 {
				t.Fatalf("with turns of %v, at %v: %s", turn, now, c.Text)
			}
		}
	}
}

// askAll returns the facts of one consumer that has the partitions of all the models.
func askAll(models []*model) *facts {
	f := models[0].ask()
	for _, m := range models[1:] {
		alsoReading(m.ask())(f)
	}
	f.latestMoves = nil
	for i, m := range models {
		m.arrivals.addFlow(f, &f.view.Partitions[i], m.stored)
	}
	return f
}

func TestShareGroupThatFinishesLessThanArrives(t *testing.T) {
	for share, want := range map[float64]Verdict{0.9: Behind, 1.5: Healthy} {
		m := newModel()
		var c Consumer
		for m.now < 3*time.Minute {
			m.advance(50 * tick.Seconds())
			m.read(share*50, m.endAt(m.now-5*time.Second)) // a job takes some time
			m.commitPosition(false)
			if m.every(time.Minute) {
				f := m.ask()
				f.view.Type, f.view.ID, f.commits, f.earlier = shareType, "workers", nil, nil
				m.arrivals.addFlow(f, &f.view.Partitions[0], m.stored)
				c = f.explanation().Consumers[0]
			}
		}
		if c.Verdict != want || c.ConsumeRate == nil {
			t.Errorf("workers that can do %v of the jobs: %s", share, c.Text)
		}
	}
}
