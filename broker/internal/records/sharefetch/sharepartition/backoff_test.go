package sharepartition

import (
	"testing"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
)

func TestBackoff(t *testing.T) {
	runScripts(t, map[string]string{
		"only the released record waits, and the wait doubles up to the maximum": `
			log 0 1
			set limit 10
			set backoff 2
			set maxbackoff 5
			fetch a 1       => 0#1
			ack a 0:release => w1(0+0 0:available:1)
			ok 1            => done
			fetch b 9       => 1#1
			ack b 1:accept  => w2(0+1 1:acked:1)
			ok 2            => done
			deadline        => 2s
			tick 1
			fetch a 9
			tick 2
			deadline        => none
			fetch a 9       => 0#2
			ack a 0:release => w3(0+1 0:available:2)
			ok 3            => done
			deadline        => 6s
			tick 6
			fetch a 9       => 0#3
			leave a         => w4(0+1 0:available:3)
			ok 4            => done
			deadline        => 11s`,
		"after a lock timeout, until the setting is removed": `
			log 0
			set backoff 60
			fetch a 1 => 0#1
			tick 30   => w1(0+0 0:available:1)
			ok 1
			deadline  => 1m30s
			set backoff 0
			deadline  => 30s
			tick 30
			fetch a 1 => 0#2`,
		"the last release does not wait": `
			log 0
			set backoff 60
			set deadletters 1
			load 0 0:available:4
			fetch a 1       => 0#5
			ack a 0:release => w1(0+0 0:archiving:5)
			ok 1            => done exhausted(0#5)
			deadline        => none`,
		"a lowered limit does not wait": `
			log 0
			set backoff 60
			load 0 0:available:1
			fetch a 1       => 0#2
			ack a 0:release => w1(0+0 0:available:2)
			ok 1            => done
			set limit 2
			tick 0          => w2(1+0)
			deadline        => none`,
		"finished records leave the window, and waiting ones do not": `
			log 0 1 2 3 4 5
			set locks 3
			set backoff 60
			fetch a 9                  => 0-2#1
			ack a 0:release 1-2:accept => w1(0+2 0:available:1 1-2:acked:1)
			ok 1                       => done
			fetch a 9                  => 3-4#1
			ack a 3-4:release          => w2(0+2 3-4:available:1)
			ok 2                       => done
			fetch a 9                  => full`,
	})
}

func TestBackoffWindowStaysStorable(t *testing.T) {
	config := testConfig()
	config.Backoff = 1
	p, _ := Load(config, 0, []sharestate.Batch{
		{First: 1, Last: sharestate.MaxBatches - 2, State: sharestate.Acknowledged, DeliveryCount: 1},
	})
	if got := p.windowEnd(); got != sharestate.MaxBatches {
		t.Errorf("the window ends at %d", got)
	}
}
