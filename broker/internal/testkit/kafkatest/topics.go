package kafkatest

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AutoCreate makes a topic through Metadata's auto creation, which has num.partitions partitions.
func (c *Client) AutoCreate(name string) {
	c.T.Helper()
	r := kmsg.NewPtrMetadataRequest()
	r.AllowAutoTopicCreation = true
	rt := kmsg.NewMetadataRequestTopic()
	rt.Topic = &name
	r.Topics = append(r.Topics, rt)
	resp := Do[*kmsg.MetadataResponse](c, 9, r)
	if resp.Topics[0].ErrorCode != 0 {
		c.T.Fatalf("creating %s: error %d", name, resp.Topics[0].ErrorCode)
	}
}

// NewTopic is a topic for CreateTopics with configuration keys and values in turn.
func NewTopic(name string, partitions int32, replication int16, config ...string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, replication
	for i := 0; i < len(config); i += 2 {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = config[i], &config[i+1]
		t.Configs = append(t.Configs, c)
	}
	return t
}

func CreateTopicsRequest(topics ...kmsg.CreateTopicsRequestTopic) *kmsg.CreateTopicsRequest {
	r := kmsg.NewPtrCreateTopicsRequest()
	r.Topics = topics
	return r
}

// CreateTopic makes one topic.
func (c *Client) CreateTopic(name string, partitions int32, config ...string) kmsg.CreateTopicsResponseTopic {
	c.T.Helper()
	t := Do[*kmsg.CreateTopicsResponse](c, 7, CreateTopicsRequest(NewTopic(name, partitions, 1, config...))).Topics[0]
	if t.ErrorCode != 0 {
		c.T.Fatalf("creating %s: error %d, %s", name, t.ErrorCode, Text(t.ErrorMessage))
	}
	return t
}

// DescribeTopic asks Metadata for a topic.
func (c *Client) DescribeTopic(name string) kmsg.MetadataResponseTopic {
	c.T.Helper()
	r := kmsg.NewPtrMetadataRequest()
	rt := kmsg.NewMetadataRequestTopic()
	rt.Topic = &name
	r.Topics = append(r.Topics, rt)
	return Do[*kmsg.MetadataResponse](c, 12, r).Topics[0]
}

func CreatePartitionsRequest(name string, count int32, assignment ...[]int32) *kmsg.CreatePartitionsRequest {
	r := kmsg.NewPtrCreatePartitionsRequest()
	t := kmsg.NewCreatePartitionsRequestTopic()
	t.Topic, t.Count = name, count
	for _, replicas := range assignment {
		a := kmsg.NewCreatePartitionsRequestTopicAssignment()
		a.Replicas = replicas
		t.Assignment = append(t.Assignment, a)
	}
	r.Topics = append(r.Topics, t)
	return r
}

// DeleteTopicsRequest names topics: a string is a name, 16 bytes are an id, nil is neither.
func DeleteTopicsRequest(topics ...any) *kmsg.DeleteTopicsRequest {
	r := kmsg.NewPtrDeleteTopicsRequest()
	for _, wanted := range topics {
		t := kmsg.NewDeleteTopicsRequestTopic()
		switch x := wanted.(type) {
		case string:
			t.Topic = &x
			r.TopicNames = append(r.TopicNames, x)
		case [16]byte:
			t.TopicID = x
		}
		r.Topics = append(r.Topics, t)
	}
	return r
}

// TopicMetadata is what Metadata says of a topic, without making it: "error", or leader:epoch:error of each partition.
func (c *Client) TopicMetadata(name string) string {
	c.T.Helper()
	r := kmsg.NewPtrMetadataRequest()
	rt := kmsg.NewMetadataRequestTopic()
	rt.Topic = &name
	r.Topics = append(r.Topics, rt)
	topic := Do[*kmsg.MetadataResponse](c, 9, r).Topics[0]
	if topic.ErrorCode != 0 {
		return kerr.ErrorForCode(topic.ErrorCode).(*kerr.Error).Message
	}
	var parts []string
	for _, p := range topic.Partitions {
		parts = append(parts, fmt.Sprint(p.Leader, ":", p.LeaderEpoch, ":", p.ErrorCode))
	}
	return strings.Join(parts, " ")
}

// Brokers are the addresses that Metadata gives.
func (c *Client) Brokers() string {
	c.T.Helper()
	var all []string
	for _, b := range Do[*kmsg.MetadataResponse](c, 12, kmsg.NewPtrMetadataRequest()).Brokers {
		all = append(all, fmt.Sprintf("%s:%d", b.Host, b.Port))
	}
	return strings.Join(all, ",")
}

func DescribeLogDirsRequest(topic string, partitions ...int32) *kmsg.DescribeLogDirsRequest {
	r := kmsg.NewPtrDescribeLogDirsRequest()
	if topic == "" {
		return r
	}
	rt := kmsg.NewDescribeLogDirsRequestTopic()
	rt.Topic, rt.Partitions = topic, partitions
	r.Topics = append(r.Topics, rt)
	return r
}

// LogDirs shows what DescribeLogDirs says of each directory: its last element, error, and partitions with sizes.
func (c *Client) LogDirs(version int16, r *kmsg.DescribeLogDirsRequest) string {
	c.T.Helper()
	var lines []string
	for _, d := range Do[*kmsg.DescribeLogDirsResponse](c, version, r).Dirs {
		line := fmt.Sprint(filepath.Base(d.Dir), " ", d.ErrorCode)
		if !filepath.IsAbs(d.Dir) {
			c.T.Errorf("%s is not absolute", d.Dir)
		}
		if known := version >= 4 && d.ErrorCode == 0; known != (d.TotalBytes > 0) || known != (d.UsableBytes > 0) || d.UsableBytes > d.TotalBytes {
			c.T.Errorf("v%d: %d of %d bytes are free", version, d.UsableBytes, d.TotalBytes)
		}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				line += fmt.Sprint(" ", t.Topic, "-", p.Partition, ":", p.Size, ":", p.OffsetLag, ":", p.IsFuture)
			}
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}
