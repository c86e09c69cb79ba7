package declared

import (
	"cmp"
	"errors"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"gregor/internal/admin"
	"gregor/internal/admin/acls"
	"gregor/internal/admin/queues"
	"gregor/internal/files/textfile"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
)

// read adds the entries of one file to the state.
func (r *reader) read(in io.Reader, name string) error {
	r.name = name
	text, err := textfile.Read(in, maxFileBytes)
	if err != nil {
		return place(name).wrap(err)
	}
	roots, err := documents(text)
	if err != nil { // YAML allows tabs in lines that have no more than a comment, but the library does not
		text = regexp.MustCompile(`(?m)^ *\t[ \t]*(#.*)?$`).ReplaceAllString(text, "")
		roots, err = documents(text)
	}
	if err != nil {
		return r.syntaxError(text, err)
	}
	if len(roots) == 0 {
		return r.at(1).errorf("the file is empty; to declare nothing, write topics: []")
	}
	for _, root := range roots {
		file := r.entry(root, "the file", "topics", "queues", "schemas", "users", "acls", "quotas")
		file.each("topics", r.readTopic)
		file.each("queues", r.readQueue)
		file.each("schemas", r.readSchema)
		file.each("users", r.readUser)
		file.each("acls", r.readACL)
		file.each("quotas", r.readQuota)
	}
	return r.err
}

func (r *reader) readTopic(n *yaml.Node) {
	r.addTopic(r.entry(n, "a topic", "name", "partitions", "replication-factor", "config"))
}

func (r *reader) addTopic(e entry) {
	t := topic{place: e.place(), keys: map[string]place{}, NewTopic: admin.NewTopic{
		Name:       e.required("name"),
		Partitions: int32(e.count("partitions", math.MaxInt32)),
		Replicas:   int16(e.count("replication-factor", math.MaxInt16)),
		Settings:   map[string]*string{},
	}}
	r.check(e.values["name"], protocol.CheckTopicName(t.Name))
	e.once("topic %q", t.Name)
	for _, p := range r.pairs(e.values["config"], "config", 0) {
		if value := r.setting(p); value != resetValue {
			t.Settings[p.key.Value] = &value
		}
		t.keys[p.key.Value] = r.at(p.key.Line)
	}
	r.state.topics = append(r.state.topics, t)
}

func (r *reader) readQueue(n *yaml.Node) {
	e := r.entry(n, "a queue", "name", "group", "partitions", "replication-factor", "config",
		"dead-letter-topic", "deliveries", "lock", "backoff", "max-backoff")
	name := e.required("name")
	var reset []string
	for _, k := range groupKeys() {
		if e.text(k.name) == resetValue {
			reset = append(reset, k.setting)
			delete(e.values, k.name)
		}
	}
	q := queues.Queue{
		Jobs:            admin.NewTopic{Name: name, Partitions: -1, Replicas: -1},
		Group:           cmp.Or(e.text("group"), name),
		DeadLetterTopic: e.text("dead-letter-topic"),
		Lock:            e.duration("lock"),
		Backoff:         e.duration("backoff"),
		MaxBackoff:      e.duration("max-backoff"),
		Reset:           reset,
	}
	if e.has("deliveries") {
		q.Deliveries = new(e.count("deliveries", math.MaxInt16))
	}
	r.check(e.values["name"], protocol.CheckTopicName(name))
	e.once("queue %q of group %q", name, q.Group)
	if len(q.GroupSettings()) > 0 {
		e.once("how group %q treats its jobs", q.Group)
	}
	if e.has("partitions") || e.has("replication-factor") || e.has("config") {
		r.addTopic(e)
	}
	r.state.queues = append(r.state.queues, queue{e.place(), q})
}

var levels = []string{"NONE", "BACKWARD", "FORWARD", "FULL", "BACKWARD_TRANSITIVE", "FORWARD_TRANSITIVE", "FULL_TRANSITIVE"}

func (r *reader) readSchema(n *yaml.Node) {
	e := r.entry(n, "a schema", "subject", "file", "schema", "type", "reference", "compatibility", "version", "breaking")
	v := version{place: e.place(), level: e.text("compatibility")}
	if v.level != resetValue {
		v.level = strings.ToUpper(v.level)
	}
	var err error
	switch {
	case e.has("file") == e.has("schema"):
		err = errors.New("give either file with its path, or schema with its text")
	case e.has("file"):
		v.Schema, err = schemaclient.ReadFile(e.path("file"), e.text("type"), nil)
		r.charge(n, len(v.Text))
	default:
		text := e.text("schema")
		if v.Schema, err = schemaclient.FromText(text, e.text("type")); strings.HasPrefix(text, v.Text) {
			v.Text = text // with its last newline, since a schema's GUID depends on every byte
		}
	}
	v.Subject, v.number, v.breaking = e.required("subject"), e.count("version", math.MaxInt32), e.flag("breaking")
	if v.number > 0 {
		e.once("version %d of %q", v.number, v.Subject)
	}
	if err != nil {
		r.failf(cmp.Or(e.values["file"], e.values["schema"], n), "the schema of %.200q: %w", v.Subject, inKeys{err})
	}
	for _, text := range e.texts("reference") {
		reference, err := schemaclient.ParseReference(text)
		if err != nil {
			r.failf(e.values["reference"], "reference %.200q: %w", text, err)
		}
		v.References = append(v.References, reference)
	}
	if v.level != "" {
		e.once("the compatibility of %q", v.Subject)
		if v.level != resetValue && !slices.Contains(levels, v.level) {
			r.failf(e.values["compatibility"], "compatibility is %.40q; use %s", v.level, strings.Join(levels, ", "))
		}
	}
	r.state.schemas = append(r.state.schemas, v)
}

