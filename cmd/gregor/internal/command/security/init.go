package security

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/config"
	"gregor/internal/files/ownership"
	"gregor/internal/problem/advice"
	"gregor/log/logdir"
	"gregor/log/mounts"
	"gregor/log/vfs"
)

// setup is one run of init.
type setup struct {
	initFlags
	streams    terminal.Streams
	settings   Settings
	dir        string
	workingDir string
	files      []file
	notes      []string // about the settings that new nodes have inherited
}

// file is a line of the output.
type file struct{ status, path, purpose string }

func initCommand(streams terminal.Streams, settings Settings) *cobra.Command {
	c := &cobra.Command{
		Use:        "init DIR",
		SuggestFor: []string{"setup", "create"},
		Short:      "Make certificates, a super user and the files for broker and clients",
		Long: `Writes what a broker with SASL_SSL and ACLs needs into DIR: a certificate authority, a
certificate, a server.properties, and client files for a super user, whom it adds to
the metadata. With --broker, it writes a directory for each node of a cluster, all with
the same authority and login. It keeps every file that exists, so you can repeat it
after an interruption, or to add a broker to a cluster.`,
		Example: `  gregor security init secure
  gregor security init /etc/gregor/secure --host kafka.example.com,10.0.0.5 --data-dir /var/lib/gregor
  gregor security init secure --broker 1=kafka1 --broker 2=kafka2 --broker 3=kafka3
  gregor security init secure --zookeeper zk1:2181/kafka --broker 1=kafka1 --broker 2=kafka2`,
		Args: usage.Args,
	}
	s := &setup{streams: streams, settings: settings}
	f := c.Flags()
	f.StringArrayVar(&s.hosts, "host", nil, "the broker's `NAMES` and IP addresses, with commas; clients are told the first (default localhost)")
	f.Uint16Var(&s.port, "port", 9093, "the port to listen on")
	f.StringVar(&s.user, "user", "admin", "the `NAME` of the super user")
	f.StringVar(&s.passwordFile, "password-file", "", "`FILE` with its password, or - for standard input (default: a random one)")
	f.StringVarP(&s.dataDir, "data-dir", "d", "", "the broker's data `DIR` (default ./gregor-data, in a cluster ./gregor-data-ID)")
	f.StringArrayVar(&s.brokers, "broker", nil, "`ID=HOST[:PORT]` of a broker in a cluster, and further names with commas; once for each")
	f.StringVarP(&s.zookeeper, "zookeeper", "z", "", "`HOST:PORT/PATH` of a running ZooKeeper, for a cluster without the built-in quorum")
	c.RunE = func(c *cobra.Command, args []string) error {
		s.dir = filepath.Clean(args[0])
		volume, err := settings.ContainerDataDirs(s.dir)
		if err != nil {
			return err
		}
		s.inContainer = volume != ""
		s.dataDir = cmp.Or(s.dataDir, volume)
		nodes, err := s.nodes(s.dir)
		if err != nil {
			return err
		}
		if err := s.run(c.Context(), nodes); err != nil {
			return err
		}
		return terminal.WritePage(streams.Out, func(p *terminal.Page) { s.show(p, nodes) })
	}
	return c
}

func (s *setup) run(ctx context.Context, nodes []node) (err error) {
	chosen, err := s.prepare(nodes)
	if err != nil {
		return err
	}
	authority, err := s.authority()
	if err != nil {
		return err
	}
	admin, err := s.choosePassword(s.user, chosen)
	if err != nil {
		return err
	}
	logins, peer := []login{admin}, login{}
	if len(s.brokers) > 0 {
		if peer, err = s.choosePassword(brokerUser, ""); err != nil {
			return err
		}
		logins = append(logins, peer)
	}
	var servers []string
	for _, n := range nodes {
		servers = append(servers, n.address())
	}
	bootstrap, trusted := strings.Join(servers, ","), s.absolute(s.path(authorityFile))
	inherited, err := s.readInheritance(nodes)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if err := s.certify(n, authority); err != nil {
			return err
		}
		settings := s.serverProperties(n) + s.clusterProperties(n, bootstrap, peer, admin)
		if !exists(filepath.Join(n.dir, serverFile)) {
			var notes []string
			settings, notes = inherited.addTo(settings, n, nodes)
			s.notes = append(s.notes, notes...)
		}
		if err := s.write(filepath.Join(n.dir, serverFile), settings, secretMode, "the broker's settings"); err != nil {
			return err
		}
	}
	for _, l := range logins {
		if err := s.register(ctx, l, nodes); err != nil {
			return err
		}
	}
	if err := s.write(s.javaFile(), clientProperties(bootstrap, trusted, admin), secretMode, "for gregor's commands and Java"); err != nil {
		return err
	}
	return s.write(s.kcatFile(), librdkafkaProperties(bootstrap, trusted, admin), secretMode, "for kcat and librdkafka")
}

