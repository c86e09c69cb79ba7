package usage

import (
	"errors"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Nest adds commands that bring all their own flags. They refuse the other flags of parent, which they would ignore.
func Nest(parent *cobra.Command, commands ...*cobra.Command) {
	for _, c := range commands {
		parent.PersistentFlags().VisitAll(func(f *pflag.Flag) {
			if c.Flag(f.Name) == nil {
				c.PersistentFlags().AddFlag(&pflag.Flag{Name: f.Name, Value: refused{}, Hidden: true})
			}
		})
		parent.AddCommand(c)
	}
}

// refused is the value of a flag that only hides an inherited one.
type refused struct{}

func (refused) String() string   { return "" }
func (refused) Type() string     { return "refused" }
func (refused) Set(string) error { return errors.New("this command has no such flag; leave it out") }

const originalKey = "original"

// Repeat nests c as another spelling of the command at the path original, such as "topic find".
func Repeat(parent *cobra.Command, original string, c *cobra.Command) {
	c.Annotations = map[string]string{originalKey: original}
	Nest(parent, c)
}

// Original returns the path that Repeat was given for c, or "" if c is no repetition.
func Original(c *cobra.Command) string { return c.Annotations[originalKey] }
