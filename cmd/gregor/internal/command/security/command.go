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
	// ContainerDataDirs returns the broker's log.dirs in gregor's image, and "" elsewhere. It warns if the folder for
	// the command's output would be deleted with the container.
	ContainerDataDirs(output string) (string, error)
}

// Command returns "gregor security".
func Command(streams terminal.Streams, settings Settings) *cobra.Command {
	c := &cobra.Command{Use: "security", Short: "Set up TLS and SASL; manage users, ACLs and quotas"}
	return usage.Parent(c, initCommand(streams, settings), checkCommand(streams, settings), renewCommand(streams))
}
