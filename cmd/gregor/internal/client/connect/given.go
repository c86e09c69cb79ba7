package connect

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/internal/problem/advice"
)

// GivenFlags returns the connection flags that the user gave to c, each after a space, for the commands that c
// suggests. Variables need no repeating, since they stay in the user's shell.
func GivenFlags(c *cobra.Command) (flags string) {
	f := c.Flags()
	if servers, err := f.GetStringSlice("bootstrap-server"); err == nil && len(servers) > 0 {
		flags = " -b " + advice.Word(strings.Join(servers, ","))
	}
	for _, names := range [][2]string{{"command-config", "-F"}, {"profile", "--profile"}} {
		if flag := f.Lookup(names[0]); flag != nil && flag.Changed {
			flags += " " + names[1] + " " + advice.Word(flag.Value.String())
		}
	}
	return flags
}

// remember makes flags that only call a function keep their values for GivenFlags.
func remember(f *pflag.FlagSet, names ...string) {
	for _, name := range names {
		flag := f.Lookup(name)
		flag.Value = &remembered{Value: flag.Value}
	}
}

type remembered struct {
	pflag.Value
	text string
}

func (r *remembered) String() string { return r.text }

func (r *remembered) Set(text string) error {
	r.text = text
	return r.Value.Set(text)
}
