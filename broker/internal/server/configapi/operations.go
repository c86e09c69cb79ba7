package configapi

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/config"
)

// maxConfigValue is the longest value that Kafka stores, in bytes.
const maxConfigValue = 32767

// operation is a SET, DELETE, APPEND or SUBTRACT of one key.
type operation = kmsg.IncrementalAlterConfigsRequestResourceConfig

// describeKey returns the type and the effective value of a key, or nil if the key is unknown.
type describeKey func(key string) *config.Entry

// replacement returns the keys that AlterConfigs asks for.
func replacement(given []kmsg.AlterConfigsRequestResourceConfig) (configsync.Keys, error) {
	keys := make(configsync.Keys, len(given))
	for _, c := range given {
		if _, ok := keys[c.Name]; ok {
			return nil, duplicateKey()
		}
		if err := checkValue(c.Name, c.Value); err != nil {
			return nil, err
		}
		keys[c.Name] = *c.Value
	}
	return keys, nil
}

// applyOperations modifies keys as IncrementalAlterConfigs asks.
func applyOperations(keys configsync.Keys, ops []operation, describe describeKey) (configsync.Keys, error) {
	if len(api.Duplicates(ops, func(c *operation) string { return c.Name })) > 0 {
		return nil, duplicateKey()
	}
	for _, c := range ops {
		if c.Op == kmsg.IncrementalAlterConfigOpDelete {
			delete(keys, c.Name)
			continue
		}
		if err := checkValue(c.Name, c.Value); err != nil {
			return nil, err
		}
		value := *c.Value
		switch c.Op {
		case kmsg.IncrementalAlterConfigOpSet:
		case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
			e := describe(c.Name)
			if e == nil || e.Type != config.List {
				return nil,
					kafkaerr.New(kerr.InvalidConfig, "Can't %s to key %s because its type is not LIST.", c.Op, c.Name)
			}
			value = editList(e.Value, value, c.Op == kmsg.IncrementalAlterConfigOpAppend)
			if err := checkValue(c.Name, &value); err != nil {
				return nil, err
			}
		default:
			return nil, kafkaerr.New(kerr.InvalidRequest, "Unknown operation type %d for %s", int8(c.Op), c.Name)
		}
		keys[c.Name] = value
	}
	return keys, nil
}

func duplicateKey() error {
	return kafkaerr.New(kerr.InvalidRequest, "Error due to duplicate config keys")
}

func checkValue(key string, value *string) error {
	if value == nil {
		return kafkaerr.New(kerr.InvalidRequest, "Null value not supported for : %s", key)
	}
	if len(*value) > maxConfigValue {
		return kafkaerr.New(kerr.InvalidConfig, "The value of %s is longer than %d bytes.", key, maxConfigValue)
	}
	return nil
}

// editList adds items to a comma-separated list, or removes them from it.
func editList(list *string, items string, add bool) string {
	var have []string
	if list != nil {
		have = splitList(*list)
	}
	changed := splitList(items)
	isChanged := make(map[string]bool, len(changed))
	for _, item := range changed {
		isChanged[item] = true
	}
	if !add {
		have = slices.DeleteFunc(have, func(item string) bool { return isChanged[item] })
		return strings.Join(have, ",")
	}
	for _, item := range have {
		isChanged[item] = false
	}
	for _, item := range changed {
		if isChanged[item] {
			isChanged[item] = false
			have = append(have, item)
		}
	}
	return strings.Join(have, ",")
}

func splitList(list string) []string {
	var out []string
	for p := range strings.SplitSeq(list, ",") {
		if p = strings.TrimSpace(p); p != "" {
			out = append(out, p)
		}
	}
	return out
}
