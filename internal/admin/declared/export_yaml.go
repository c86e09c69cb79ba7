package declared

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// fields is a map that keeps its order.
type fields []field

type field struct {
	key   string
	value any
}

func configOf(values map[string]string) (config fields) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		config = append(config, field{key, values[key]})
	}
	return config
}

func encode(root fields) ([]byte, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(nodeOf(root)); err != nil {
		return nil, err
	}
	err := encoder.Close()
	return out.Bytes(), err
}

func nodeOf(value any) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	switch value := value.(type) {
	case fields:
		n.Kind = yaml.MappingNode
		for _, f := range value {
			n.Content = append(n.Content, nodeOf(f.key), nodeOf(f.value))
		}
	case []fields:
		for _, entry := range value {
			n.Content = append(n.Content, nodeOf(entry))
		}
	case []string:
		n.Style = yaml.FlowStyle
		for _, text := range value {
			n.Content = append(n.Content, nodeOf(text))
		}
	case string:
		n.SetString(value)
		indented := strings.TrimLeft(value, " \t\n") != value // the library would indent such a block wrongly
		if indented || specialInOldYAML(value) {
			n.Style = yaml.DoubleQuotedStyle
		}
	default:
		n.Kind, n.Value = yaml.ScalarNode, fmt.Sprint(value)
	}
	return n
}

// specialInOldYAML reports whether YAML 1.1, which Helm and Ansible read, might not take a plain value for text. The
// library quotes only for YAML 1.2.
func specialInOldYAML(value string) bool {
	isBase60 := strings.Contains(value, ":") && strings.Trim(value, "+-0123456789_.:") == ""
	return isBase60 || slices.Contains([]string{"y", "n", "yes", "no", "on", "off", "=", "<<"}, strings.ToLower(value))
}
