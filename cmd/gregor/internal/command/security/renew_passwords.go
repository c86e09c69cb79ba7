package security

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/connect/clientconfig"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/admin"
)

const requestTimeout = 30 * time.Second

// passwordChange is the old and the new password of a user.
type passwordChange struct{ user, old, next string }

// jaasOption returns an option of a JAAS line as it stands in a properties file.
func jaasOption(name, value string) string {
	return clientconfig.Escape(name + "=" + clientconfig.QuoteJAAS(value))
}

// in returns a function that changes the password in one option of a JAAS line.
func (c passwordChange) in(option string) func(string) string {
	return strings.NewReplacer(jaasOption(option, c.old), jaasOption(option, c.next)).Replace
}

// passwords changes the nodes' files before the metadata, because a node that has both passwords uses the right one.
func (r *renewal) passwords(ctx context.Context) error {
	var admins []passwordChange
	for _, e := range r.entries {
		if user, ok := strings.CutSuffix(e.Name(), ".password"); ok && user != brokerUser {
			c, err := r.beginChange(user, r.path(user+".properties"))
			if err != nil {
				return err
			}
			admins = append(admins, c)
		}
	}
	if len(admins) == 0 {
		return fmt.Errorf("%s has no super user's files, such as admin.password; put those of gregor security init back", r.dir)
	}
	all := admins
	if exists(r.path(brokerUser + ".password")) {
		peer, err := r.beginChange(brokerUser, r.nodeFiles()...)
		if err != nil {
			return err
		}
		// A copy of the whole file would undo what was set on the machine since, such as the retention or the backup.
		r.advice = "Step 1 of 2 is done; a broker that restarts waits for step 2. Copy the new password from " +
			"the sasl.jaas.config line into the server.properties on each machine, " + copyAndRepeat
		if err := r.editServers(peer, admins); err != nil || len(r.changed) > 0 {
			return err
		}
		all = append([]passwordChange{peer}, admins...)
	}
	r.advice = "The new passwords are in effect, and the old ones are refused."
	if err := r.storePasswords(ctx, all); err != nil {
		return err
	}
	for _, c := range all {
		if err := r.finishChange(c); err != nil {
			return err
		}
	}
	if all[0].user == brokerUser {
		return awaitLogins(ctx, r.path(admins[0].user+".properties"))
	}
	return nil
}

// nodeFiles returns the settings of the nodes, without those of the single broker that the cluster has grown from.
func (r *renewal) nodeFiles() []string {
	return slices.DeleteFunc(r.copies(serverFile), func(path string) bool { return path == r.path(serverFile) })
}

// beginChange chooses a user's next password, or returns that of an earlier run. The files must log in with either.
func (r *renewal) beginChange(user string, files ...string) (c passwordChange, err error) {
	c.user = user
	path := r.path(user + ".password")
	if c.old, err = terminal.ReadPasswordFile(path); err != nil {
		return c, err
	}
	if _, err := create(path+nextSuffix, []byte(terminal.GeneratePassword()+"\n"), secretMode); err != nil {
		return c, err
	}
	if c.next, err = terminal.ReadPasswordFile(path + nextSuffix); err != nil {
		return c, err
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return c, err
		}
		if !strings.Contains(c.in("password")(string(text)), jaasOption("password", c.next)) {
			return c, fmt.Errorf("%s does not have the password in %s; write the current password into both", file, path)
		}
	}
	return c, nil
}

// editServers also changes the initial users, so that a new cluster from these files matches the client files.
func (r *renewal) editServers(peer passwordChange, admins []passwordChange) error {
	return r.edit(r.nodeFiles(), "with the new password", func(text string) string {
		for _, c := range admins {
			text = c.in(initialUserOption(c.user))(text)
		}
		return peer.in("password")(text)
	})
}

// storePasswords logs in as the last user.
func (r *renewal) storePasswords(ctx context.Context, all []passwordChange) error {
	own := all[len(all)-1]
	path := r.path(own.user + ".properties")
	err := storeWith(ctx, path, all)
	if err == nil || errors.Is(err, errNotReloaded) {
		return err
	}
	// An earlier attempt may have changed the password without getting the response.
	if text, readErr := os.ReadFile(path); readErr == nil {
		defer os.Remove(path + nextSuffix)
		writeErr := os.WriteFile(path+nextSuffix, []byte(own.in("password")(string(text))), secretMode)
		if writeErr == nil && storeWith(ctx, path+nextSuffix, all) == nil {
			return nil
		}
	}
	return fmt.Errorf("cannot set the passwords with %s: %w\nwhen that is corrected, repeat the command", path, err)
}

func storeWith(ctx context.Context, clientFile string, all []passwordChange) error {
	options := &connect.Options{ConfigFile: clientFile, Timeout: requestTimeout}
	client, err := options.Client(ctx, question.ClientOptions()...)
	if err != nil {
		return err
	}
	defer client.Close()
	if peer := all[0]; peer.user == brokerUser {
		if err := checkReloaded(ctx, client); err != nil && !isInEffect(ctx, clientFile, peer) {
			return err
		}
	}
	var passwords []admin.Password
	for _, c := range all {
		for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
			passwords = append(passwords, admin.Password{User: c.user, Password: c.next, Mechanism: int8(m)})
		}
	}
	return options.Explain(admin.AlterUsers(ctx, client, question.Compare(client), passwords, nil))
}

func (r *renewal) finishChange(c passwordChange) error {
	clientFiles := slices.Concat(r.copies(c.user+".properties"), r.copies(c.user+".kcat.conf"))
	err := r.edit(clientFiles, "with the new password", func(text string) string {
		return strings.ReplaceAll(c.in("password")(text), "sasl.password="+c.old+"\n", "sasl.password="+c.next+"\n")
	})
	if err != nil {
		return err
	}
	return r.finish(r.path(c.user+".password"), "the password of the super user "+c.user)
}
