package features

import (
	"cmp"
	"encoding/json/v2"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/compat/bench/work"
)

// produceOne writes to a topic that has a record, since the first one of a partition costs the broker more.
func produceOne(s *scene) (subject, baseline side) {
	s.start()
	topic, file, records := s.newTopic(), s.input(1, trip), 0
	appending := func(command []string) side {
		return func() cost {
			took := s.run(command)
			records++
			s.run(s.readAll(topic))
			s.expectLines(records, func(_ int, line string) bool { return isTrip(0, line) })
			return took
		}
	}
	subject, baseline = appending(s.gregor("produce", topic, file)), appending(s.kcat("-P", "-t", topic, "-l", file))
	baseline()
	return subject, baseline
}

func dumpJSON(s *scene) (subject, baseline side) {
	s.start()
	topic, records := s.newTopic(), s.Scaled(150_000)
	s.writeTrips(topic, records, 500)
	s.restart()
	printing := func(field string, command ...string) side {
		return func() cost {
			took := s.run(command)
			s.expectLines(records, func(i int, line string) bool {
				var record map[string]any
				return json.Unmarshal([]byte(line), &record) == nil && record[field] == trip(i)
			})
			return took
		}
	}
	partition := filepath.Dir(s.Broker.Segment(topic, 0))
	return printing("value", s.Kind.Binary, "data", "log", "dump", partition, "--records", "--format=json"),
		printing("payload", s.readAll(topic, "-J")...)
}

func dumpText(s *scene) (subject, baseline side) {
	s.start()
	topic, records := s.newTopic(), s.Scaled(150_000)
	s.writeTrips(topic, records, 2)
	s.restart()
	partition := filepath.Dir(s.Broker.Segment(topic, 0))
	printing := func(command ...string) side {
		return func() cost {
			took := s.run(command)
			printed := strings.Count(s.output(), ` key="rider/`)
			s.expect(printed == records, "%d of %d records are printed", printed, records)
			return took
		}
	}
	return printing(s.Kind.Binary, "data", "log", "dump", partition, "--records"),
		printing(s.readAll(topic, "-f", `  offset=%o time=%T key="%k" value="%s"\n`)...)
}

// restoreWide restores the same number of partitions on both sides, so a cost that grows with their square shows.
func restoreWide(s *scene) (subject, baseline side) {
	const parts, perPartition = 10, 20
	bucket := s.path("bucket")
	s.do(func() error { return os.Mkdir(bucket, 0o700) })
	s.Broker.Kind = s.Kind.With("gregor.remote.url=file://"+bucket, "gregor.backup.scope=all")
	s.do(s.Broker.Start)
	restoring := func(partitions, times int) side {
		topic, records := s.newTopic("-p", strconv.Itoa(partitions)), partitions*perPartition
		s.writeTrips(topic, records, 2)
		return func() (took cost) {
			for range times {
				restored := s.newName()
				one := s.run(s.gregor("backup", "restore", "--topic", topic, "--as", restored))
				took.broker, took.command = took.broker+one.broker, took.command+one.command
				served := s.count(s.Broker, restored, partitions)
				s.expect(served == records, "%d of %d records are restored", served, records)
				s.run(s.gregor("topic", "delete", "--yes", restored))
			}
			return took
		}
	}
	partitions := s.Scaled(100)
	subject, baseline = restoring(parts*partitions, 1), restoring(partitions, parts)
	s.restart() // a clean stop stores a last moment
	return subject, baseline
}

// importData imports copies of gregor's partition directories, which have Kafka's format, and then serves them.
func importData(s *scene) (subject, baseline side) {
	const partitions = 200
	s.start()
	topic, records := s.newTopic("-p", strconv.Itoa(partitions)), s.Scaled(300_000)
	s.writeTrips(topic, records, 10)
	s.restart()
	subject = func() (took cost) {
		s.do(func() error {
			b, err := s.Kind.New(s.Kind.Context(), s.path("imported"), false)
			if err != nil {
				return err
			}
			for _, dir := range s.files(topic + "-*") {
				s.fail(os.CopyFS(filepath.Join(b.LogDirs()[0], filepath.Base(dir)), os.DirFS(dir)))
			}
			s.do(s.Settle)
			took = s.run([]string{s.Kind.Binary, "data", "import", "--from", b.LogDirs()[0], "--node-id", "1"})
			s.do(b.Start)
			served := s.count(b, topic, partitions)
			s.expect(served == records, "%d of %d records are served after the import", served, records)
			return b.Remove()
		})
		return took
	}
	baseline = func() cost {
		segments := s.files(topic + "-*/*.log")
		took := s.run(append([]string{"cksum"}, segments...))
		s.expectLines(len(segments), func(i int, line string) bool { return strings.HasSuffix(line, segments[i]) })
		return took
	}
	return subject, baseline
}

// Commands returns the workloads that send a large file to the broker and read it back, with gregor and with kcat.
func Commands() []work.Workload {
	kcatProduce, kcatConsume := []string{"-P", "-t", "lines", "-l"}, []string{"-C", "-t", "lines", "-e", "-q"}
	return []work.Workload{
		roundTrip("cli-gregor", "", []string{"produce", "lines"}, []string{"consume", "lines", "--to=end"}),
		roundTrip("cli-kcat", "kcat", kcatProduce, kcatConsume),
		// By default kcat pauses whenever its queue is full, and waits for one empty fetch at the end.
		roundTrip("cli-kcat-tuned", "kcat", kcatProduce, append(slices.Clone(kcatConsume),
			"-X", "queued.min.messages=10000000", "-X", "queued.max.messages.kbytes=2000000",
			"-X", "fetch.wait.max.ms=10")),
	}
}

// roundTrip measures a program, which is gregor if it is empty. The file's name follows the arguments of produce.
func roundTrip(name, program string, produce, consume []string) work.Workload {
	const lineBytes = 100
	return workload(name, func(s *scene) (work.Values, error) {
		s.do(s.Broker.Start)
		s.run(s.gregor("topic", "create", "lines"))
		lines, random, letters := s.Scaled(10_000_000), rand.NewChaCha8([32]byte{}), make([]byte, lineBytes-1)
		file := s.input(lines, func(int) string {
			random.Read(letters)
			for i, b := range letters {
				letters[i] = 'a' + b%26
			}
			return string(letters)
		})
		values, gigabytes := work.Values{}, float64(lines)*lineBytes/1e9
		measure := func(key string, args ...string) {
			s.do(s.Settle)
			took := s.run(append([]string{cmp.Or(program, s.Kind.Binary), "-b", s.Broker.Addr}, args...))
			values[key] = gigabytes * 1e3 / took.wall.Seconds()
			values[key+"-cpu"] = took.command.Seconds() / gigabytes
			values[key+"-rss"] = float64(took.peakRSS) / 1e6
		}
		measure(name+"/produce", append(slices.Clone(produce), file)...)
		measure(name+"/consume", consume...)
		s.do(func() error { return os.Rename(s.path("output"), s.path("consumed")) })
		s.run([]string{"cmp", file, s.path("consumed")})
		return values, nil
	})
}
