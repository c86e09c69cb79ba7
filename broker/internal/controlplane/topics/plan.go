package topics

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/config/systemtopic"
)

// maxPartitionsPerRequest is how many partitions Kafka makes in one request.
const maxPartitionsPerRequest = 10000

// clusterMetadata is KRaft's own topic. Nobody may create it.
const clusterMetadata = "__cluster_metadata"

// planInput is what planning needs to know.
type planInput struct {
	topics  map[string]struct{} // at least those that new ones could conflict with
	brokers []int32             // available, sorted
	// unavailable are the other brokers of the cluster, sorted; see Placement.Unavailable.
	unavailable []int32
	suspected   []int32 // those of them that are registered, sorted
	cordoned    []int32 // the brokers, available or not, that take no new replicas
	racks       map[int32]string
	start       int // broker that the first leader is chosen from, as an index
	conf        *Placement
}

// planTopics decides on a whole request, without side effects. Topics of one request see each other, in order. The caller has seen to it that
// no name is there twice.
func planTopics(cl *planInput, topics []controller.NewTopic) []CreateResult {
	taken := map[string]string{}
	for name := range cl.topics {
		taken[controller.UnifiedName(name)] = name
	}
	total := 0
	plans := make([]CreateResult, len(topics))
	for i := range topics {
		if total > maxPartitionsPerRequest {
			break // no more of what is not made anyway
		}
		p := &plans[i]
		p.Topic, p.Err = planTopic(cl, taken, &topics[i])
		if p.Err != nil {
			continue
		}
		total += len(p.Topic.Partitions)
		taken[controller.UnifiedName(p.Topic.Name)] = p.Topic.Name
		cl.start += len(p.Topic.Partitions)
	}
	if total > maxPartitionsPerRequest {
		for i := range plans {
			plans[i] = CreateResult{Err: tooManyPartitions()}
		}
	}
	return plans
}

// planTopic checks in Kafka's order: name, existence, configuration, numbers.
func planTopic(cl *planInput, taken map[string]string, n *controller.NewTopic) (controller.Topic, error) {
	if n.Name == clusterMetadata {
		return controller.Topic{}, kafkaerr.New(kerr.InvalidRequest, "Creation of internal topic %s is prohibited.", n.Name)
	}
	if err := controller.CheckName(n.Name); err != nil {
		return controller.Topic{}, err
	}
	if _, ok := cl.topics[n.Name]; ok {
		return controller.Topic{}, kafkaerr.New(kerr.TopicAlreadyExists, "Topic '%s' already exists.", n.Name)
	}
	if other, ok := taken[controller.UnifiedName(n.Name)]; ok {
		return controller.Topic{}, kafkaerr.New(kerr.InvalidTopicException, "Topic '%s' collides with existing topic: %s", n.Name, other)
	}
	config, err := planConfig(cl.conf, n.Config)
	if err != nil {
		return controller.Topic{}, err
	}
	var replicas [][]int32
	if len(n.Assignment) > 0 {
		replicas, err = planManual(cl, n)
	} else {
		replicas, err = planAutomatic(cl, n)
	}
	if err != nil {
		return controller.Topic{}, err
	}
	if err := cl.conf.checkReplicable(n, config, len(replicas[0])); err != nil {
		return controller.Topic{}, err
	}
	t := controller.Topic{Name: n.Name, ID: controller.NewID(), Config: config, Partitions: make([]controller.Partition, len(replicas))}
	for i := range t.Partitions {
		t.Partitions[i].Replicas = replicas[i]
		cl.lead(&t.Partitions[i])
	}
	return t, nil
}

func planConfig(conf *Placement, given map[string]*string) (map[string]string, error) {
	own := make(map[string]string, len(given))
	var null []string
	for k, v := range given {
		if v == nil {
			null = append(null, k)
			continue
		}
		own[k] = *v
	}
	if null != nil {
		slices.Sort(null)
		return nil, kafkaerr.New(kerr.InvalidConfig, "Null value not supported for topic configs: %s", strings.Join(null, ","))
	}
	if err := conf.CheckConfig(own); err != nil {
		return nil, kafkaerr.New(kerr.InvalidConfig, "%v", err)
	}
	return own, nil
}

