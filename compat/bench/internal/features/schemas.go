package features

import (
	"fmt"
	"net/http"
	"strings"
)

func (s *scene) register(subject string, text schema) {
	s.call(http.MethodPost, s.registry+"/subjects/"+subject+"/versions", text, new(any))
}

// table returns a record of optional columns, which are numbered from 1. If first is not empty, it is the type of a
// column 0.
func table(kind, name string, columns int, first string) schema {
	var fields []string
	for i := range columns + 1 {
		fieldType := []string{"string", "double", "bytes"}[i%3]
		if i == 0 {
			fieldType = first
		}
		switch {
		case fieldType == "":
		case kind == avro:
			const optional = `{"name":"column_%d","type":["null","%s"],"default":null}`
			fields = append(fields, fmt.Sprintf(optional, i, fieldType))
		default:
			fields = append(fields, fmt.Sprintf("%s column_%d = %d;", fieldType, i, i+1))
		}
	}
	if kind == avro {
		return schema{kind, fmt.Sprintf(`{"type":"record","name":"%s","fields":[%s]}`, name, strings.Join(fields, ","))}
	}
	return schema{kind, fmt.Sprintf("syntax = \"proto3\";\nmessage %s {\n%s\n}\n", name, strings.Join(fields, "\n"))}
}

func transitiveCheck(s *scene) (subject, baseline side) {
	const versions = 50
	s.start()
	columns := s.Scaled(260)
	setLevel := func(subject, level string) {
		s.call(http.MethodPut, s.registry+"/config/"+subject, map[string]string{"compatibility": level}, new(any))
	}
	for _, kind := range []string{avro, protobuf} {
		setLevel(kind, "NONE")
		// Only the oldest version has column 0, so a check that leaves it out is noticed.
		s.register(kind, table(kind, "Ledger", columns, "string"))
		for added := 1; added < versions; added++ {
			s.register(kind, table(kind, "Ledger", columns+added, ""))
		}
		setLevel(kind, "BACKWARD_TRANSITIVE")
	}
	s.restart()
	columns += versions
	accepts := func(kind, first string) bool {
		columns++ // each proposal is new, as in a pull request
		var result struct {
			Compatible bool `json:"is_compatible"`
		}
		url := s.registry + "/compatibility/subjects/" + kind + "/versions"
		s.call(http.MethodPost, url, table(kind, "Ledger", columns, first), &result)
		return result.Compatible
	}
	check := func(kind string) side {
		return func() cost {
			// This also brings back what the other subject has pushed out of a cache.
			s.expect(!accepts(kind, "double"), "%s: a schema that cannot read version 1 is accepted", kind)
			return s.timed(func() {
				for range 3 {
					s.expect(accepts(kind, "string"), "%s: a compatible schema is refused", kind)
				}
			})
		}
	}
	return check(avro), check(protobuf)
}

func exportSchemas(s *scene) (subject, baseline side) {
	s.start()
	var subjects, names []string
	for i := range s.Scaled(800) {
		subjects = append(subjects, fmt.Sprintf("ledger-%d-value", i))
		names = append(names, fmt.Sprintf("Ledger%dEntry", i))
		s.register(subjects[i], table(avro, names[i], 10+i%30, ""))
	}
	s.restart()
	prints := func(wanted []string, args ...string) side {
		return func() cost {
			took := s.run(s.gregor(args...))
			output := s.output()
			for _, word := range wanted {
				s.expect(strings.Contains(output, word), "gregor %s leaves out %s", args[0], word)
			}
			return took
		}
	}
	return prints(names, "apply", "--export"), prints(subjects, "schema", "list")
}

// encode produces the trips of a file to a new topic, with a schema of some kind.
func (s *scene) encode(kind, file string) (topic string, took cost) {
	topic = s.newTopic()
	s.register(topic+"-value", tripSchema(kind))
	return topic, s.run(s.gregor("produce", topic, file, "--schema", topic+"-value"))
}

func (s *scene) decode(topic string, records int) cost {
	took := s.run(s.gregor("consume", topic, "--to=end", "--decode"))
	s.expectLines(records, isTrip)
	return took
}

func decodeProtobuf(s *scene) (subject, baseline side) {
	s.start()
	records := s.Scaled(80_000)
	file := s.input(records, trip)
	decoding := func(kind string) side {
		topic, _ := s.encode(kind, file)
		return func() cost { return s.decode(topic, records) }
	}
	subject, baseline = decoding(protobuf), decoding(avro)
	s.restart()
	return subject, baseline
}

func produceWithSchema(s *scene) (subject, baseline side) {
	s.start()
	s.expectRefusal(strings.Replace(trip(0), `"wait":`, `"wait":0.5,"was":`, 1))
	records := s.Scaled(80_000)
	file := s.input(records, trip)
	subject = func() cost {
		topic, took := s.encode(jsonSchema, file)
		s.decode(topic, records)
		return took
	}
	baseline = func() cost {
		topic := s.newTopic()
		took := s.run(s.kcat("-P", "-t", topic, "-l", file))
		s.run(s.readAll(topic))
		s.expectLines(records, isTrip)
		return took
	}
	return subject, baseline
}

// expectRefusal makes sure that records are validated, or the row would measure nothing.
func (s *scene) expectRefusal(record string) {
	topic, _ := s.encode(jsonSchema, s.input(1, trip))
	produce := s.gregor("produce", topic, s.input(1, func(int) string { return record }), "--schema", topic+"-value")
	const mustFail = `"$@"; test $? = 1 || { echo "a record that does not fit its schema is not refused" >&2; exit 1; }`
	s.run(append([]string{"sh", "-c", mustFail, "sh"}, produce...))
}
