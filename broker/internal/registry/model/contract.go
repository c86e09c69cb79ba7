package model

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
)

// contract is the metadata and the rule set of a schema, which Confluent calls a data contract.
type contract struct {
	metadata struct {
		Tags       map[string][]string
		Properties map[string]string
		Sensitive  []string
	}
	ruleSet struct{ MigrationRules, DomainRules, EncodingRules []rule }
}

type rule struct {
	Name, Doc, Kind, Mode, Type, Expr, OnSuccess, OnFailure string

	Tags     []string
	Params   map[string]string
	Disabled bool
}

func (c *Content) contract() (k contract, err error) {
	if c.Metadata != nil {
		err = json.Unmarshal(c.Metadata, &k.metadata)
	}
	if c.RuleSet != nil {
		err = cmp.Or(err, json.Unmarshal(c.RuleSet, &k.ruleSet))
	}
	return k, err
}

// CheckContract refuses metadata or rules that clients and other registries could not read, or that ask for secrecy.
func (c *Content) CheckContract() error {
	k, err := c.contract()
	switch {
	case err != nil:
		return InvalidSchema.Errorf("metadata or ruleSet has the wrong form; both are objects, and properties and " +
			"params have strings as values")
	case len(k.metadata.Sensitive) > 0:
		return NotPermitted.Errorf("metadata.sensitive asks for properties to be stored encrypted, which gregor " +
			"does not do; leave those properties out")
	}
	return nil
}

func sortedSet(set []string) []string { return slices.Compact(slices.Sorted(slices.Values(set))) }

func sortedPairs(pairs map[string]string) (words []string) {
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		words = append(words, key, pairs[key])
	}
	return words
}

// metadataWords returns what the GUID covers of the metadata, in its order.
func (k *contract) metadataWords() (words []string) {
	for _, path := range slices.Sorted(maps.Keys(k.metadata.Tags)) {
		words = append(words, path)
		words = append(words, sortedSet(k.metadata.Tags[path])...)
	}
	return slices.Concat(words, sortedPairs(k.metadata.Properties), sortedSet(k.metadata.Sensitive))
}

// ruleWords is metadataWords for the rules.
func (k *contract) ruleWords() (words []string) {
	for _, r := range slices.Concat(k.ruleSet.MigrationRules, k.ruleSet.DomainRules, k.ruleSet.EncodingRules) {
		words = append(words, r.Name, r.Doc, r.Kind, r.Mode, r.Type)
		words = append(words, sortedSet(r.Tags)...)
		words = append(words, sortedPairs(r.Params)...)
		words = append(words, r.Expr, r.OnSuccess, r.OnFailure)
		if r.Disabled {
			words = append(words, "\x01")
		}
	}
	return words
}

// sameJSON ignores the order of members, and those that are null, false or empty, which only some clients send.
func sameJSON(a, b json.RawMessage) bool {
	if bytes.Equal(a, b) {
		return true
	}
	var x, y any
	_, _ = json.Unmarshal(a, &x), json.Unmarshal(b, &y) // each is valid or absent
	return reflect.DeepEqual(prune(x), prune(y))
}

func prune(value any) any {
	keep := true
	switch v := value.(type) {
	case bool:
		keep = v
	case []any:
		for i := range v {
			v[i] = prune(v[i])
		}
		keep = len(v) > 0
	case map[string]any:
		maps.DeleteFunc(v, func(_ string, member any) bool { return prune(member) == nil })
		keep = len(v) > 0
	}
	if !keep {
		return nil
	}
	return value
}

// Inherit takes the metadata and the rules of an earlier version, where c has none. Serializers send only the schema,
// and a rule such as encryption must not end with their next version.
func (c *Content) Inherit(earlier *Content) {
	if c.Metadata == nil {
		c.Metadata = earlier.Metadata
	}
	if c.RuleSet == nil {
		c.RuleSet = earlier.RuleSet
	}
}
