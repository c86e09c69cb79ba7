package kafkatest

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const Altered = "0 <null>"

func ConfigOp(key string, kind kmsg.IncrementalAlterConfigOp, value string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	c.Name, c.Op = key, kind
	if kind != kmsg.IncrementalAlterConfigOpDelete {
		c.Value = &value
	}
	return c
}

// Operations, for short.
func Set(key, value string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	return ConfigOp(key, kmsg.IncrementalAlterConfigOpSet, value)
}

func Delete(key string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	return ConfigOp(key, kmsg.IncrementalAlterConfigOpDelete, "")
}

func Append(key, value string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	return ConfigOp(key, kmsg.IncrementalAlterConfigOpAppend, value)
}

func Subtract(key, value string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	return ConfigOp(key, kmsg.IncrementalAlterConfigOpSubtract, value)
}

func IncrementalAlterRequest(kind kmsg.ConfigResourceType, name string, ops ...kmsg.IncrementalAlterConfigsRequestResourceConfig) *kmsg.IncrementalAlterConfigsRequest {
	r := kmsg.NewPtrIncrementalAlterConfigsRequest()
	in := kmsg.NewIncrementalAlterConfigsRequestResource()
	in.ResourceType, in.ResourceName, in.Configs = kind, name, ops
	r.Resources = append(r.Resources, in)
	return r
}

// IncrementalAlter changes one resource and shows error and message.
func (c *Client) IncrementalAlter(kind kmsg.ConfigResourceType, name string, only bool, ops ...kmsg.IncrementalAlterConfigsRequestResourceConfig) string {
	c.T.Helper()
	r := IncrementalAlterRequest(kind, name, ops...)
	r.ValidateOnly = only
	got := Do[*kmsg.IncrementalAlterConfigsResponse](c, 1, r).Resources[0]
	return fmt.Sprintf("%d %s", got.ErrorCode, Text(got.ErrorMessage))
}

func AlterConfigsRequest(kind kmsg.ConfigResourceType, name string, keysAndValues ...string) *kmsg.AlterConfigsRequest {
	r := kmsg.NewPtrAlterConfigsRequest()
	in := kmsg.NewAlterConfigsRequestResource()
	in.ResourceType, in.ResourceName = kind, name
	for i := 0; i < len(keysAndValues); i += 2 {
		c := kmsg.NewAlterConfigsRequestResourceConfig()
		c.Name, c.Value = keysAndValues[i], &keysAndValues[i+1]
		in.Configs = append(in.Configs, c)
	}
	r.Resources = append(r.Resources, in)
	return r
}

// AlterConfigs replaces the keys of one resource and shows error and message.
func (c *Client) AlterConfigs(kind kmsg.ConfigResourceType, name string, only bool, keysAndValues ...string) string {
	c.T.Helper()
	r := AlterConfigsRequest(kind, name, keysAndValues...)
	r.ValidateOnly = only
	got := Do[*kmsg.AlterConfigsResponse](c, 2, r).Resources[0]
	return fmt.Sprintf("%d %s", got.ErrorCode, Text(got.ErrorMessage))
}

// Kinds of resources, for short.
const (
	TopicResource  = kmsg.ConfigResourceTypeTopic
	BrokerResource = kmsg.ConfigResourceTypeBroker
)

func DescribeConfigsRequest(kind kmsg.ConfigResourceType, name string, keys ...string) *kmsg.DescribeConfigsRequest {
	r := kmsg.NewPtrDescribeConfigsRequest()
	in := kmsg.NewDescribeConfigsRequestResource()
	in.ResourceType, in.ResourceName, in.ConfigNames = kind, name, keys
	r.Resources = append(r.Resources, in)
	return r
}

// Config shows a key as "value source [synonyms]", "" when it is not in the response.
func (c *Client) Config(kind kmsg.ConfigResourceType, name, key string) string {
	c.T.Helper()
	r := DescribeConfigsRequest(kind, name, key)
	r.IncludeSynonyms = true
	resp := Do[*kmsg.DescribeConfigsResponse](c, 4, r).Resources[0]
	if resp.ErrorCode != 0 {
		c.T.Fatalf("describing %s: error %d %s", name, resp.ErrorCode, Text(resp.ErrorMessage))
	}
	if len(resp.Configs) == 0 {
		return ""
	}
	got := resp.Configs[0]
	out := fmt.Sprintf("%s %d", Text(got.Value), got.Source)
	for _, s := range got.ConfigSynonyms {
		out += fmt.Sprintf(" %s=%s/%d", s.Name, Text(s.Value), s.Source)
	}
	return out
}

// FeatureUpdate is one change of transaction.version.
func FeatureUpdate(level int16, downgrade bool, kind int8) kmsg.UpdateFeaturesRequestFeatureUpdate {
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature, u.MaxVersionLevel, u.AllowDowngrade, u.UpgradeType = "transaction.version", level, downgrade, kind
	return u
}