func (r *reader) readUser(n *yaml.Node) {
	e := r.entry(n, "a user", "name", "password-env", "password-file", "optional")
	u := user{place: e.place(), name: e.required("name"), optional: e.flag("optional")}
	e.once("user %q", u.name)
	var err error
	switch {
	case e.has("password-env") && e.has("password-file"):
		err = errors.New("password-env and password-file exclude each other; give one")
	case e.has("password-file"):
		u.passwordFile = e.path("password-file")
		u.password, err = admin.ReadPasswordFile(u.passwordFile)
	case e.has("password-env"):
		// The error does not repeat the name, which may be the password by mistake.
		value := r.getenv(e.text("password-env"))
		u.password, err = admin.ReadPassword(strings.NewReader(value), "the variable that password-env names")
	}
	if r.optionalPasswords && e.passwordIsAbsent(err) {
		err = nil
	}
	r.check(cmp.Or(e.values["password-env"], e.values["password-file"]), err)
	if u.password != "" {
		r.check(e.values["name"], admin.CheckUserName(u.name))
	}
	r.state.users = append(r.state.users, u)
}

func (r *reader) readACL(n *yaml.Node) {
	e := r.entry(n, "an ACL", "user", "operation", "producer", "consumer", "topic", "group", "cluster",
		"transactional-id", "delegation-token", "token-owner", "prefix", "host", "deny")
	s := acls.Selection{
		Users: e.names("user"), Hosts: e.texts("host"), Operations: e.texts("operation"),
		Producer: e.flag("producer"), Consumer: e.flag("consumer"),
		Cluster: e.flag("cluster"), Prefix: e.flag("prefix"), Deny: e.flag("deny"),
	}
	for t := kmsg.ACLResourceTypeTopic; t <= kmsg.ACLResourceTypeUser; t++ {
		if t != kmsg.ACLResourceTypeCluster {
			s.Names[t] = e.names(acls.FlagOf(t).Name)
		}
	}
	size := 4 * nodeBytes
	for _, factor := range []int{
		len(s.Users), len(s.Hosts), len(s.Resources()), len(admin.ListItems(strings.Join(s.Operations, ","))),
	} {
		size = int(min(int64(size)*int64(max(factor, 1)), maxExpandedBytes))
	}
	r.charge(n, size)
	if r.err != nil {
		return
	}
	rules, err := s.Rules()
	if err != nil {
		r.check(n, inKeys{err})
	}
	at := e.place()
	for _, rule := range rules {
		if !rule.HostCanMatch() {
			r.failf(e.values["host"], "host %.100q never matches, because names are not resolved; use an IP address or a range",
				rule.Host)
		}
		r.state.acls = append(r.state.acls, acl{at, rule})
	}
}

func (r *reader) readQuota(n *yaml.Node) {
	e := r.entry(n, "a quota", "user", "client-id", "ip", "config")
	entity := quota.Entity{User: e.text("user"), Client: e.text("client-id"), IP: canonicalIP(e.text("ip"))}
	if (entity.IP == "") == (entity.User == "" && entity.Client == "") || !e.has("config") {
		r.failf(n, "a quota needs config, and either ip, or one or both of user and client-id")
	}
	r.check(e.values["user"], admin.CheckNotPrincipal(entity.User))
	for _, p := range r.pairs(e.values["config"], "config", 0) {
		kind, known := quota.KindOf(p.key.Value)
		if !known {
			r.failf(p.key, "there is no quota %.100q; gregor security quota --help lists them", p.key.Value)
			return
		}
		r.check(p.key, entity.CheckKind(kind))
		l := limit{place: r.at(p.key.Line), entity: entity, key: p.key.Value}
		if text := r.setting(p); text != resetValue {
			value, err := admin.ParseQuota(kind, text)
			r.check(p.key, err)
			l.value = &value
		}
		e.once("%v of %v", kind, entity)
		r.state.quotas = append(r.state.quotas, l)
	}
}
