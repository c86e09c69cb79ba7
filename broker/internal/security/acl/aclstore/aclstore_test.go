package aclstore

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/acl"
	"gregor/internal/meta"
)

// kafkasNode is in the form of Kafka 3.9.
const kafkasNode = `{"version":1,"acls":[` +
	`{"principal":"User:alice","permissionType":"Allow","operation":"DescribeConfigs","host":"*"},` +
	`{"principal":"User:CN=b:c","permissionType":"Deny","operation":"All","host":"10.0.0.1"}]}`

func topic(name string) acl.Pattern {
	return acl.Pattern{Type: kmsg.ACLResourceTypeTopic, Kind: acl.Literal, Name: name}
}

func reader(name string) acl.Entry {
	return acl.Entry{Principal: "User:" + name, Host: "*", Operation: kmsg.ACLOperationRead, Permission: acl.Allow}
}

func openTree(t *testing.T) meta.Tree {
	t.Helper()
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tree.Close() })
	return tree
}

func TestKafkasForm(t *testing.T) {
	entries, err := Decode(topic("t"), []byte(kafkasNode))
	if got := string(Encode(entries)); err != nil || got != kafkasNode {
		t.Errorf("got %s, %v", got, err)
	}
	const txn = kmsg.ACLResourceTypeTransactionalId
	for p, want := range map[acl.Pattern]string{
		{Type: txn, Kind: acl.Literal, Name: "a:b"}: "/kafka-acl/TransactionalId/a:b /kafka-acl-changes/acl_changes_ " +
			"TRANSACTIONAL_ID:a:b",
		{Type: txn, Kind: acl.Prefixed, Name: "a"}: "/kafka-acl-extended/prefixed/TransactionalId/a " +
			`/kafka-acl-extended-changes/acl_changes_ ` +
			`{"version":1,"resourceType":"TRANSACTIONAL_ID","name":"a","patternType":"PREFIXED"}`,
	} {
		prefix, data := encodeChange(p)
		if got := fmt.Sprintf("%s %s %s", Path(p), prefix, data); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if back, err := DecodeChange(metatree.Parents([]string{prefix})[0], data); err != nil || back != p {
			t.Errorf("%s: got %v, %v", data, back, err)
		}
	}
}

func TestNodesThatAreNotUnderstood(t *testing.T) {
	entry := func(fields string) string { return `{"version":1,"acls":[{` + fields + `}]}` }
	for _, data := range []string{
		kafkasNode[:50], "null", `{"version":1}`, `{"version":2,"acls":[]}`,
		entry(`"principal":"User:a","permissionType":"Deny","operation":"Fly","host":"*"`),
		entry(`"principal":"User:a","permissionType":"Perhaps","operation":"Read","host":"*"`),
		entry(`"principal":"a","permissionType":"Deny","operation":"Read","host":"*"`),
		entry(`"principal":"User:a","permissionType":"Deny","operation":"Read"`),
	} {
		if entries, err := Decode(topic("t"), []byte(data)); err == nil {
			t.Errorf("%s reads as %v", data, entries)
		}
	}
}

func TestEveryNameCanBeStored(t *testing.T) {
	tree := openTree(t)
	var edits []*Edit
	for _, name := range []string{"a", "*", "a/b", "a%2Fb", "/", "..", "a\x00", "grüße", "😀"} {
		edits = append(edits, &Edit{Pattern: topic(name), Add: []acl.Entry{reader(name)}})
	}
	Writer{Tree: tree}.Apply(t.Context(), edits)
	nodes, err := ReadAll(t.Context(), tree)
	if err != nil || len(nodes) != len(edits) {
		t.Fatalf("got %v, %v", nodes, err)
	}
	for _, n := range nodes {
		if !slices.Equal(n.Entries, []acl.Entry{reader(n.Pattern.Name)}) {
			t.Errorf("got %+v", n)
		}
	}
}

// meddled is a tree that calls before ahead of each change.
type meddled struct {
	meta.Tree
	before func(ops []meta.Op) error
}

func (m meddled) Multi(ctx context.Context, ops ...meta.Op) error {
	if err := m.before(ops); err != nil {
		return err
	}
	return m.Tree.Multi(ctx, ops...)
}

func TestConflictsAreRetriedAndALargeNodeFailsAlone(t *testing.T) {
	tree := openTree(t)
	add := func(name, user string) *Edit { return &Edit{Pattern: topic(name), Add: []acl.Entry{reader(user)}} }
	rivals := 0
	w := Writer{Notify: true, Tree: meddled{tree, func(ops []meta.Op) error {
		if ops[0].Path() == Path(topic("busy")) && rivals < 3 {
			rivals++
			Writer{Tree: tree}.Apply(t.Context(), []*Edit{add("busy", fmt.Sprint(rivals))})
		} else if slices.ContainsFunc(ops, func(op meta.Op) bool { return op.Path() == Path(topic("large")) }) {
			return meta.ErrTooLarge
		}
		return nil
	}}}
	edits := []*Edit{add("busy", "a"), add("large", "a"), add("quiet", "a")}
	w.Apply(t.Context(), edits)
	if edits[0].Err != nil || !errors.Is(edits[1].Err, meta.ErrTooLarge) || edits[2].Err != nil {
		t.Fatalf("got %v, %v, %v", edits[0].Err, edits[1].Err, edits[2].Err)
	}
	nodes, _ := ReadAll(t.Context(), tree)
	notifications, _ := tree.Children(t.Context(), LiteralChanges)
	if len(nodes) != 2 || len(nodes[0].Entries) != 4 || len(notifications) != 2 {
		t.Errorf("got %+v, %v", nodes, notifications)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(kafkasNode))
	f.Add([]byte("TOPIC:orders"))
	f.Add([]byte(`{"version":1,"resourceType":"GROUP","name":"a","patternType":"PREFIXED"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, parent := range []string{LiteralChanges, PrefixedChanges} {
			if p, err := DecodeChange(parent, data); err == nil {
				new(acl.Set).WithUnreadable(p)
			}
		}
		entries, err := Decode(topic("t"), data)
		if err != nil {
			return
		}
		new(acl.Set).With(topic("t"), entries)
		if again, err := Decode(topic("t"), Encode(entries)); err != nil || !slices.Equal(again, entries) {
			t.Errorf("%v became %v, %v", entries, again, err)
		}
	})
}