func planAutomatic(cl *planInput, n *controller.NewTopic) ([][]int32, error) {
	partitions, replication := n.Partitions, int(n.Replication)
	switch {
	case replication < -1 || replication == 0:
		return nil, kafkaerr.New(kerr.InvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	case partitions < -1 || partitions == 0:
		return nil, kafkaerr.New(kerr.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	if partitions == -1 {
		partitions = cl.conf.Partitions
	}
	ring, err := cl.ring()
	if err != nil {
		return nil, err
	}
	brokers := len(ring.brokers) + len(cl.spares())
	possible := max(cl.conf.replicas(brokers), 1)
	if replication == -1 {
		replication = int(cl.conf.Replication)
	}
	if n.Replication == -1 || systemtopic.IsInternal(n.Name) {
		// A file that was written for a cluster must work on one machine too. A cluster waits for its brokers instead.
		if replication = cl.conf.replicas(replication); !cl.conf.shared {
			replication = min(replication, possible)
		}
	}
	if partitions > maxPartitionsPerRequest {
		return nil, tooManyPartitions()
	}
	if replication > brokers {
		fix := fmt.Sprintf("Use a replication factor of at most %d, or add brokers to the cluster.", brokers)
		return nil, tooFewBrokers(replication, brokers, cl.withCordons(fix))
	}
	if replication > possible {
		return nil, kafkaerr.New(kerr.InvalidReplicationFactor, tooManyReplicas, replication, possible)
	}
	return ring.filled(cl.spares(), replication).assign(0, partitions, replication, cl.start), nil
}

// tooManyReplicas says that Config.MaxReplication is exceeded.
const tooManyReplicas = "Partitions with %d replicas cannot be created: this controller allows at most %d."

// checkReplicable asks Placement.CheckReplicable about a new topic with so many replicas.
func (c *Placement) checkReplicable(n *controller.NewTopic, own map[string]string, replicas int) error {
	if replicas == 1 || c.CheckReplicable == nil {
		return nil
	}
	switch err := c.CheckReplicable(n.Name, own); {
	case err == nil:
		return nil
	case len(n.Assignment) > 0:
		return kafkaerr.New(kerr.InvalidReplicaAssignment, "%v", err)
	default:
		return kafkaerr.New(kerr.InvalidReplicationFactor, "%v", err)
	}
}

// replicas is how many a partition can have with so many brokers.
func (c *Placement) replicas(brokers int) int {
	if c.maxReplication > 0 {
		return min(brokers, int(c.maxReplication))
	}
	return brokers
}

func tooManyPartitions() error {
	return kafkaerr.New(kerr.PolicyViolation, "Excessively large number of partitions per request.")
}

func tooFewBrokers(replication, brokers int, fix string) error {
	return kafkaerr.New(kerr.InvalidReplicationFactor, "Unable to replicate the partition %d time(s): The target replication "+
		"factor of %[1]d cannot be reached because only %d broker(s) are registered. %s", replication, brokers, fix)
}

func planManual(cl *planInput, n *controller.NewTopic) ([][]int32, error) {
	if n.Replication != -1 {
		return nil, kafkaerr.New(kerr.InvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1.")
	}
	if n.Partitions != -1 {
		return nil, kafkaerr.New(kerr.InvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
	}
	if len(n.Assignment) > maxPartitionsPerRequest {
		return nil, tooManyPartitions()
	}
	byNumber := make(map[int32][]int32, len(n.Assignment))
	width := len(n.Assignment[0].Replicas)
	for _, a := range n.Assignment {
		if _, ok := byNumber[a.Partition]; ok {
			return nil, kafkaerr.New(kerr.InvalidReplicaAssignment, "Found multiple manual partition assignments for partition %d", a.Partition)
		}
		if err := cl.checkChosen(a.Replicas, width); err != nil {
			return nil, err
		}
		if n := cl.conf.replicas(len(a.Replicas)); len(a.Replicas) > n {
			return nil, kafkaerr.New(kerr.InvalidReplicaAssignment, tooManyReplicas, len(a.Replicas), n)
		}
		byNumber[a.Partition] = a.Replicas
	}
	replicas := make([][]int32, len(n.Assignment))
	for i := range replicas {
		r, ok := byNumber[int32(i)]
		if !ok {
			return nil, kafkaerr.New(kerr.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		replicas[i] = slices.Clone(r)
	}
	return replicas, nil
}

// checkReplicas checks the replicas that someone chose for one partition; width is how many the others have.
func (cl *planInput) checkReplicas(replicas []int32, width int) error {
	if len(replicas) == 0 {
		return kafkaerr.New(kerr.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list. "+
			"Name at least one broker for each partition.")
	}
	sorted := slices.Sorted(slices.Values(replicas))
	for i, id := range sorted {
		if !slices.Contains(cl.brokers, id) && !slices.Contains(cl.unavailable, id) {
			return kafkaerr.New(kerr.InvalidReplicaAssignment, "The manual partition assignment includes broker %d, but no such broker is registered. "+
				"Start it, or choose among the live brokers %v.", id, cl.brokers)
		}
		if i > 0 && sorted[i-1] == id {
			return kafkaerr.New(kerr.InvalidReplicaAssignment, "The manual partition assignment includes the broker %d more than once. "+
				"Put each replica on a different broker.", id)
		}
	}
	if len(replicas) != width {
		return kafkaerr.New(kerr.InvalidReplicaAssignment, "The manual partition assignment includes a partition with %d replica(s), but this is not consistent with previous partitions, which have %d replica(s). "+
			"Give all partitions the same number.",
			len(replicas), width)
	}
	return nil
}
