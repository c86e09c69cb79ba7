package features

import (
	"cmp"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gregor/compat/bench/internal/disk"
)

// search compares gregor topic find --text with kcat and grep.
type search struct {
	records, perBatch int
	text              string // empty: one that a single record has
	cold              bool
}

func (c search) prepare(s *scene) (subject, baseline side) {
	s.start()
	topic, records := s.newTopic(), s.Scaled(c.records)
	s.writeTrips(topic, records, c.perBatch)
	s.restart()
	text := cmp.Or(c.text, rider(records/3))
	var matches []int
	for i := range records {
		if strings.Contains(trip(i), text) {
			matches = append(matches, i)
		}
	}
	subject = func() cost {
		took := s.run(s.gregor("topic", "find", topic, "--text", text))
		s.expectLines(len(matches), func(i int, line string) bool { return isTrip(matches[len(matches)-1-i], line) })
		return took
	}
	baseline = s.scan(topic, text, matches...)
	if c.cold {
		return s.cold(topic, subject), s.cold(topic, baseline)
	}
	return subject, baseline
}

// scan searches with kcat and grep.
func (s *scene) scan(topic, text string, matches ...int) side {
	return func() cost {
		took := s.run(append([]string{"sh", "-c", `"$@" | LC_ALL=C grep -aF -- "$0"`, text}, s.readAll(topic)...))
		s.expectLines(len(matches), func(i int, line string) bool { return isTrip(matches[i], line) })
		return took
	}
}

// cold first empties the caches of the broker, and drops the files of a topic from the page cache.
func (s *scene) cold(topic string, measure side) side {
	return func() cost {
		s.restart()
		s.do(func() error { return disk.Evict(s.files(topic + "-*/*")) })
		return measure()
	}
}

// files returns the files of the broker's log directory that match a pattern.
func (s *scene) files(pattern string) []string {
	names, err := filepath.Glob(filepath.Join(s.Broker.LogDirs()[0], pattern))
	s.fail(err)
	s.expect(len(names) > 0, "the broker has no file %s", pattern)
	return names
}

// indexedTopic returns a topic of trips with the key index. Call awaitIndexes before a lookup is timed.
func (s *scene) indexedTopic(partitions string, records int) string {
	topic := s.newTopic("-p", partitions, "-c", "gregor.key.index=true")
	s.writeTrips(topic, records, 200)
	return topic
}

// awaitIndexes waits until the broker is idle. It builds indexes in the background, and rests up to a second meanwhile.
func (s *scene) awaitIndexes() {
	const slice = 2500 * time.Millisecond
	for began := time.Now(); s.err == nil; {
		if used := s.timed(func() { time.Sleep(slice) }).broker; used < slice/50 {
			return
		}
		s.expect(time.Since(began) < s.patience(), "the broker is still busy after %v without requests", s.patience())
	}
}

// wideLookup asks the HTTP API, since the start of a command would cost more than a lookup in one partition.
func wideLookup(s *scene) (subject, baseline side) {
	const lookups = 40
	s.start()
	records := s.Scaled(150_000)
	wide, narrow := s.indexedTopic("1000", records), s.indexedTopic("1", records)
	s.restart()
	s.awaitIndexes()
	lookUpIn := func(topic string) side {
		return func() cost {
			return s.timed(func() {
				for n := range lookups {
					i := n * records / lookups
					value := s.latest(topic, rider(i))
					s.expect(isTrip(i, value), "the latest value of %s in %s is %q", rider(i), topic, value)
				}
			})
		}
	}
	return lookUpIn(wide), lookUpIn(narrow)
}

// latest takes all steps of a lookup, and returns the value that it has found.
func (s *scene) latest(topic, key string) (value string) {
	query := url.Values{"key": {key}, "latest": {"true"}}
	for s.err == nil {
		var step struct {
			Items []struct {
				Value string `json:"value"`
			} `json:"items"`
			Complete bool   `json:"complete"`
			Next     string `json:"next"`
		}
		s.call(http.MethodGet, s.console+"/api/v1/topics/"+topic+"/records?"+query.Encode(), nil, &step)
		if len(step.Items) > 0 {
			value = step.Items[0].Value
		}
		if step.Complete {
			break
		}
		query.Set("after", step.Next)
	}
	return value
}

func coldLookup(s *scene) (subject, baseline side) {
	s.start()
	records := s.Scaled(300_000)
	topic, wanted := s.indexedTopic("6", records), records/3
	s.awaitIndexes()
	subject = func() cost {
		took := s.run(s.gregor("topic", "find", topic, "--key", rider(wanted), "--latest"))
		s.expectLines(1, func(_ int, line string) bool { return isTrip(wanted, line) })
		return took
	}
	return s.cold(topic, subject), s.cold(topic, s.scan(topic, rider(wanted), wanted))
}

// downloadMatches asks for a file that stays within the console's limit at any scale.
func downloadMatches(s *scene) (subject, baseline side) {
	s.start()
	topic, records := s.newTopic("-p", "4"), min(s.Scaled(30_000), 30_000)
	s.writeTrips(topic, records, 3)
	s.restart()
	isRecord := func(_ int, line string) bool { return strings.Contains(line, `"key":"rider/`) }
	subject = func() cost {
		took := s.timed(func() { s.download(s.console + "/topics/" + topic + "/matches.jsonl?text=rider") })
		s.expectLines(records, isRecord)
		return took
	}
	baseline = func() cost {
		took := s.run(s.gregor("consume", topic, "--to=end", "--format=json"))
		s.expectLines(records, isRecord)
		return took
	}
	return subject, baseline
}

// download saves a response where the output of a command goes.
func (s *scene) download(url string) {
	s.do(func() error {
		response, err := (&http.Client{Timeout: s.patience()}).Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		s.fail(err)
		s.expect(response.StatusCode == http.StatusOK, "GET %s: %s: %.300s", url, response.Status, body)
		return os.WriteFile(s.path("output"), body, 0o600)
	})
}
