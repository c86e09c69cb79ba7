package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// accessTree reads items such as "alice=password", "alice+topic", "alice-topic" for a denial, and "alice+prefix*".
func accessTree(items string) backup.Tree {
	tree, entries := backup.Tree{}, map[acl.Pattern][]acl.Entry{}
	for item := range strings.FieldsSeq(items) {
		i := strings.IndexAny(item, "=+-")
		user, rest := item[:i], item[i+1:]
		if item[i] == '=' {
			tree["/config/users/"+user] = meta.EncodeConfig(map[string]string{"SCRAM-SHA-256": rest})
			continue
		}
		pattern := acl.Pattern{Type: kmsg.ACLResourceTypeTopic, Kind: acl.Literal, Name: strings.TrimSuffix(rest, "*")}
		if pattern.Name != rest {
			pattern.Kind = acl.Prefixed
		}
		entry := acl.Entry{Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationRead, Permission: acl.Allow}
		if item[i] == '-' {
			entry.Permission = acl.Deny
		}
		entries[pattern] = append(entries[pattern], entry)
		tree[aclstore.Path(pattern)] = aclstore.Encode(entries[pattern])
	}
	return tree
}

func describeAccess(tree backup.Tree) string {
	var items []string
	users, _ := readLogins(tree)
	for _, user := range slices.Sorted(maps.Keys(users)) {
		items = append(items, user+"="+users[user]["SCRAM-SHA-256"])
	}
	rules, _ := readACLs(tree)
	for _, r := range rules {
		sign := map[bool]string{true: "+", false: "-"}[r.Allows()]
		items = append(items, strings.TrimPrefix(r.Principal, "User:")+sign+r.Name)
	}
	return strings.Join(items, " ")
}

func TestThePastGivesBackNoAccess(t *testing.T) {
	const open = "allow.everyone.if.no.acl.found=true"
	for name, c := range map[string]struct{ past, newest, setting, damaged, want, note string }{
		"no change":         {past: "admin=a bob=b bob+x", newest: "admin=a bob=b bob+x", want: "admin=a bob=b bob+x"},
		"deleted user":      {past: "admin=a bob=b", newest: "admin=a eve=e eve+x", want: "admin=a", note: "gregor security user create bob"},
		"replaced password": {past: "admin=a bob=b", newest: "admin=a bob=c", want: "admin=a bob=c", note: "create bob --replace"},
		"removed right":     {past: "bob+x eve+x", newest: "bob+x", want: "bob+x", note: "acl create --user eve --operation read --topic x"},
		"widened right":     {past: "bob+xy", newest: "bob+x*", want: "bob+xy"},
		"narrowed right":    {past: "bob+x*", newest: "bob+x", want: "bob+x", note: "--topic x --prefix"},
		"denials":           {past: "bob-x", newest: "eve-y", want: "bob-x eve-y", note: "acl delete --user eve --operation read --topic y --deny"},
		"last ACL":          {past: "bob+x", newest: "eve+x eve+y", setting: open, want: "keeps-this-closed-x keeps-this-closed-y", note: "To open it"},
		"covered by prefix": {past: "bob+xy eve+x*", newest: "eve+x*", setting: open, want: "eve+x", note: "--topic xy"},
		"other super user":  {past: "admin=a", newest: "root=r", want: "root=r", note: "was added later"},
		"no super user":     {past: "admin=a", newest: "", want: "admin=a", note: "comes back with its former password"},
		"super user of PLAIN": {
			past: "admin=a", newest: "", setting: "sasl.enabled.mechanisms=PLAIN", want: "", note: "stays deleted",
		},
		"damaged user": {past: "admin=a bob=b", newest: "admin=a", damaged: "/config/users/bob", want: "admin=a bob=b", note: "Warning"},
		"damaged ACLs": {past: "bob+x bob+y", damaged: "/kafka-acl/Topic/x", want: "bob+x", note: "Warning"},
	} {
		t.Run(name, func(t *testing.T) {
			values := map[string]string{
				"listeners": "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "SCRAM-SHA-256",
				"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:admin;User:root",
			}
			if key, value, found := strings.Cut(c.setting, "="); found {
				values[key] = value
			}
			conf, _, err := config.NewServer(config.Layer{Values: values})
			if err != nil {
				t.Fatal(err)
			}
			p := &plan{restorer: &restorer{Config: Config{Settings: conf}}, backup: &backup.Backup{Tree: accessTree(c.past)}}
			newest := &backup.Backup{Tree: accessTree(c.newest)}
			newest.Authorizer = true
			if c.damaged != "" {
				newest.Tree[c.damaged] = []byte("{")
			}
			p.keepRevocations(newest)
			if got := describeAccess(p.backup.Tree); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if report := fmt.Sprint(p.notes); !strings.Contains(report, c.note) || (c.note == "" && p.notes != nil) {
				t.Errorf("the report has %s, want %q", report, c.note)
			}
		})
	}
}
