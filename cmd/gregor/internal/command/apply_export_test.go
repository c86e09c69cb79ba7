package command_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"
	oldyaml "go.yaml.in/yaml/v2"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/apply"
	"gregor/cmd/gregor/internal/command/queue"
	"gregor/internal/admin/inventory"
	"gregor/internal/testkit/seedtest"
)

// randomCluster is built and read through Kafka's and the registry's clients, so that it owes nothing to apply.
type randomCluster struct {
	*embedtest.Broker
	t        *testing.T
	random   *rand.Rand
	registry *sr.Client
	named    []string // what the export must say that it has left out
}

func startRandomCluster(t *testing.T, seed uint64) *randomCluster {
	b := embedtest.StartBroker(t, authorizer, "super.users=User:ANONYMOUS;User:admin",
		"gregor.registry.listener=127.0.0.1:0", "gregor.http.behind.tls.proxy=true")
	admin := kadm.UpsertSCRAM{User: "admin", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}
	_, err := b.Admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{admin})
	clitest.Check(t, err)
	registry, err := sr.NewClient(sr.URLs("http://"+b.RegistryAddr()), sr.BasicAuth(admin.User, admin.Password))
	clitest.Check(t, err)
	return &randomCluster{Broker: b, t: t, random: rand.New(rand.NewPCG(seed, 0)), registry: registry}
}

func (c *randomCluster) oneOf(all ...string) string { return all[c.random.IntN(len(all))] }

// names returns names for topics that YAML would take for something else.
func (c *randomCluster) names(count int) []string {
	all := []string{"no", "on", "Y", "n", "Off", "null", "true", "010", "1e3", "0x1F", "1_000", "2024-01-01", "orders"}
	c.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:count]
}

func (c *randomCluster) text() string {
	return c.oneOf(append(c.names(5), "1:30", "~", "=", "<<", "a: b", "# c", "Doe, Jo", "CN=a,OU=b", "*x", "é'\"", " a")...)
}

// builders has an entry for each kind that a file carries.
func (c *randomCluster) builders() map[inventory.Kind]func() {
	return map[inventory.Kind]func(){
		inventory.TopicSettings: c.addTopics, inventory.GroupSettings: c.addGroups, inventory.Schemas: c.addSchemas,
		inventory.Users: c.addUsers, inventory.ACLs: c.addACLs, inventory.Quotas: c.addQuotas,
	}
}

func (c *randomCluster) addTopics() {
	names := c.names(5)
	for i, name := range names {
		c.CreateTopic(name, 1+c.random.Int32N(3))
		for range 6 {
			key, value, _ := strings.Cut(c.oneOf(
				"retention.ms=-1", "retention.bytes=1000000", "flush.messages=9223372036854775807", "cleanup.policy=",
				"cleanup.policy=compact,delete", "min.cleanable.dirty.ratio=0.000001", "min.insync.replicas=2",
				"compression.type=zstd", "gregor.retention.schedule=0 4 * * *", "gregor.retention.groups="+c.names(1)[0],
				"gregor.deliver.to="+names[c.random.IntN(i+1)], "gregor.deliver.after.ms=5000", "gregor.key.index=true",
				"gregor.value.schema.validation=true", "gregor.write.enabled=false", "gregor.backup.enable=false",
			), "=")
			// The broker refuses some combinations, which a cluster then cannot have.
			altered, err := c.Admin.AlterTopicConfigs(c.t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, name)
			clitest.Check(c.t, err)
			if key == "gregor.write.enabled" && altered[0].Err == nil {
				c.named = append(c.named, key)
			}
		}
	}
	c.CreateTopic("events", 1)
	c.Produce(&kgo.Record{Topic: "events", Value: []byte("a record")})
	var offsets kadm.Offsets
	offsets.AddOffset("events", 0, 1, -1)
	clitest.Check(c.t, c.Admin.CommitAllOffsets(c.t.Context(), "readers", offsets))
}

