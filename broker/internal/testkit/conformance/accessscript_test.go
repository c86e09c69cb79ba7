package conformance_test

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/server/twophase"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// The users of testdata/access/requests.txt.
const (
	superUser = "admin"
	nobody    = "nobody"    // has no right
	describer = "describer" // may describe everything
	grantee   = "grantee"   // has the rights of the last directive
)

// accessAnswer is the response that one user got. Its name ends with the user's rights.
type accessAnswer struct {
	adminAnswer
	user     string
	messages []string // of its errors, which are not part of the tree
}

// accessPlay plays testdata/access/requests.txt against one broker.
type accessPlay struct {
	adminPlay // of the super user
	clients   map[string]*kafkatest.Client
	users     []string // who sends the next steps; nil while the broker is prepared
	rights    string   // of the grantee
}

func playAccess(t *testing.T, addr string, ranges map[int16][2]int16, slow bool) (answers []accessAnswer) {
	t.Helper()
	text, err := os.ReadFile(accessFolder + "/requests.txt")
	if err != nil {
		t.Fatal(err)
	}
	var script adminScript
	if err := script.parse(string(text)); err != nil {
		t.Fatal(err)
	}
	p := accessPlay{adminPlay: adminPlay{t: t, addr: addr, ranges: ranges, slow: slow}, clients: map[string]*kafkatest.Client{}}
	p.c = p.client(superUser)
	p.dir = kafkatest.Do[*kmsg.DescribeLogDirsResponse](p.c, 1, kmsg.NewPtrDescribeLogDirsRequest()).Dirs[0].Dir
	p.grant(describer, "topic:DESCRIBE", "group:DESCRIBE", "cluster:DESCRIBE", "transactional_id:DESCRIBE")
	for i := range script.steps {
		switch step := &script.steps[i]; {
		case step.directive != nil:
			p.direct(step.directive)
		case p.users == nil:
			p.setUp(step)
		default:
			span, served := ranges[step.key]
			for _, user := range p.users {
				for v := max(step.first, span[0]); served && v <= min(step.last, span[1]); v++ {
					answers = append(answers, p.send(user, step, v))
				}
			}
		}
	}
	return answers
}

// setUp repeats a step for the super user until its coordinator is there.
func (p *accessPlay) setUp(step *adminStep) {
	p.t.Helper()
	if _, served := p.ranges[step.key]; !served || step.first > p.ranges[step.key][1] {
		return
	}
	var response string
	waittest.For(p.t, func() bool {
		response = shown(p.send(superUser, step, step.first).tree)
		return !strings.Contains(response, "COORDINATOR")
	})
	if strings.Contains(response, "ErrorCode") {
		p.t.Errorf("step %q: %s", step.name, response)
	}
}

func (p *accessPlay) direct(words []string) {
	switch words[0] {
	case "admin":
		p.users = nil
	case "grant":
		p.users = []string{nobody, describer, grantee}
		p.grant(grantee, words[1:]...)
	case "only":
		p.users = []string{grantee}
		p.grant(grantee, words[1:]...)
	case "topics":
		for v := range kmsg.NewPtrDeleteTopicsRequest().MaxVersion() + 1 {
			p.makeTopic(fmt.Sprint(words[1], "_v", v), 1, nil)
		}
	default:
		p.prepare(words)
	}
}

// client returns the connection of a user.
func (p *accessPlay) client(user string) *kafkatest.Client {
	if p.clients[user] == nil {
		p.clients[user] = kafkatest.Dial(p.t, p.addr).Login(user, brokertest.Password(user))
	}
	c := p.clients[user]
	c.Conn.SetDeadline(time.Now().Add(2 * time.Minute))
	return c
}

func (p *accessPlay) grant(user string, rights ...string) {
	p.t.Helper()
	p.rights = strings.Join(rights, " ")
	setRights(p.client(superUser), user, rights...)
	if p.slow {
		<-time.After(500 * time.Millisecond) // Kafka's broker and controller learn of them after the response
	}
}

// setRights replaces the rights of a user by ones like topic:READ, which apply to all resources of their type.
func setRights(admin *kafkatest.Client, user string, rights ...string) {
	admin.T.Helper()
	principal := "User:" + user
	kafkatest.Do[*kmsg.DeleteACLsResponse](admin, 1, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Principal: &principal,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}}})
	for _, right := range rights {
		kind, operation, _ := strings.Cut(right, ":")
		acl := kmsg.CreateACLsRequestCreation{
			ResourceName: "*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: principal, Host: "*",
			PermissionType: kmsg.ACLPermissionTypeAllow,
		}
		err := errors.Join(acl.ResourceType.UnmarshalText([]byte(kind)), acl.Operation.UnmarshalText([]byte(operation)))
		if acl.ResourceType == kmsg.ACLResourceTypeCluster {
			acl.ResourceName = "kafka-cluster"
		}
		version := int16(1)
		if acl.ResourceType == kmsg.ACLResourceTypeUser {
			if version = 3; !supports(admin, kmsg.CreateACLs, version) {
				continue
			}
		}
		resp := kafkatest.Do[*kmsg.CreateACLsResponse](admin, version, &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{acl}})
		if result := resp.Results[0]; err != nil || result.ErrorCode != 0 {
			admin.T.Fatalf("granting %s: %v, %s", right, err, kafkatest.Text(result.ErrorMessage))
		}
	}
}

