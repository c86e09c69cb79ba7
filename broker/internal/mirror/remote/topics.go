package remote

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/controller"
	"gregor/internal/config/systemtopic"
)

const (
	metadataVersion = 12
	// topicsPerRequest keeps the responses about settings and rights small.
	topicsPerRequest = 500
)

// Topic is a topic of the source.
type Topic struct {
	Name    string
	ID      [16]byte // zero before Kafka 2.8
	Leaders []int32  // by partition; -1 for none
}

func metadataRequest(names []string) *kmsg.MetadataRequest {
	req := &kmsg.MetadataRequest{AllowAutoTopicCreation: false}
	if names != nil {
		req.Topics = make([]kmsg.MetadataRequestTopic, len(names))
		for i := range names {
			req.Topics[i].Topic = &names[i]
		}
	}
	return req
}

// Topics returns the named topics, or all for nil, as far as they exist and the link's user may describe them. It
// leaves out the source's internal topics.
func (c *Client) Topics(ctx context.Context, names []string) (map[string]Topic, error) {
	resp, err := request[*kmsg.MetadataResponse](ctx, c, anyBroker, metadataRequest(names), metadataVersion)
	if err == nil {
		err = c.learn(resp)
	}
	if err != nil {
		return nil, err
	}
	found := make(map[string]Topic, len(resp.Topics))
	for _, in := range resp.Topics {
		if in.ErrorCode != 0 || in.Topic == nil || in.IsInternal || len(in.Partitions) == 0 || !copyable(*in.Topic) {
			continue
		}
		t := Topic{*in.Topic, in.TopicID, slices.Repeat([]int32{-1}, len(in.Partitions))}
		for _, p := range in.Partitions {
			if p.Partition >= 0 && int(p.Partition) < len(t.Leaders) {
				t.Leaders[p.Partition] = p.Leader
			}
		}
		found[t.Name] = t
	}
	return found, nil
}

// HidesAny reports whether the link's user may not describe one of the topics, which need not exist.
func (c *Client) HidesAny(ctx context.Context, names []string) (bool, error) {
	resp, err := request[*kmsg.MetadataResponse](ctx, c, anyBroker, metadataRequest(names), metadataVersion)
	if err != nil {
		return false, err
	}
	denied := func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode == kerr.TopicAuthorizationFailed.Code }
	return slices.ContainsFunc(resp.Topics, denied), nil
}

func copyable(name string) bool {
	return controller.CheckName(name) == nil && !systemtopic.IsInternal(name)
}

// Deleted returns those of the topics that every broker of the source calls unknown. One broker may be out of date, and
// a listing also lacks the topics that the link's user may no longer describe.
func (c *Client) Deleted(ctx context.Context, names []string) ([]string, error) {
	brokers, unknown := 0, map[string]int{}
	err := c.eachBroker(func(broker int32, merge func(func())) error {
		resp, err := request[*kmsg.MetadataResponse](ctx, c, broker, metadataRequest(names), metadataVersion)
		if err != nil {
			return err
		}
		merge(func() {
			brokers++
			for _, t := range resp.Topics {
				if t.Topic != nil && t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
					unknown[*t.Topic]++
				}
			}
		})
		return nil
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return unknown[name] < max(brokers, 1) }), nil
}

// Settings is the effective values of some keys of a topic, or why they cannot be read.
type Settings struct {
	Values map[string]string
	Own    map[string]bool // the keys that are set on the topic itself
	Err    error
}

// Settings returns an entry for each of the topics. Without keys, it reads all.
func (c *Client) Settings(ctx context.Context, names, keys []string) (map[string]Settings, error) {
	found := make(map[string]Settings, len(names))
	for chunk := range slices.Chunk(names, topicsPerRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range chunk {
			found[name] = Settings{Err: kerr.UnknownTopicOrPartition}
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: keys,
			})
		}
		resp, err := request[*kmsg.DescribeConfigsResponse](ctx, c, anyBroker, req, 4)
		if err != nil {
			return nil, err
		}
		for _, r := range resp.Resources {
			if _, asked := found[r.ResourceName]; asked {
				found[r.ResourceName] = settingsOf(&r, keys, resp.Version)
			}
		}
	}
	return found, nil
}

func settingsOf(r *kmsg.DescribeConfigsResponseResource, keys []string, version int16) Settings {
	s := Settings{Values: map[string]string{}, Own: map[string]bool{}}
	s.Err = refusal(r.ErrorCode, "DESCRIBE_CONFIGS on topic "+r.ResourceName)
	for _, entry := range r.Configs {
		if entry.Value == nil || keys != nil && !slices.Contains(keys, entry.Name) {
			continue
		}
		s.Values[entry.Name] = *entry.Value
		if entry.Source == kmsg.ConfigSourceDynamicTopicConfig || version == 0 && !entry.IsDefault {
			s.Own[entry.Name] = true
		}
	}
	return s
}

// refusal returns the error for a code. For a denial it names the right that is missing.
func refusal(code int16, right string) error {
	switch code {
	case kerr.TopicAuthorizationFailed.Code, kerr.GroupAuthorizationFailed.Code, kerr.ClusterAuthorizationFailed.Code:
		return Denial(right)
	}
	return kerr.ErrorForCode(code)
}

// Denial is a right that the link's user lacks at the source.
type Denial string

func (d Denial) Error() string {
	return fmt.Sprintf("the link's user lacks %.400s at the source; add that ACL there", string(d))
}

// CheckReadable returns an error unless the link's user may read all the topics. A broker checks the right before it
// looks at the leader or the offset, so any broker can tell without sending a record.
func (c *Client) CheckReadable(ctx context.Context, names []string) error {
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = 1<<62, 1
	for chunk := range slices.Chunk(names, topicsPerRequest) {
		req := kmsg.NewPtrFetchRequest()
		req.ReplicaID, req.MaxBytes, req.SessionEpoch = -1, 1, -1
		for _, name := range chunk {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: name, Partitions: []kmsg.FetchRequestTopicPartition{p}})
		}
		resp, err := request[*kmsg.FetchResponse](ctx, c, anyBroker, req, 12)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			if len(t.Partitions) > 0 && t.Partitions[0].ErrorCode == kerr.TopicAuthorizationFailed.Code {
				return Denial("READ on topic " + t.Topic)
			}
		}
	}
	return nil
}
