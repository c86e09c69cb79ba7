package user

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/connect/clientconfig"
	"gregor/cmd/gregor/internal/term/terminal"
)

// clientFile is the flags that ask for the new user's client.properties.
type clientFile struct {
	path, server string
	overwrite    bool
}

func (c *clientFile) addFlags(command *cobra.Command) {
	f := command.Flags()
	f.StringVar(&c.path, "client-file", "", "write the user's client.properties to `FILE`, which only you can read")
	f.StringVar(&c.server, "client-server", "",
		"the listener for that file, as `SASL_SSL://HOST:PORT` (default: that of this command)")
	f.BoolVar(&c.overwrite, "overwrite", false, "replace the file of --client-file if it exists")
}

func (c *clientFile) check(command *cobra.Command) error {
	if c.path == "" && slices.ContainsFunc([]string{"client-file", "client-server", "overwrite"}, command.Flags().Changed) {
		return errors.New("--client-file is empty or missing; give the path of the file to write")
	}
	return nil
}

// prepare writes the file under a temporary name. own is the command's connection, which is empty without a broker.
func (c *clientFile) prepare(own connect.Target, a account, secret string) (_ terminal.PrivateFile, warning string, _ error) {
	login := clientconfig.Login{
		Servers: own.Servers, Protocol: own.Config.Protocol(), User: a.Name, Password: secret,
		Mechanism: a.Mechanisms[len(a.Mechanisms)-1], // they are sorted, so this is the strongest
	}
	if own.Config.SASL != nil && slices.Contains(a.Mechanisms, own.Config.SASL.Name()) {
		login.Mechanism = own.Config.SASL.Name() // the listener may have no other
	}
	var err error
	switch {
	case c.server != "":
		login.Protocol, login.Servers, err = parseListener(c.server)
	case own.Config.SASL == nil:
		err = errors.New("this command does not use a listener at which the user can log in; " +
			"name one with --client-server SASL_SSL://HOST:PORT")
	}
	if err != nil {
		return terminal.PrivateFile{}, "", err
	}
	content, warning := own.Config.ForUser(login)
	draft, err := terminal.PreparePrivateFile(c.path, content, c.overwrite)
	if errors.Is(err, fs.ErrExist) {
		err = fmt.Errorf("%s exists; name another file, or add --overwrite", c.path)
	}
	return draft, warning, err
}

func parseListener(text string) (protocol string, servers []string, err error) {
	protocol, addresses, _ := strings.Cut(text, "://")
	servers = strings.Split(strings.ReplaceAll(addresses, protocol+"://", ""), ",")
	incomplete := func(address string) bool {
		host, port, _ := net.SplitHostPort(address)
		return host == "" || port == ""
	}
	protocol = strings.ToUpper(protocol)
	if protocol != "SASL_SSL" && protocol != "SASL_PLAINTEXT" || slices.ContainsFunc(servers, incomplete) {
		return "", nil, fmt.Errorf("--client-server %q: must be SASL_SSL://HOST:PORT or SASL_PLAINTEXT://HOST:PORT", text)
	}
	return protocol, servers, nil
}
