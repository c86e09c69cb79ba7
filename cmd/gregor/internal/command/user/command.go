package user

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// Offline are the flags that name a broker's own settings.
type Offline interface {
	AddFlags(c *cobra.Command)
	// Given reports whether one of the flags was used.
	Given() bool
	Tools() (*broker.MetadataTools, error)
}

type session struct {
	*admin.Session
	offline Offline
}

// account is a user in the output.
type account struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
	Password   string   `json:"password,omitempty"` // only if it was generated and is in no file
	ClientFile string   `json:"client_file,omitempty"`
	// Rights has sentences about the ACLs and quotas of a user who is created.
	Rights []string `json:"rights,omitempty"`
}

// Command returns "gregor security user".
func Command(streams terminal.Streams, offline Offline) *cobra.Command {
	c := &cobra.Command{
		Use:     "user",
		Aliases: []string{"users"},
		Short:   "Create, list and delete SCRAM users",
		Long: `Manages the users who log in with SCRAM, through a running broker. With --config,
--data-dir or --zookeeper it works on the metadata itself instead, which needs no
login. A broker without ZooKeeper must be stopped for that.`,
	}
	s := session{admin.NewSession(c, streams), offline}
	offline.AddFlags(c)
	return usage.Parent(c, addCommand(s), listCommand(s), describeCommand(s), deleteCommand(s))
}

// run returns a RunE function that calls do with the store that the flags name.
func (s session) run(do func(context.Context, store, []string) error) func(*cobra.Command, []string) error {
	online := question.Run(s.Session, func(ctx context.Context, args []string) error {
		return do(ctx, cluster{s.Session}, args)
	})
	return func(c *cobra.Command, args []string) error {
		if !s.offline.Given() {
			return online(c, args)
		}
		if s.Connection.Given() {
			return errors.New("give either -b and -F for a running broker, or --config, --data-dir and --zookeeper " +
				"for the metadata of a stopped one")
		}
		tools, err := s.offline.Tools()
		if err != nil {
			return err
		}
		return do(c.Context(), metadata{tools}, args)
	}
}

func addCommand(s session) *cobra.Command {
	c := &cobra.Command{
		Use:        "create NAME",
		Aliases:    []string{"add"},
		SuggestFor: []string{"set", "passwd"},
		Short:      "Create a user, or change its password",
		Long: `Adds a user. On a terminal it asks for the password; otherwise it reads one line from
standard input. If the broker has an authorizer, grant access with gregor security acl create.
With --replace, the connections that logged in with another password are closed.`,
		Example: `  gregor security user create alice -F admin.properties
  gregor security user create alice -F admin.properties --generate --replace
  gregor security user create alice -F admin.properties --generate --client-file alice.properties
  gregor security user create admin --config server.properties --password-file admin.password`,
		Args: usage.Args,
	}
	f := c.Flags()
	file := f.String("password-file", terminal.Stdin, "`FILE` with the password, or - for standard input")
	generate := f.Bool("generate", false, "make a random password, and print it unless there is a --client-file")
	replace := f.Bool("replace", false, "if the user exists, replace its password")
	wanted := f.StringSlice("mechanism", slices.Sorted(maps.Keys(mechanisms())), "the mechanisms that the password is for")
	force := question.AddForceFlag(c)
	c.MarkFlagsMutuallyExclusive("password-file", "generate")
	var output clientFile
	output.addFlags(c)
	var a account
	var secret string
	c.PreRunE = func(_ *cobra.Command, args []string) (err error) { // a prompt must not count against --timeout
		if err := output.check(c); err != nil {
			return err
		}
		if a, err = newAccount(args[0], *wanted); err != nil {
			return err
		}
		if err := changes.CheckUserManageable(a.Name); err != nil {
			s.Warnf("%v", err)
		}
		if *generate {
			secret = terminal.GeneratePassword()
			a.Password = secret
		} else if secret, err = terminal.ReadPassword(*file, s.Streams); err != nil {
			return fmt.Errorf("%w, or use --generate", err)
		}
		return nil
	}
	c.RunE = s.run(func(ctx context.Context, users store, _ []string) error {
		add := func() (string, error) { return s.add(ctx, users, &a, secret, *replace, *force) }
		if output.path != "" {
			return s.addWithFile(add, output, &a, secret)
		}
		done, err := add()
		if err != nil {
			return err
		}
		return s.printAdded(a, done)
	})
	return c
}

func newAccount(name string, wanted []string) (account, error) {
	if err := changes.CheckUserName(name); err != nil {
		return account{}, err
	}
	wanted = admin.Unique(strings.Split(strings.ToUpper(strings.Join(wanted, ",")), ","))
	for _, m := range wanted {
		if _, ok := mechanisms()[m]; !ok {
			return account{}, fmt.Errorf("--mechanism %q: must be SCRAM-SHA-256 or SCRAM-SHA-512; the users of PLAIN "+
				"are in the broker's JAAS settings", m)
		}
	}
	return account{Name: name, Mechanisms: wanted}, nil
}

