package position

import (
	"time"

	"github.com/spf13/cobra"

	changes "gregor/internal/admin"
)

// AddFlag makes p a flag of c. A time without a zone is local time.
func AddFlag(c *cobra.Command, p *changes.Position, name, shorthand, usage string) {
	c.Flags().VarP(value{p}, name, shorthand, usage)
	words := cobra.FixedCompletions([]string{"start", "end"}, cobra.ShellCompDirectiveNoFileComp)
	_ = c.RegisterFlagCompletionFunc(name, words) // the flag exists
}

// value implements pflag.Value.
type value struct{ *changes.Position }

func (v value) Set(text string) (err error) {
	*v.Position, err = changes.ParsePosition(text, time.Now())
	return err
}

func (value) Type() string { return "position" }
