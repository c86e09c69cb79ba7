package cluster

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// fakeCluster answers the administrative requests as a cluster would, and lets a test decide when moves finish. Its
// brokers have the IDs 1 to n, and broker 1 is the controller.
type fakeCluster struct {
	cluster, replicas clitest.Command

	mu         sync.Mutex
	listeners  map[int32]net.Listener // of the registered brokers
	racks      map[int32]*string
	partitions map[placement.ID]*fakePartition
	configs    map[string]map[string]string // by topic name or broker ID
	submitted  []string                     // the topic of each accepted move, and "|" wherever a client has waited
	lagging    bool                         // only the controller knows the topics
	quorum     *fakeQuorum                  // nil as on ZooKeeper
	problems   map[int32]problem.List       // nil as on Apache Kafka
	// onList is called when a client lists moves that are in progress. At first it finishes them.
	onList func()
}

type fakePartition struct {
	leader                int32
	replicas, isr, target []int32 // target is nil unless the partition is moving
}

func (p *fakePartition) all() []int32 {
	return append(slices.Clone(p.target), minus(p.replicas, p.target)...)
}

func minus(a, b []int32) []int32 { return placement.Move{From: b, To: a}.Added() }

func startFake(t *testing.T, brokers int32) *fakeCluster {
	f := &fakeCluster{
		listeners: map[int32]net.Listener{}, racks: map[int32]*string{},
		partitions: map[placement.ID]*fakePartition{}, configs: map[string]map[string]string{},
	}
	f.onList = f.finishMoves
	for id := int32(1); id <= brokers; id++ {
		listener := clitest.Listen(t)
		f.listeners[id] = listener
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				go f.serve(conn, id)
			}
		}()
	}
	flags := []string{"-b", f.listeners[1].Addr().String(), "--timeout", "1m"}
	f.cluster = clitest.Command{T: t, Build: Command, Flags: flags}
	f.replicas = clitest.Command{T: t, Build: ReplicasCommand, Flags: flags}
	return f
}

// with runs a step of the test that reads or changes the cluster.
func (f *fakeCluster) with(step func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	step()
}

func (f *fakeCluster) addTopic(name string, minISR string, assignment ...[]int32) {
	f.with(func() {
		f.configs[name] = map[string]string{"min.insync.replicas": minISR}
		for i, replicas := range assignment {
			id := placement.ID{Topic: name, Partition: int32(i)}
			f.partitions[id] = &fakePartition{leader: replicas[0], replicas: replicas, isr: replicas}
		}
	})
}

// stop unregisters a broker. The last member of an ISR stays in it.
func (f *fakeCluster) stop(id int32) {
	f.with(func() {
		delete(f.listeners, id)
		for _, p := range f.partitions {
			if rest := minus(p.isr, []int32{id}); len(rest) > 0 {
				p.isr, p.leader = rest, rest[0]
			} else {
				p.leader = -1
			}
		}
	})
}

func (f *fakeCluster) finishMoves() {
	f.submitted = append(f.submitted, "|")
	for _, p := range f.partitions {
		if p.target == nil {
			continue
		}
		if p.replicas, p.isr, p.target = p.target, p.target, nil; !slices.Contains(p.replicas, p.leader) {
			p.leader = p.replicas[0]
		}
	}
}

