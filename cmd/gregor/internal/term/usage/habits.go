package usage

import (
	"strings"

	"github.com/spf13/cobra"
)

// habitHint returns "; " and what to type in place of a flag of other Kafka tools, or "" if c has nothing for it.
func habitHint(c *cobra.Command, typed string) string {
	has := func(flag string) bool {
		f := c.Flags().Lookup(flag)
		return f != nil && f.Value != (refused{})
	}
	switch typed {
	case "from-beginning":
		if from := c.Flags().Lookup("from"); from != nil && from.Value.Type() == "position" {
			return "; use --from start"
		}
	case "topic":
		if strings.Contains(c.Use, "TOPIC") {
			return "; give the topic as an argument: " + c.UseLine()
		}
		if c.HasSubCommands() {
			return "; name a command first, as in: " + firstExample(c)
		}
	case "override":
		if has("set") {
			return "; use --set KEY=VALUE"
		}
	case "brokers", "broker-list", "port":
		if has("bootstrap-server") {
			return "; to connect to a broker, use -b HOST:PORT"
		}
		if has("listen") && typed == "port" {
			return "; use --listen PORT"
		}
	}
	for _, sub := range c.Commands() { // as in kafka-topics --create
		if sub.Name() == typed {
			return "; it is a command, as in: " + firstExample(sub)
		}
	}
	return ""
}

func firstExample(c *cobra.Command) string {
	first, _, _ := strings.Cut(c.Example, "\n")
	return strings.TrimSpace(first)
}
