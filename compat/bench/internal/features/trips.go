package features

import (
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
)

// words returns so many words. They are the same for the same generator.
func words(r *rand.Rand, count int) string {
	vocabulary := [...]string{
		"harbour", "museum", "bridge", "airport", "old town", "stadium", "clinic", "market", "university", "ferry",
		"park", "terminal", "Südkreuz", "library", "tunnel", "mill", "zoo", "cathedral", "depot", "embassy",
	}
	picked := make([]string, count)
	for i := range picked {
		picked[i] = vocabulary[r.IntN(len(vocabulary))]
	}
	return strings.Join(picked, ", ")
}

func generator(i int) *rand.Rand { return rand.New(rand.NewPCG(uint64(i), 7)) }

// rider is the key of a trip, and occurs in the value of no other.
func rider(i int) string { return fmt.Sprintf("rider/%08x", uint32(i)*2654435761) }

// trip returns a JSON record of about 300 bytes. It follows from its number, so no size has to fit into memory.
func trip(i int) string {
	r := generator(i)
	stops := make([]string, 1+r.IntN(4))
	for n := range stops {
		stops[n] = fmt.Sprintf(`{"zone":"Z%d","wait":%d}`, r.IntN(90), 1+r.IntN(600))
	}
	return fmt.Sprintf(`{"trip":%d,"route":"%s","fare":%d.5,"rider":"%s","card":true,`+
		`"car":{"plate":"HH-%05d","seats":%d},"stops":[%s]}`,
		i+1, words(r, 13), r.IntN(200), rider(i), r.IntN(1e5), 2+r.IntN(7), strings.Join(stops, ","))
}

// isTrip reports whether a text is that trip, in any spelling of its JSON.
func isTrip(i int, text string) bool {
	wanted := trip(i)
	if text == wanted {
		return true
	}
	var got, want any
	return json.Unmarshal([]byte(text), &got) == nil && json.Unmarshal([]byte(wanted), &want) == nil &&
		reflect.DeepEqual(got, want)
}

// schema is the body of a request to the registry.
type schema struct {
	Type string `json:"schemaType"`
	Text string `json:"schema"`
}

const avro, protobuf, jsonSchema = "AVRO", "PROTOBUF", "JSON"

func tripSchema(kind string) schema {
	return schema{kind, map[string]string{
		avro: `{"type":"record","name":"Trip","fields":[{"name":"trip","type":"int"},{"name":"route","type":"string"},
			{"name":"fare","type":"double"},{"name":"rider","type":"string"},{"name":"card","type":"boolean"},
			{"name":"car","type":{"type":"record","name":"Car","fields":[
				{"name":"plate","type":"string"},{"name":"seats","type":"int"}]}},
			{"name":"stops","type":{"type":"array","items":{"type":"record","name":"Stop","fields":[
				{"name":"zone","type":"string"},{"name":"wait","type":"int"}]}}}]}`,
		protobuf: `syntax = "proto3";
			message Trip {
				int32 trip = 1; string route = 2; double fare = 3; string rider = 4; bool card = 5;
				Car car = 6; repeated Stop stops = 7;
			}
			message Car { string plate = 1; int32 seats = 2; }
			message Stop { string zone = 1; int32 wait = 2; }`,
		jsonSchema: `{"type":"object","required":["trip","rider"],"properties":{"trip":{"type":"integer"},
			"route":{"type":"string"},"fare":{"type":"number","minimum":0},"rider":{"type":"string"},
			"card":{"type":"boolean"},
			"car":{"type":"object","properties":{"plate":{"type":"string"},"seats":{"type":"integer"}}},
			"stops":{"type":"array","items":{"type":"object","properties":{
				"zone":{"type":"string"},"wait":{"type":"integer"}}}}}}`,
	}[kind]}
}

// newTopic creates a topic with the flags of gregor topic create.
func (s *scene) newTopic(flags ...string) string {
	topic := s.newName()
	s.run(s.gregor(append([]string{"topic", "create", topic}, flags...)...))
	return topic
}

// writeTrips produces the first trips with their keys, in batches of at most so many records.
func (s *scene) writeTrips(topic string, count, perBatch int) {
	file := s.input(count, func(i int) string { return rider(i) + "|" + trip(i) })
	s.run(s.kcat("-P", "-t", topic, "-K", "|", "-X", fmt.Sprint("batch.num.messages=", perBatch),
		"-X", "linger.ms=200", "-l", file))
}