// prepare creates the directory once the input is known to be usable. It returns the password that the user has chosen.
func (s *setup) prepare(nodes []node) (chosen string, err error) {
	if s.workingDir, err = os.Getwd(); err != nil {
		return "", err
	}
	if dir := s.absolute(s.dir); strings.ContainsFunc(dir, unicode.IsControl) {
		return "", fmt.Errorf("%q has a control character, which kcat's file cannot hold; choose another directory", dir)
	}
	if !filepath.IsAbs(s.dataDir) && strings.Contains(s.workingDir, ",") {
		return "", fmt.Errorf("log.dirs would take the comma in %s for a separator; give --data-dir an absolute path "+
			"without one", s.workingDir)
	}
	if s.passwordFile != "" {
		if chosen, err = terminal.ReadPassword(s.passwordFile, s.streams); err != nil {
			return "", err
		}
		if strings.TrimSpace(chosen) != chosen {
			return "", errors.New("the password starts or ends with a space, which kcat would drop; remove it")
		}
	}
	if err := mounts.Check(s.dataDirs(nodes[0])...); err != nil {
		return "", err
	}
	if err := s.checkIDs(nodes); err != nil {
		return "", err
	}
	// Whoever happens to own the working directory must not get the keys.
	var dataDirs []string
	if n, found := s.nodeWithData(nodes); found || s.dataDir != "" {
		dataDirs = s.dataDirs(n)
	}
	ownership.AdoptOrWarn(s.streams.Err, append(dataDirs, s.dir)...)
	return chosen, os.MkdirAll(s.dir, 0o755)
}

// checkIDs refuses a cluster in which no node could start on the data that this machine has.
func (s *setup) checkIDs(nodes []node) error {
	n, found := s.nodeWithData(nodes)
	if !found || len(s.brokers) == 0 {
		return nil
	}
	for _, dir := range s.dataDirs(n) {
		identity, err := logdir.IdentityOf(vfs.OS(), dir)
		if err != nil {
			return err
		}
		id := int(identity.BrokerID)
		if id >= 0 && !slices.ContainsFunc(nodes, func(n node) bool { return n.id == id }) {
			return fmt.Errorf("%s has the data of broker %d, and no --broker has that id; "+
				"name this machine with --broker %[2]d=HOST, or give another --data-dir", dir, id)
		}
	}
	return nil
}

func (s *setup) path(name string) string { return filepath.Join(s.dir, name) }
func (s *setup) javaFile() string        { return s.path(s.user + ".properties") }
func (s *setup) kcatFile() string        { return s.path(s.user + ".kcat.conf") }

func (s *setup) absolute(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(s.workingDir, path)
}

// write creates a file unless it exists, and notes which for the output.
func (s *setup) write(path, content string, mode fs.FileMode, purpose string) error {
	created, err := create(path, []byte(content), mode)
	if err != nil {
		return err
	}
	if old, err := os.ReadFile(path); err == nil && !bytes.Equal(old, []byte(content)) {
		purpose += "; it differs from what these flags would write"
	}
	s.note(created, path, purpose)
	return nil
}

func (s *setup) note(created bool, path, purpose string) {
	status := "kept"
	if created {
		status = "created"
	}
	s.files = append(s.files, file{status, path, purpose})
}

// passwordPaths returns the file of a user's password, and its name until the metadata has the user. So a later run
// neither needs the metadata, which a running broker has locked, nor brings back a user who has been deleted since.
func (s *setup) passwordPaths(user string) (final, pending string) {
	final = s.path(user + ".password")
	return final, final + ".pending"
}