// add returns a sentence that says what it did, and sets the rights of a new user.
func (s session) add(ctx context.Context, users store, a *account, secret string, replace, force bool) (string, error) {
	existing, err := users.list(ctx, a.Name)
	if neverStarted(err) {
		s.Warnf("no broker has used this metadata yet; if you meant an existing broker, check --config or --data-dir")
	} else if err != nil {
		return "", err
	}
	had, done := existing[a.Name], "Added the user %s."
	if len(had) > 0 {
		if done = "Changed the password of %s."; !replace {
			return "", fmt.Errorf("the user %s exists; to change its password, add --replace", a.Name)
		}
		s.AnnounceCluster(false)
		change := protocol.AccessChange{SetPasswords: changes.NewCredentials(passwordsOf(a.Name, secret, a.Mechanisms))}
		verdict, err := question.JudgeAccess(ctx, s.Session, change, force)
		if err != nil {
			return "", err
		}
		s.WarnAll(verdict.Warnings)
	} else if s.Client != nil {
		held, err := s.holdingsOf(ctx, a.Name)
		if err != nil {
			return "", err
		}
		a.Rights = held.Rights()
	}
	if err := users.set(ctx, a.Name, secret, a.Mechanisms, had); err != nil {
		return "", err
	}
	for _, mechanism := range had {
		if !slices.Contains(a.Mechanisms, mechanism) {
			s.Warnf("%s can no longer log in with %s, because --mechanism does not list it; "+
				"to keep both mechanisms, repeat the command without that flag", a.Name, mechanism)
		}
	}
	return fmt.Sprintf(done, a.Name), nil
}

// addWithFile writes the file before it calls add, and gives the file its name afterwards. So a path that cannot be
// written changes no password, and a refused change leaves no file.
func (s session) addWithFile(add func() (string, error), output clientFile, a *account, secret string) error {
	var own connect.Target
	if !s.offline.Given() {
		own, _ = s.Connection.Target() // the command has connected with it
	}
	draft, warning, err := output.prepare(own, *a, secret)
	if err != nil {
		return err
	}
	defer draft.Discard()
	done, err := add()
	if err != nil {
		return err
	}
	if err := draft.Publish(); err != nil {
		return errors.Join(s.printAdded(*a, done), err) // a generated password would otherwise be lost
	}
	if warning != "" {
		s.Warnf("%s: %s", output.path, warning)
	}
	a.Password, a.ClientFile = "", output.path
	return s.printAdded(*a, done)
}

func (s session) printAdded(a account, done string) error {
	return s.Print(a, func(p *terminal.Page) {
		p.Linef("%s", done)
		if a.Password != "" {
			p.Linef("Its password cannot be shown again: %s", a.Password)
		}
		if a.ClientFile != "" {
			p.Linef("Its settings and password are in %s.", a.ClientFile)
		}
		for _, sentence := range a.Rights {
			p.Linef("%s", sentence)
		}
	})
}

func listCommand(s session) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the users with their mechanisms",
		Example: `  gregor security user list -F admin.properties
  gregor security user list --config server.properties`,
		Args: usage.Args,
		RunE: s.run(func(ctx context.Context, users store, _ []string) error {
			existing, err := users.list(ctx)
			if err != nil {
				return err
			}
			all := accounts(existing, slices.Sorted(maps.Keys(existing)))
			return s.Print(all, table(all))
		}),
	}
}

func describeCommand(s session) *cobra.Command {
	return &cobra.Command{
		Use:     "describe NAME",
		Short:   "Show the mechanisms of a user",
		Example: "  gregor security user describe alice -F admin.properties",
		Args:    usage.Args,
		RunE: s.run(func(ctx context.Context, users store, names []string) error {
			existing, err := users.list(ctx, names...)
			if err != nil {
				return err
			}
			if len(existing[names[0]]) == 0 {
				return unknownUser(names[0], existing)
			}
			found := accounts(existing, names)
			return s.Print(found[0], table(found))
		}),
	}
}

func unknownUser(name string, existing map[string][]string) error {
	hint := usage.SuggestOr(name, slices.Sorted(maps.Keys(existing)),
		advice.Textf("; %s shows the users", advice.Command("security user list")))
	return advice.Errorf("the user %s does not exist%s", name, hint)
}

func accounts(existing map[string][]string, names []string) []account {
	all := make([]account, len(names))
	for i, name := range names {
		all[i] = account{Name: name, Mechanisms: existing[name]}
	}
	return all
}

func table(all []account) func(*terminal.Page) {
	return func(p *terminal.Page) {
		p.Row("USER", "MECHANISMS")
		for _, a := range all {
			p.Row(a.Name, a.Mechanisms)
		}
	}
}