func supports(c *kafkatest.Client, key kmsg.Key, version int16) bool {
	keys := kafkatest.Do[*kmsg.ApiVersionsResponse](c, 0, kmsg.NewPtrApiVersionsRequest()).ApiKeys
	return slices.ContainsFunc(keys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == key.Int16() && k.MaxVersion >= version
	})
}

// send sends a step at one version for a user.
func (p *accessPlay) send(user string, step *adminStep, version int16) accessAnswer {
	p.t.Helper()
	rights := map[string]string{nobody: "no right", describer: describesOnly, grantee: p.rights}[user]
	a := accessAnswer{user: user}
	a.step, a.version, a.name = kmsg.NameForKey(step.key), version, step.name+", with "+rights
	p.client(superUser) // renews the deadline, for the topic ids
	r := p.request(step, version)
	sender := p.adminPlay
	sender.c, sender.slow = p.client(user), false
	resp, err := sender.exchange(r)
	if err != nil {
		delete(p.clients, user)
		a.tree = err.Error()
		return a
	}
	a.tree = (&normaliser{dir: p.dir}).tree(resp)
	a.condense(a.tree)
	return a
}

func (p *accessPlay) request(step *adminStep, version int16) kmsg.Request {
	p.t.Helper()
	r := peers.NewBody(step.key, version)
	if r == nil {
		r = twophase.NewBody(step.key, version)
	}
	if r == nil {
		r = kmsg.RequestForKey(step.key)
	}
	body := regexp.MustCompile(`\$each\((.*?)\)`).ReplaceAllStringFunc(step.body, func(each string) string {
		var list []string
		for _, topic := range []string{"orders", "unknown", "secret"} {
			list = append(list, strings.ReplaceAll(each[len("$each("):len(each)-1], "$t", topic))
		}
		return "[" + strings.Join(list, ",") + "]"
	})
	if err := p.fillRequest(r, strings.ReplaceAll(body, "$v", fmt.Sprint("_v", version))); err != nil {
		p.t.Fatalf("step %q: %v", step.name, err)
	}
	r.SetVersion(version)
	if produce, ok := r.(*kmsg.ProduceRequest); ok {
		for _, topic := range produce.Topics {
			topic.Partitions[0].Records = recordFor(p.t, produce)
		}
	}
	return r
}

// recordFor returns one record in the format of a request.
func recordFor(t *testing.T, r *kmsg.ProduceRequest) []byte {
	record := kafkatest.NewRecord("k", "v", kafkatest.NowMillis())
	switch {
	case r.Version < 3:
		return kafkatest.MessageSet(t, byte(r.Version/2), batch.None, record)
	case r.TransactionID == nil:
		return kafkatest.Batch(t, batch.None, record)
	}
	writer := kafkatest.TxnClient{Client: &kafkatest.Client{T: t}, Producer: batch.Producer{ID: 999999}}
	return writer.BatchRequest("", 0, "v").Topics[0].Partitions[0].Records
}

// condense takes out of a tree what has nothing to do with access, and moves the error messages to a.messages.
func (a *accessAnswer) condense(tree any) {
	if list, ok := tree.([]any); ok {
		for _, element := range list {
			a.condense(element)
		}
	}
	fields, _ := tree.(map[string]any)
	for name, value := range fields {
		list, isList := value.([]any)
		switch {
		case strings.HasSuffix(name, "ErrorMessage"):
			if code, _ := fields[strings.TrimSuffix(name, "Message")+"Code"].(string); isDenial(code) {
				a.messages = append(a.messages, fmt.Sprint(value))
			}
			delete(fields, name)
		case isList && len(list) == 0, value == "", name == "ClusterID", name == "Brokers", name == "ControllerID":
			delete(fields, name)
		case strings.HasSuffix(name, "Timestamp"), slices.Contains([]string{"Configs", "RecordBatches", "HMAC", "TokenID"}, name):
			fields[name] = "some"
		case name == "Partitions" && strings.Contains(shown(value), "Replicas"):
			fields[name] = len(list)
		default:
			a.condense(value)
		}
	}
}

func isDenial(text string) bool { return strings.Contains(text, "_AUTHORIZATION_FAILED") }
