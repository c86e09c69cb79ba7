package security

import (
	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// Settings are the flags that name a broker's own settings. They include --config.
type Settings interface {
	AddFlags(c *cobra.Command)
	Tools() (*broker.MetadataTools, error)
}

// Command returns "gregor security".
func Command(streams terminal.Streams, settings Settings) *cobra.Command {
	c := &cobra.Command{Use: "security", Short: "Set up TLS and SASL; manage users, ACLs and quotas"}
	return usage.Parent(c, initCommand(streams), checkCommand(streams, settings), renewCommand(streams))
}
