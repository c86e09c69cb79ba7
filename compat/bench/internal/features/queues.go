package features

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

func firstJob(s *scene) (subject, baseline side) {
	s.start()
	newQueue := func() string {
		queue := s.newName()
		s.run(s.gregor("queue", "create", queue))
		return queue
	}
	jobs := 0
	take := func(queue string) cost {
		jobs++
		s.run(s.gregor("produce", queue, s.input(1, func(int) string { return trip(jobs) })))
		took := s.run(s.gregor("consume", queue, "--share", queue, "--count", "1"))
		s.expectLines(1, func(_ int, line string) bool { return isTrip(jobs, line) })
		return took
	}
	subject = func() cost { return take(newQueue()) }
	baseline = func() cost {
		queue := newQueue()
		take(queue)
		return take(queue)
	}
	return subject, baseline
}

// scatteredDelays delivers 6,000 records of 5 kB a second at any scale.
func scatteredDelays(s *scene) (subject, baseline side) {
	s.start()
	rising := make([]time.Duration, s.Scaled(60_000))
	lead := time.Duration(max(s.Scaled(6), 3)) * time.Second // for producing them
	for i := range rising {
		rising[i] = (lead + time.Duration(i)*time.Second/6000).Truncate(time.Millisecond)
	}
	scattered := make([]time.Duration, len(rising))
	for i, other := range generator(0).Perm(len(rising)) {
		scattered[i] = rising[other]
	}
	return func() cost { return s.deliver(scattered) }, func() cost { return s.deliver(rising) }
}

// deliver produces a record for each delay, and measures the time from then until the target has all.
func (s *scene) deliver(delays []time.Duration) cost {
	value := func(i int) string { return words(generator(i), 560) }
	due := s.newTopic()
	waiting := s.newTopic("-c", "gregor.deliver.to="+due, "-c", "gregor.deliver.headers=true")
	file := s.input(len(delays), func(i int) string {
		return fmt.Sprintf(`{"key":"%d","value":"%s","headers":[{"key":"gregor-deliver-after","value":"%dms"}]}`,
			i, value(i), delays[i].Milliseconds())
	})
	began := time.Now().Truncate(time.Millisecond)
	s.run(s.gregor("produce", waiting, file, "--format=json"))
	if early := s.count(s.Broker, due, 1); early > 0 {
		s.Recorder.Doubt(fmt.Sprintf("%d records were delivered before all were produced, and are not timed", early))
	}
	took := s.timed(func() {
		for s.err == nil && s.count(s.Broker, due, 1) < len(delays) {
			s.expect(time.Since(began) < s.patience(), "some records are not delivered after %v", s.patience())
			time.Sleep(100 * time.Millisecond)
		}
	})
	s.run(s.readAll(due, "-f", `%k %T|%s\n`))
	seen := make([]bool, len(delays))
	s.expectLines(len(delays), func(_ int, line string) bool {
		var i, delivered uint
		head, content, _ := strings.Cut(line, "|")
		if _, err := fmt.Sscan(head, &i, &delivered); err != nil || i >= uint(len(seen)) || seen[i] {
			return false
		}
		seen[i] = true
		return content == value(int(i)) && time.UnixMilli(int64(delivered)).Sub(began) >= delays[i]
	})
	s.run(s.gregor("topic", "delete", "--yes", waiting, due))
	return took
}

// count returns the sum of a topic's end offsets.
func (s *scene) count(b *target.Broker, topic string, partitions int) (records int) {
	s.do(func() error {
		return b.Do(func(c *raw.Conn) error {
			ends, err := c.EndOffsets(topic, partitions)
			for _, end := range ends {
				records += int(end)
			}
			return err
		})
	})
	return records
}

// checkQueues has as many consumer groups on the broker as a cluster with so many queues might.
func checkQueues(s *scene) (subject, baseline side) {
	s.start()
	queues := s.Scaled(100)
	checking := func(list, entry string, count int) side {
		file := s.path(list + ".yaml")
		text := list + ":\n"
		for i := range count {
			text += fmt.Sprintf("  - "+entry+"\n", i)
		}
		s.do(func() error { return os.WriteFile(file, []byte(text), 0o600) })
		s.run(s.gregor("apply", "-f", file, "--yes"))
		return func() cost { return s.run(s.gregor("apply", "-f", file, "--check")) } // fails if anything differs
	}
	subject = checking("queues", "{name: jobs-%d, deliveries: 7}", queues)
	baseline = checking("topics", "{name: plain-%d, config: {retention.ms: 9d}}", 3*queues)
	s.addGroups(10*queues, "plain-0")
	s.restart()
	return subject, baseline
}

// addGroups makes consumer groups without members.
func (s *scene) addGroups(count int, topic string) {
	s.do(func() error {
		return s.Broker.Do(func(c *raw.Conn) error {
			for i := range count {
				committer := raw.Member{Group: fmt.Sprint("readers-", i), Generation: -1}
				s.do(func() error { return c.FindCoordinator(committer.Group) })
				s.do(func() error { return c.Write(raw.CommitRequest(committer, topic, 0, 0)) })
				s.do(func() error {
					frame, err := c.ReadFrame()
					return cmp.Or(err, raw.CheckCommit(frame))
				})
			}
			return nil
		})
	})
}
