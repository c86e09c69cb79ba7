package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// The variables that stand for the connection flags.
const (
	serverVariable  = "GREGOR_BOOTSTRAP_SERVER"
	fileVariable    = "GREGOR_COMMAND_CONFIG"
	ProfileVariable = "GREGOR_PROFILE"
)

// IsVariable reports whether an environment variable stands for a connection flag.
func IsVariable(name string) bool {
	return slices.Contains([]string{serverVariable, fileVariable, ProfileVariable}, name)
}

type environmentKey struct{}

// WithEnvironment returns the context for the root command, in which Options find these NAME=VALUE entries. They never
// read the process's own variables, so a test cannot be directed at the cluster of whoever runs it.
func WithEnvironment(ctx context.Context, environ []string) context.Context {
	return context.WithValue(ctx, environmentKey{}, environ)
}

func (o *Options) lookupEnv(name string) (value string, ok bool) {
	if o.command == nil || o.command.Root().Context() == nil {
		return "", false
	}
	environ, _ := o.command.Root().Context().Value(environmentKey{}).([]string)
	for _, entry := range environ {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value, true
		}
	}
	return "", false
}

// Getenv returns the value of one of the command's environment variables, or "".
func (o *Options) Getenv(name string) string {
	value, _ := o.lookupEnv(name)
	return value
}

// Profiles returns the directory of the user's profiles.
func (o *Options) Profiles() (ProfileDir, error) {
	return locateProfiles(o.Getenv("XDG_CONFIG_HOME"), cmp.Or(o.Getenv("HOME"), o.Getenv("USERPROFILE")))
}

// CompleteProfiles is a cobra.CompletionFunc for the names of profiles.
func (o *Options) CompleteProfiles(*cobra.Command, []string, string) (names []string, _ cobra.ShellCompDirective) {
	if dir, err := o.Profiles(); err == nil {
		names, _ = dir.Names()
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// Given reports whether the command line has a flag that names a cluster.
func (o *Options) Given() bool { return o.Servers != nil || o.ConfigFile != "" || o.profile != "" }

// choice is the client file that flags and variables select. All fields are empty if there is none.
type choice struct {
	path, profile string
	variable      string // that made the choice, or "" for a flag
}

func (o *Options) chooseFile() (choice, error) {
	file, hasFile := o.lookupEnv(fileVariable)
	_, hasServer := o.lookupEnv(serverVariable)
	// A profile is a whole connection. Its login must not go to the broker that a script names with -b.
	profile := o.Getenv(ProfileVariable)
	if o.Given() {
		profile = ""
	}
	switch {
	case o.ConfigFile != "" && o.profile != "":
		return choice{}, errors.New("-F and --profile both name a client file; give one")
	case o.ConfigFile != "":
		return choice{path: o.ConfigFile}, nil
	case o.profile != "":
		return o.chooseProfile(o.profile, "")
	case profile != "" && (hasFile || hasServer):
		return choice{}, fmt.Errorf("%s cannot be combined with %s or %s; unset one, or choose with --profile",
			ProfileVariable, serverVariable, fileVariable)
	case profile != "":
		return o.chooseProfile(profile, ProfileVariable)
	case hasFile && file == "": // a mistake in a script must not lead to a plaintext connection
		return choice{}, fmt.Errorf("%s is empty; give it the path of a file, or unset it", fileVariable)
	case hasFile:
		return choice{path: file, variable: fileVariable}, nil
	}
	return choice{}, nil
}

func (o *Options) chooseProfile(name, variable string) (c choice, err error) {
	c = choice{profile: name, variable: variable}
	dir, err := o.Profiles()
	if err == nil {
		c.path, err = dir.Find(name)
	}
	return c, err
}

// chooseServers also returns where they come from, unless that is plain from the command line. inFile are those of the
// chosen file, which rank with the flag or variable that chose it.
func (o *Options) chooseServers(c choice, inFile []string) (servers []string, origin string, err error) {
	value, hasVariable := o.lookupEnv(serverVariable)
	switch {
	case o.Servers != nil:
		return o.Servers, "", nil
	case c.profile != "" && len(inFile) == 0:
		return nil, "", fmt.Errorf("the profile %s names no broker; add bootstrap.servers to %s", c.profile, c.path)
	case c.profile != "":
		return inFile, "profile " + c.profile, nil
	case len(inFile) > 0 && (c.variable == "" || !hasVariable):
		return inFile, c.variable, nil
	case hasVariable && strings.Trim(value, ", ") == "":
		return nil, "", fmt.Errorf("%s is empty; give it HOST:PORT, or unset it", serverVariable)
	case hasVariable:
		return strings.Split(value, ","), serverVariable, nil
	}
	return []string{defaultServer}, "", nil
}