func (c *randomCluster) addGroups() {
	for i := range 3 {
		args := []string{"create", fmt.Sprint("jobs", c.random.IntN(3)), "--group", c.oneOf("no", "1:30", "workers")}
		if i > 0 {
			args = append(args, c.oneOf("--deliveries=3", "--lock=20s", "--backoff=1500ms"))
		}
		c.Command(queue.Command).Output(args...)
	}
	change := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: c.oneOf("readers", "workers"),
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.session.timeout.ms", Value: new("50000")}},
	}
	request := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{change}}
	_, err := request.RequestWith(c.t.Context(), c.Client())
	clitest.Check(c.t, err)
	_, err = c.Admin.AlterBrokerConfigs(c.t.Context(), []kadm.AlterConfig{{Name: "num.io.threads", Value: new("9")}})
	clitest.Check(c.t, err)
	c.named = append(c.named, "share.session.timeout.ms", "num.io.threads")
}

// addSchemas makes random changes, of which the registry refuses some.
func (c *randomCluster) addSchemas() {
	ctx := c.t.Context()
	subjects := append(c.names(2), "a-unit", "z-unit", ":.other:a-unit")
	levels := []sr.CompatibilityLevel{sr.CompatNone, sr.CompatBackward, sr.CompatFull, sr.CompatForwardTransitive}
	for range 80 {
		subject := c.oneOf(subjects...)
		switch versions, _ := c.registry.SubjectVersions(ctx, subject); c.random.IntN(8) {
		case 0, 1:
			c.registry.SetCompatibility(ctx, sr.SetCompatibility{Level: levels[c.random.IntN(len(levels))]}, subject)
		case 2:
			if len(versions) > 0 {
				_ = c.registry.DeleteSchema(ctx, subject, versions[c.random.IntN(len(versions))], sr.SoftDelete)
			}
		default:
			_, _ = c.registry.CreateSchema(ctx, subject, c.schemaFor(subject))
		}
	}
	c.registry.SetMode(ctx, sr.ModeReadOnly, "z-unit")
	if versions, _ := c.registry.SubjectVersions(ctx, "z-unit"); len(versions) > 0 {
		c.named = append(c.named, "mode=READONLY")
	}
}

