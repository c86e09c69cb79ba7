package kafkatools

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/command/consume"
)

// selectGroup sets the group of s, and how the consumer takes part in it.
func (c *call) selectGroup(s *consume.Selection) error {
	take := func(key string) string { return c.settings.take(key, "") }
	protocol := strings.ToLower(cmp.Or(take("group.protocol"), "classic"))
	strategies, assignor := take("partition.assignment.strategy"), take("group.remote.assignor")
	instance, session := take("group.instance.id"), take("session.timeout.ms")
	commits := !strings.EqualFold(take("enable.auto.commit"), "false")

	id := take("group.id")
	s.Group = cmp.Or(c.get("group"), id)
	for _, other := range []string{id, c.target.Config.Overridden("group.id")} {
		if other != "" && other != s.Group {
			return fmt.Errorf("the group is given as %q, and as group.id=%s; leave one out", s.Group, other)
		}
	}
	switch {
	case c.has("group") && c.get("group") == "":
		return errors.New("--group is empty; give the name of a group")
	case protocol != "classic" && protocol != "consumer":
		return fmt.Errorf("group.protocol=%s must be classic or consumer", protocol)
	case s.Group == "":
		return nil
	case !commits:
		return unsupportedError("enable.auto.commit=false with a group; leave out the group to read without commits")
	case s.Partitions != nil:
		return errors.New("a group assigns the partitions itself; leave out --partition or the group")
	}

	s.ConsumerProtocol = protocol == "consumer"
	balancers, err := chooseBalancers(s.ConsumerProtocol, strategies, assignor)
	if balancers != nil {
		s.GroupOptions = append(s.GroupOptions, kgo.Balancers(balancers...))
	}
	if instance != "" {
		s.GroupOptions = append(s.GroupOptions, kgo.InstanceID(instance))
		// Other members leave when they stop. A static one keeps its partitions for this long.
		if ms, _ := strconv.ParseInt(session, 10, 32); ms > 0 {
			s.GroupOptions = append(s.GroupOptions, kgo.SessionTimeout(time.Duration(ms)*time.Millisecond))
		}
	}
	return err
}

// chooseBalancers returns nil for the default of the classic protocol.
func chooseBalancers(consumerProtocol bool, strategies, assignor string) (balancers []kgo.GroupBalancer, err error) {
	switch {
	case consumerProtocol && strategies != "":
		return nil, errors.New("partition.assignment.strategy is for group.protocol=classic; use group.remote.assignor")
	case !consumerProtocol && assignor != "":
		return nil, errors.New("group.remote.assignor is for group.protocol=consumer; use partition.assignment.strategy")
	case assignor == "range":
		return []kgo.GroupBalancer{kgo.RangeBalancer()}, nil
	case assignor != "" && assignor != "uniform":
		return nil, fmt.Errorf("group.remote.assignor=%s must be uniform or range", assignor)
	case consumerProtocol: // kgo asks for the assignor uniform, which is the default of brokers
		return []kgo.GroupBalancer{kgo.StickyBalancer()}, nil
	}
	for class := range strings.FieldsSeq(strings.ReplaceAll(strategies, ",", " ")) {
		balancer, ok := map[string]kgo.GroupBalancer{
			"RangeAssignor": kgo.RangeBalancer(), "RoundRobinAssignor": kgo.RoundRobinBalancer(),
			"StickyAssignor": kgo.StickyBalancer(), "CooperativeStickyAssignor": kgo.CooperativeStickyBalancer(),
		}[strings.TrimPrefix(class, "org.apache.kafka.clients.consumer.")]
		if !ok {
			return nil, unsupportedError("partition.assignment.strategy=" + class +
				"; use Kafka's RangeAssignor, RoundRobinAssignor, StickyAssignor or CooperativeStickyAssignor")
		}
		balancers = append(balancers, balancer)
	}
	return balancers, nil
}
