package admin

import (
	"time"

	"github.com/spf13/cobra"

	changes "gregor/internal/admin"
)

// AddPositionFlag makes p a flag of c. A time without a zone is local time.
func AddPositionFlag(c *cobra.Command, p *changes.Position, name, shorthand, usage string) {
	c.Flags().VarP(positionValue{p}, name, shorthand, usage)
	words := cobra.FixedCompletions([]string{"start", "end"}, cobra.ShellCompDirectiveNoFileComp)
	_ = c.RegisterFlagCompletionFunc(name, words) // the flag exists
}

// positionValue implements pflag.Value.
type positionValue struct{ *changes.Position }

func (v positionValue) Set(text string) (err error) {
	*v.Position, err = changes.ParsePosition(text, time.Now())
	return err
}

func (positionValue) Type() string { return "position" }