func (c *randomCluster) schemaFor(subject string) (s sr.Schema) {
	n := c.random.IntN(20)
	switch {
	case strings.HasSuffix(subject, "-unit"):
		s.Schema = fmt.Sprintf(`{"type":"enum","name":"Unit","symbols":["U%d"]}`, n)
	case n < 12:
		s.Schema = fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"f%d","type":"Unit"}]}`, n)
		s.References = []sr.SchemaReference{{Name: "Unit", Subject: c.oneOf("a-unit", "z-unit"), Version: 1 + n%4}}
	case n < 15:
		s.Type, s.Schema = sr.TypeProtobuf, fmt.Sprintf("syntax = \"proto3\";\nmessage M {\n  int32 f = %d;\n}\n", n)
	default:
		s.Type, s.Schema = sr.TypeJSON, fmt.Sprintf(`{%q:{"f%d":{"type":"string"}}}`, c.oneOf("properties", "schema"), n)
	}
	if c.random.IntN(5) == 0 {
		s.SchemaMetadata = &sr.SchemaMetadata{}
		if c.random.IntN(2) == 0 {
			s.SchemaMetadata.Properties = map[string]string{"owner": c.text()}
		}
	}
	return s
}

func (c *randomCluster) addUsers() {
	for _, name := range c.names(2) {
		user := kadm.UpsertSCRAM{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}
		_, err := c.Admin.AlterUserSCRAMs(c.t.Context(), nil, []kadm.UpsertSCRAM{user})
		clitest.Check(c.t, err)
		c.named = append(c.named, fmt.Sprintf("%q", name))
	}
}

func (c *randomCluster) addACLs() {
	for range 8 {
		rules := kadm.NewACLs().Operations(kadm.OpRead, kadm.OpDescribe).
			ResourcePatternType([]kadm.ACLPattern{kadm.ACLPatternLiteral, kadm.ACLPatternPrefixed}[c.random.IntN(2)])
		if user, host := "User:"+c.text(), c.oneOf("*", "10.0.0.1", "::1"); c.random.IntN(2) == 0 {
			rules.Allow(user).AllowHosts(host)
		} else {
			rules.Deny(user).DenyHosts(host)
		}
		_, err := c.Admin.CreateACLs(c.t.Context(), rules.Topics(c.names(1)...).Groups(c.text()))
		clitest.Check(c.t, err)
	}
}

func (c *randomCluster) addQuotas() {
	for range 4 {
		entity := kadm.ClientQuotaEntity{{Type: "user", Name: new(c.text())}, {Type: "client-id"}}
		_, err := c.Admin.AlterClientQuotas(c.t.Context(), []kadm.AlterClientQuotaEntry{{
			Entity: entity[c.random.IntN(2):],
			Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: float64(1 + c.random.Int64N(1<<40))}},
		}})
		clitest.Check(c.t, err)
	}
}

// facts returns one line for everything that the cluster has, but for what is named.
func (c *randomCluster) facts(named []string) []string {
	all := slices.Concat(c.topicFacts(), c.schemaFacts(), c.accessFacts())
	slices.Sort(all)
	return slices.DeleteFunc(all, func(fact string) bool {
		return slices.ContainsFunc(named, func(key string) bool { return strings.Contains(fact, " "+key+"=") })
	})
}

func (c *randomCluster) topicFacts() (facts []string) {
	topics, err := c.Admin.ListTopics(c.t.Context())
	clitest.Check(c.t, err)
	request := kmsg.NewPtrDescribeConfigsRequest()
	for name, topic := range topics {
		if !strings.HasPrefix(name, "_") {
			facts = append(facts, fmt.Sprint("topic ", name, " partitions ", len(topic.Partitions)))
			request.Resources = append(request.Resources,
				kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
		}
	}
	for _, name := range []string{"no", "1:30", "workers", "readers"} {
		request.Resources = append(request.Resources,
			kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name})
	}
	response, err := request.RequestWith(c.t.Context(), c.Client())
	clitest.Check(c.t, err)
	for _, r := range response.Resources {
		for _, s := range r.Configs {
			if s.Value != nil {
				facts = append(facts, fmt.Sprintf("%v %s %s=%s", r.ResourceType, r.ResourceName, s.Name, *s.Value))
			}
		}
	}
	return facts
}

// schemaFacts describes a reference by the text of its target, since versions may have other numbers.
func (c *randomCluster) schemaFacts() (facts []string) {
	ctx := c.t.Context()
	subjects, err := c.registry.Subjects(ctx)
	if len(subjects) == 0 {
		c.t.Fatalf("there are no subjects: %v", err)
	}
	for _, subject := range subjects {
		level := c.registry.Compatibility(sr.WithParams(ctx, sr.DefaultToGlobal), subject)[0]
		clitest.Check(c.t, level.Err)
		versions, err := c.registry.Schemas(ctx, subject)
		clitest.Check(c.t, err)
		for i, v := range versions {
			fact := fmt.Sprint("schema ", subject, " ", level.Level, " ", i, " ", v.Type, " ", v.Schema.Schema)
			if v.SchemaMetadata != nil && len(v.SchemaMetadata.Properties) > 0 {
				fact += fmt.Sprint(v.SchemaMetadata.Properties)
			}
			for _, r := range v.References {
				target, err := c.registry.SchemaByVersion(ctx, r.Subject, r.Version)
				clitest.Check(c.t, err)
				fact += target.Schema.Schema
			}
			facts = append(facts, fact)
		}
	}
	return facts
}

func (c *randomCluster) accessFacts() (facts []string) {
	filter := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().
		Allow().AllowHosts().Deny().DenyHosts()
	results, err := c.Admin.DescribeACLs(c.t.Context(), filter)
	clitest.Check(c.t, err)
	for _, r := range results {
		for _, rule := range r.Described {
			facts = append(facts, fmt.Sprintf("ACL %+v", rule))
		}
	}
	quotas, err := c.Admin.DescribeClientQuotas(c.t.Context(), false, nil)
	clitest.Check(c.t, err)
	for _, q := range quotas {
		facts = append(facts, fmt.Sprint("quota ", q.Entity, q.Values))
	}
	users, err := c.Admin.DescribeUserSCRAMs(c.t.Context())
	clitest.Check(c.t, err)
	return slices.AppendSeq(facts, maps.Keys(users))
}

func TestExportGivesTheSameCluster(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.RangeShort(t, 3, 1) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			source, target := startRandomCluster(t, seed), startRandomCluster(t, seed)
			for _, kind := range inventory.Kinds() {
				if cell := inventory.Of(kind, inventory.StateFile); cell.Carries() {
					source.builders()[kind]()
				} else {
					source.named = append(source.named, cell.Sentence)
				}
			}
			file, warnings, err := source.Command(apply.Command).Run("--export", "--timeout", "2m")
			clitest.Check(t, err)
			for _, want := range source.named {
				if !strings.Contains(warnings, want) {
					t.Errorf("the export does not name %s:\n%s", want, warnings)
				}
			}
			applyFile := func(to *randomCluster, file, want string) {
				t.Helper()
				command := to.Command(apply.Command)
				command.Stdin = file
				command.Prints(want, "-f", "-", "--timeout", "2m")
			}
			applyFile(source, file, "Nothing to change.")
			applyFile(target, throughHelm(t, file), "Made")
			applyFile(target, file, "Nothing to change.")
			applyFile(target, withPasswords(t, file), "create user")

			want, got := source.facts(source.named), target.facts(source.named)
			for _, fact := range slices.Concat(want, got) {
				if inSource, inCopy := slices.Contains(want, fact), slices.Contains(got, fact); inSource != inCopy {
					t.Errorf("in the source: %v, in the copy: %v: %s", inSource, inCopy, fact)
				}
			}
			if t.Failed() {
				t.Log(file, warnings)
			}
		})
	}
}

// throughHelm reads and writes a file as YAML 1.1.
func throughHelm(t *testing.T, file string) string {
	var values any
	clitest.Check(t, oldyaml.Unmarshal([]byte(file), &values))
	written, err := oldyaml.Marshal(values)
	clitest.Check(t, err)
	return string(written)
}

func withPasswords(t *testing.T, file string) string {
	return strings.ReplaceAll(file, "optional: true", "password-file: "+clitest.WriteFile(t, "secret"))
}

func TestExportNamesWhatItsUserMayNotSee(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t, authorizer, "allow.everyone.if.no.acl.found=true",
		"gregor.registry.listener=127.0.0.1:0", "gregor.http.behind.tls.proxy=true")
	c := b.Command(apply.Command)
	c.Stdin = `{topics: [{name: open}, {name: secret}], schemas: [{subject: secret-value, schema: '"int"'}],
  acls: [{user: ANONYMOUS, operation: all, topic: secret, deny: true}]}`
	c.Output("-f", "-", "--yes")
	file, warnings, err := c.Run("--export")
	clitest.Check(t, err)
	for _, want := range []string{`topics that you may not describe: "secret"`, "any subjects that you may not describe"} {
		if !strings.Contains(warnings, want) || !strings.Contains(file, "name: open") {
			t.Errorf("the export does not say %q:\n%s%s", want, warnings, file)
		}
	}

	c.Stdin = `acls: [{user: ANONYMOUS, operation: [alter, describe], cluster: true}]`
	c.Output("-f", "-", "--yes")
	c.Fails("needs DESCRIBE_CONFIGS on the cluster", "--export")
}