// throttles returns the settings of throttles as sorted lines of "name key=value", with short keys.
func (f *fakeCluster) throttles() string {
	var lines []string
	for name, values := range f.configs {
		for key, value := range values {
			if before, after, ok := strings.Cut(key, ".replication.throttled"); ok {
				lines = append(lines, name+" "+before+after+"="+value)
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func (f *fakeCluster) serve(conn net.Conn, broker int32) {
	defer conn.Close()
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		r := kbin.Reader{Src: make([]byte, size)}
		if _, err := io.ReadFull(conn, r.Src); err != nil {
			return
		}
		req := kmsg.RequestForKey(r.Int16())
		if req == nil {
			req = new(protocol.QuestionRequest)
		}
		req.SetVersion(r.Int16())
		out := kbin.AppendInt32(nil, r.Int32())
		if r.NullableString(); req.IsFlexible() {
			kmsg.SkipTags(&r)
		}
		if req.IsFlexible() && req.Key() != kmsg.ApiVersions.Int16() {
			out = append(out, 0)
		}
		if req.ReadFrom(r.Src) != nil {
			return
		}
		f.with(func() {
			resp := f.handle(req, broker)
			resp.SetVersion(req.GetVersion())
			out = resp.AppendTo(out)
		})
		if _, err := conn.Write(kbin.AppendBytes(nil, out)); err != nil {
			return
		}
	}
}

func (f *fakeCluster) handle(req kmsg.Request, broker int32) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		resp := f.metadata(req)
		if f.lagging && broker != 1 {
			resp.Topics = nil
		}
		return resp
	case *kmsg.AlterPartitionAssignmentsRequest:
		return f.reassign(req)
	case *kmsg.ListPartitionReassignmentsRequest:
		return f.listMoves()
	case *kmsg.ElectLeadersRequest:
		return f.elect(req)
	case *kmsg.DescribeLogDirsRequest:
		return f.logDirs(broker)
	case *kmsg.DescribeConfigsRequest:
		return f.describeConfigs(req)
	case *kmsg.IncrementalAlterConfigsRequest:
		return f.alterConfigs(req)
	case *protocol.QuestionRequest:
		body, _ := json.Marshal(f.problems[broker])
		return &protocol.QuestionResponse{Body: body}
	case *kmsg.DescribeQuorumRequest:
		return f.quorum.describe(broker)
	case *kmsg.UnregisterBrokerRequest:
		if req.BrokerID == broker { // it stops before it can respond
			return &kmsg.UnregisterBrokerResponse{ErrorCode: kerr.RequestTimedOut.Code}
		}
		return f.quorum.remove(req.BrokerID)
	}
	resp := kmsg.NewPtrApiVersionsResponse()
	if f.quorum != nil {
		resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{
			{ApiKey: kmsg.DescribeQuorum.Int16(), MaxVersion: 2}, {ApiKey: kmsg.UnregisterBroker.Int16()},
		}
	}
	if f.problems != nil {
		resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: protocol.QuestionKey})
	}
	for key, version := range map[kmsg.Key]int16{
		kmsg.ApiVersions: req.MaxVersion(), kmsg.Metadata: 9, kmsg.AlterPartitionAssignments: 0, kmsg.ElectLeaders: 2,
		kmsg.ListPartitionReassignments: 0, kmsg.DescribeLogDirs: 2, kmsg.DescribeConfigs: 4,
		kmsg.IncrementalAlterConfigs: 1,
		kmsg.Produce:                 3, // without it, the client also sends requests that are not listed
	} {
		resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
	}
	return resp
}

func (f *fakeCluster) metadata(req *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	resp := &kmsg.MetadataResponse{ClusterID: new("fake"), ControllerID: 1}
	for id, listener := range f.listeners {
		resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{
			NodeID: id, Host: "127.0.0.1", Port: int32(listener.Addr().(*net.TCPAddr).Port), Rack: f.racks[id],
		})
	}
	topics := map[string]kmsg.MetadataResponseTopic{}
	for _, t := range req.Topics {
		topics[*t.Topic] = kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: kerr.UnknownTopicOrPartition.Code}
	}
	for id, p := range f.partitions {
		if t, asked := topics[id.Topic]; asked || req.Topics == nil {
			topics[id.Topic] = kmsg.MetadataResponseTopic{
				Topic: &id.Topic, IsInternal: strings.HasPrefix(id.Topic, "__"),
				Partitions: append(t.Partitions, kmsg.MetadataResponseTopicPartition{
					Partition: id.Partition, Leader: p.leader, Replicas: p.all(), ISR: p.isr,
				}),
			}
		}
	}
	resp.Topics = slices.Collect(maps.Values(topics))
	return resp
}

