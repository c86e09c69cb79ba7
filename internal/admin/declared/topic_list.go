package declared

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"gregor/internal/admin"
	"gregor/internal/protocol"
)

// AddTopics adds the topics of a list in the form of KAFKA_CREATE_TOPICS, such as "orders:3:1,prices:1:1:compact", unless
// s has them. As in the images that know that variable, a topic that exists is left alone. Errors begin with origin.
func (s *State) AddTopics(origin, list string) error {
	var items []string
	for _, item := range admin.ListItems(strings.ReplaceAll(list, "\n", ",")) {
		first, last := strings.Fields(item)[0], len(items)-1
		if (first == "delete" || first == "compact") && last >= 0 && strings.Count(items[last], ":") == 3 {
			items[last] += "," + item // the second half of a policy
		} else {
			items = append(items, item)
		}
	}
	named := map[string]bool{}
	for _, t := range s.topics {
		named[t.Name] = true
	}
	for _, item := range items {
		at := place(fmt.Sprintf("%s at %.300q", origin, item))
		t, err := parseTopic(item)
		if err != nil {
			return at.errorf("%w (the form is NAME:PARTITIONS:REPLICAS[:POLICY])", err)
		}
		if !named[t.Name] {
			s.topics = append(s.topics, topic{place: at, NewTopic: t, onlyCreate: true})
		}
		named[t.Name] = true
	}
	return nil
}

func parseTopic(item string) (admin.NewTopic, error) {
	var fields [4]string
	copy(fields[:], strings.SplitN(item, ":", len(fields)))
	partitions, partitionsErr := parseCount("the number of partitions", cmp.Or(fields[1], "-1"), math.MaxInt32)
	replicas, replicasErr := parseCount("the number of replicas", cmp.Or(fields[2], "-1"), math.MaxInt16)
	t := admin.NewTopic{
		Name: fields[0], Partitions: int32(partitions), Replicas: int16(replicas), Settings: map[string]*string{},
	}
	if fields[3] != "" {
		if policy, _, _ := strings.Cut(fields[3], ":"); !strings.Contains(policy, " ") {
			fields[3] = policy // wurstmeister's image ignores further fields
		}
		// Those images paste the policy into a command line, so people add further --config options to it.
		for setting := range strings.SplitSeq(policyKey+"="+fields[3], " --config") {
			key, value, _ := strings.Cut(strings.Trim(setting, " ="), "=")
			t.Settings[key] = &value
		}
	}
	return t, cmp.Or(protocol.CheckTopicName(t.Name), partitionsErr, replicasErr)
}