// choosePassword returns the password of an earlier run, or else stores the chosen or a random one.
func (s *setup) choosePassword(user, chosen string) (l login, err error) {
	path, pending := s.passwordPaths(user)
	if !exists(path) {
		path = pending
		text := chosen
		if text == "" {
			text = terminal.GeneratePassword()
		}
		if _, err := create(path, []byte(text+"\n"), secretMode); err != nil {
			return l, err
		}
	}
	l.user = user
	if l.password, err = terminal.ReadPasswordFile(path); err == nil && chosen != "" && chosen != l.password {
		err = fmt.Errorf("%s has another password; leave out --password-file, and change the password afterwards "+
			"with gregor security user create --replace", path)
	}
	return l, err
}

// register adds a user to the metadata. A new cluster with the built-in quorum has none yet, and takes its users from
// its settings, but a single broker that is to become one of its nodes has.
func (s *setup) register(ctx context.Context, l login, nodes []node) error {
	final, pending := s.passwordPaths(l.user)
	created := !exists(final)
	if created {
		n, found := nodes[0], true
		if s.inQuorum() {
			n, found = s.nodeWithData(nodes)
		}
		if err := s.addUser(ctx, l, filepath.Join(n.dir, serverFile), found); err != nil {
			return err
		}
		if err := os.Rename(pending, final); err != nil {
			return err
		}
	}
	s.note(created, final, "the password of the super user "+l.user)
	return nil
}

// nodeWithData returns the first node that has run on this machine before, or else the first of all and false.
func (s *setup) nodeWithData(nodes []node) (node, bool) {
	for _, n := range nodes {
		for _, dir := range s.dataDirs(n) {
			if exists(filepath.Join(dir, "meta.properties")) {
				return n, true
			}
		}
	}
	return nodes[0], false
}

// addUser checks that a broker's file makes l a super user and, if store is true, adds l to the metadata that the file
// names. The file is read back, because the user may have added the settings for a secured ZooKeeper to it.
func (s *setup) addUser(ctx context.Context, l login, serverFile string, store bool) error {
	settings, err := config.ReadFile(serverFile)
	if err != nil {
		return err
	}
	if !slices.Contains(strings.Split(strings.ReplaceAll(settings.Values["super.users"], " ", ""), ";"), "User:"+l.user) {
		return fmt.Errorf("%s exists, and its super.users lacks User:%s; add that and repeat the command, or add "+
			"an ordinary user with gregor security user create", serverFile, l.user)
	}
	if !store {
		return nil
	}
	logger := slog.New(slog.NewTextHandler(s.streams.Err, &slog.HandlerOptions{Level: slog.LevelError}))
	tools := broker.MetadataTools{Layers: []config.Layer{settings}, Logger: logger}
	switch same, err := tools.EnsureUser(ctx, l.user, l.password); {
	case err != nil:
		return fmt.Errorf("cannot add the user %s with the settings in %s: %w\n"+
			"when that is corrected, repeat the command", l.user, serverFile, err)
	case !same:
		_, pending := s.passwordPaths(l.user)
		return fmt.Errorf("the metadata already has a user %s with another password; write that password "+
			"into %s and repeat the command", l.user, pending)
	}
	return nil
}

func (s *setup) show(p *terminal.Page, nodes []node) {
	for _, f := range s.files {
		p.Row(f.status, f.path, f.purpose)
	}
	p.Linef("")
	for _, note := range s.notes {
		p.Linef("%s", note)
	}
	for i, n := range nodes {
		collides := func(other node) bool { return other.hosts[0] == n.hosts[0] && other.dataDir == n.dataDir }
		if first := slices.IndexFunc(nodes, collides); first < i {
			p.Linef("Brokers %d and %d have the same host and data directory; change log.dirs in %s.",
				nodes[first].id, n.id, advice.Word(filepath.Join(n.dir, serverFile)))
		}
	}
	if len(s.brokers) == 0 {
		p.Linef("Start the broker:")
	} else {
		p.Linef("Copy each broker's directory to the same path on its machine, and start it there:")
	}
	for _, n := range nodes {
		p.Linef("  gregor serve --config %s", advice.Word(filepath.Join(n.dir, serverFile)))
	}
	p.Linef("Then connect with either of:")
	p.Linef("  kcat -F %s -L", advice.Word(s.kcatFile()))
	p.Linef("  gregor topic list -F %s", advice.Word(s.javaFile()))
}