func (f *fakeCluster) reassign(req *kmsg.AlterPartitionAssignmentsRequest) kmsg.Response {
	resp := &kmsg.AlterPartitionAssignmentsResponse{}
	for _, t := range req.Topics {
		result := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			r := kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: p.Partition}
			if t.Topic == "rejected" {
				r.ErrorCode, r.ErrorMessage = kerr.InvalidReplicaAssignment.Code, new("Not this one.")
			} else {
				f.partitions[placement.ID{Topic: t.Topic, Partition: p.Partition}].target = p.Replicas
				f.submitted = append(f.submitted, t.Topic)
			}
			result.Partitions = append(result.Partitions, r)
		}
		resp.Topics = append(resp.Topics, result)
	}
	return resp
}

func (f *fakeCluster) listMoves() kmsg.Response {
	resp := &kmsg.ListPartitionReassignmentsResponse{}
	for id, p := range f.partitions {
		if p.target != nil {
			resp.Topics = append(resp.Topics, kmsg.ListPartitionReassignmentsResponseTopic{
				Topic: id.Topic,
				Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{{
					Partition: id.Partition, Replicas: p.all(),
					AddingReplicas: minus(p.target, p.replicas), RemovingReplicas: minus(p.replicas, p.target),
				}},
			})
		}
	}
	if len(resp.Topics) > 0 {
		f.onList()
	}
	return resp
}

func (f *fakeCluster) elect(req *kmsg.ElectLeadersRequest) kmsg.Response {
	resp := &kmsg.ElectLeadersResponse{}
	for _, t := range req.Topics {
		result := kmsg.ElectLeadersResponseTopic{Topic: t.Topic}
		for _, n := range t.Partitions {
			r := kmsg.ElectLeadersResponseTopicPartition{Partition: n}
			switch p := f.partitions[placement.ID{Topic: t.Topic, Partition: n}]; {
			case req.ElectionType == 1:
				p.leader = p.replicas[slices.IndexFunc(p.replicas, func(id int32) bool { return f.listeners[id] != nil })]
				p.isr = []int32{p.leader}
			case p.leader == p.replicas[0]:
				r.ErrorCode = kerr.ElectionNotNeeded.Code
			default:
				p.leader = p.replicas[0]
			}
			result.Partitions = append(result.Partitions, r)
		}
		resp.Topics = append(resp.Topics, result)
	}
	return resp
}

// logDirs gives every replica 1 MiB, and a quarter of that while it is being added.
func (f *fakeCluster) logDirs(broker int32) kmsg.Response {
	topics := map[string]kmsg.DescribeLogDirsResponseDirTopic{}
	for id, p := range f.partitions {
		size := int64(1 << 20)
		if !slices.Contains(p.replicas, broker) {
			size /= 4
		}
		if slices.Contains(p.all(), broker) {
			partition := kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: id.Partition, Size: size}
			topics[id.Topic] = kmsg.DescribeLogDirsResponseDirTopic{
				Topic: id.Topic, Partitions: append(topics[id.Topic].Partitions, partition),
			}
		}
	}
	dir := kmsg.DescribeLogDirsResponseDir{Dir: "/data", Topics: slices.Collect(maps.Values(topics))}
	return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{dir}}
}

func (f *fakeCluster) describeConfigs(req *kmsg.DescribeConfigsRequest) kmsg.Response {
	resp := &kmsg.DescribeConfigsResponse{}
	for _, r := range req.Resources {
		result := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		source := kmsg.ConfigSourceDefaultConfig
		if r.ResourceName == "__transaction_state" {
			source = kmsg.ConfigSourceDynamicTopicConfig
		}
		for key, value := range f.configs[r.ResourceName] {
			result.Configs = append(result.Configs,
				kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: &value, Source: source})
		}
		resp.Resources = append(resp.Resources, result)
	}
	return resp
}

func (f *fakeCluster) alterConfigs(req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	for _, r := range req.Resources {
		if f.configs[r.ResourceName] == nil {
			f.configs[r.ResourceName] = map[string]string{}
		}
		for _, c := range r.Configs {
			if delete(f.configs[r.ResourceName], c.Name); c.Op == kmsg.IncrementalAlterConfigOpSet {
				f.configs[r.ResourceName][c.Name] = *c.Value
			}
		}
	}
	return &kmsg.IncrementalAlterConfigsResponse{}
}
