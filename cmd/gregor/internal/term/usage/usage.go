package usage

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/agnivade/levenshtein"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gregor/internal/problem/advice"
)

// Parent makes c a command that only holds subcommands, and returns it. Unless c has examples, it shows the first one
// of each subcommand.
func Parent(c *cobra.Command, subcommands ...*cobra.Command) *cobra.Command {
	c.Args = UnknownCommand
	c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
	c.AddCommand(subcommands...)
	if c.Example == "" {
		var examples []string
		for _, sub := range subcommands {
			first, _, _ := strings.Cut(sub.Example, "\n")
			examples = append(examples, first)
		}
		c.Example = strings.Join(examples, "\n")
	}
	return c
}

// UnknownCommand rejects any argument as a mistyped subcommand.
func UnknownCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	var names []string
	spellings := map[string]string{}
	for _, sub := range c.Commands() {
		spelling := sub.Name()
		if sub.Hidden {
			spelling = Original(sub)
		}
		if slices.Contains(sub.SuggestFor, args[0]) {
			return unknownCommand(c, args[0], didYouMean(spelling))
		}
		names, spellings[sub.Name()] = append(names, sub.Name()), spelling
	}
	return unknownCommand(c, args[0], didYouMean(spellings[closest(args[0], names)]))
}

func unknownCommand(parent *cobra.Command, typed, suggestion string) error {
	return fmt.Errorf("%q is not a command%s (%s --help lists them)", typed, suggestion, parent.CommandPath())
}

// Args checks the number of arguments against the command's Use line, in which an argument is NAME, [NAME] if it is
// optional, and NAME... if it can be repeated.
func Args(c *cobra.Command, args []string) error {
	names := strings.Fields(c.Use)[1:]
	switch {
	case len(args) < len(names) && !strings.HasPrefix(names[len(args)], "["):
		return fmt.Errorf("%s is missing; usage: %s", strings.TrimSuffix(names[len(args)], "..."), c.UseLine())
	case slices.Contains(args, ""):
		return fmt.Errorf("an argument is empty; usage: %s", c.UseLine())
	case len(args) > len(names) && !strings.Contains(c.Use, "..."):
		return fmt.Errorf("unexpected argument %q; usage: %s", args[len(names)], c.UseLine())
	}
	return nil
}

// RequireOne makes c fail with fix, before it connects, unless one of the flags is given. It sets c.PreRunE.
func RequireOne(c *cobra.Command, fix string, flags ...string) {
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		if slices.ContainsFunc(flags, c.Flags().Changed) {
			return nil
		}
		return fmt.Errorf("a flag is missing; %s (%s --help has examples)", fix, c.CommandPath())
	}
}

// FlagError adds the fix to the error for an unknown flag or a wrong value. It is meant for cobra's SetFlagErrorFunc.
func FlagError(c *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return fmt.Errorf("--%s %q: %s", invalid.GetFlag().Name, invalid.GetValue(), valueProblem(invalid))
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	if c.HasSubCommands() && c.Flags().NArg() > 0 {
		return UnknownCommand(c, c.Flags().Args()) // the flag belongs to the command that was mistyped
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value != (refused{}) {
			names = append(names, "--"+f.Name)
		}
	})
	typed := unknown.GetSpecifiedName()
	suggestion := cmp.Or(habitHint(c, typed), Suggest("--"+typed, names))
	return fmt.Errorf("%w%s (%s --help lists the flags)", err, suggestion, c.CommandPath())
}

// valueProblem says what to type instead of a value that a flag has refused.
func valueProblem(err *pflag.InvalidValueError) string {
	// For a single number, pflag does not pass on why it was refused.
	number, isNumber := new(big.Int).SetString(err.GetValue(), 0)
	switch kind := err.GetFlag().Value.Type(); {
	case errors.Is(err, strconv.ErrRange), isNumber && strings.HasPrefix(kind, "int"),
		isNumber && strings.HasPrefix(kind, "uint") && number.Sign() > 0:
		return "is out of range"
	case kind == "bool":
		return "must be true or false"
	case strings.HasPrefix(kind, "int"):
		return "must be a whole number"
	case strings.HasPrefix(kind, "uint"):
		return "must be a whole number, 0 or more"
	}
	return err.Unwrap().Error()
}

// maxTypedLength bounds the quadratic cost of comparing names. The name of a topic is shorter.
const maxTypedLength = 255

// Suggest returns "; did you mean NAME?" with the name that is most like typed, or "" if none is close.
func Suggest(typed string, names []string) string { return didYouMean(closest(typed, names)) }

// SuggestOr is Suggest with a hint for the case that no name is close.
func SuggestOr(typed string, names []string, hint advice.Text) advice.Text {
	if suggestion := Suggest(typed, names); suggestion != "" {
		return advice.Text{suggestion}
	}
	return hint
}

func closest(typed string, names []string) string {
	if typed == "" || len(typed) > maxTypedLength {
		return ""
	}
	typed = strings.ToLower(typed)
	limit := min(len(strings.TrimLeft(typed, "-"))/2, 2+len(typed)/12)
	best, bestDistance := "", limit+2
	for _, name := range names {
		distance := levenshtein.ComputeDistance(typed, strings.ToLower(name))
		if distance > limit && !strings.HasPrefix(name, typed) {
			continue
		}
		if distance = min(distance, limit+1); distance < bestDistance {
			best, bestDistance = name, distance
		}
	}
	return best
}

func didYouMean(name string) string {
	if name == "" {
		return ""
	}
	return "; did you mean " + name + "?"
}
