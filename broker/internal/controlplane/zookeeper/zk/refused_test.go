package zk

import (
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
)

// ownerAt is a session of another user.
func ownerAt(t *testing.T, addr string) *zk.Conn {
	t.Helper()
	owner, events, err := zk.Connect([]string{addr}, 6*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(owner.Close)
	for e := range events {
		if e.State == zk.StateHasSession {
			break
		}
	}
	if err := owner.AddAuth("digest", []byte("owner:secret")); err != nil {
		t.Fatal(err)
	}
	return owner
}

// TestRefusedWatch: a watch that may not be set again for a while goes on when it may, and tells of what changed meanwhile.
func TestRefusedWatch(t *testing.T) {
	addr := server(t)
	p := startProxy(t, addr)
	tree := open(t, below(t, p.addr))
	owner := ownerAt(t, addr)
	path, mine := tree.full("/w"), zk.AuthACL(zk.PermAll)
	open := append(zk.AuthACL(zk.PermAll), zk.WorldACL(zk.PermRead)...)
	if _, err := owner.Create(path, nil, 0, open); err != nil {
		t.Fatal(err)
	}
	changes, err := tree.Watch(t.Context(), "/w")
	if err != nil {
		t.Fatal(err)
	}
	allow := func(acl []zk.ACL) {
		t.Helper()
		if _, err := owner.SetACL(path, acl, -1); err != nil {
			t.Fatal(err)
		}
	}
	// ZooKeeper tells nobody of what he may not read: the event is on its way when the permission goes, and the watch cannot be set again.
	p.stall(true)
	if _, err := owner.Create(path+"/child", nil, 0, mine); err != nil {
		t.Fatal(err)
	}
	allow(mine)
	p.stall(false)
	if _, _, err := tree.Get(t.Context(), "/w"); err == nil {
		t.Fatal("the node can be read: nothing is refused")
	}
	allow(open)
	for n := range 2 { // the change that was not told, and one after it
		select {
		case _, goes := <-changes:
			if !goes {
				t.Fatalf("change %d: the watch has ended", n)
			}
		case <-time.After(20 * time.Second):
			t.Fatalf("change %d is not told", n)
		}
		if _, err := owner.Set(path, []byte{byte(n)}, -1); err != nil {
			t.Fatal(err)
		}
	}
}

// TestChrootBelowForeign: a path that exists is enough, also when what is above it belongs to others.
func TestChrootBelowForeign(t *testing.T) {
	addr := server(t)
	owner := ownerAt(t, addr)
	chroot := below(t, "")
	mine := append(zk.AuthACL(zk.PermAll), zk.WorldACL(zk.PermRead)...)
	if _, err := owner.Create(chroot, nil, 0, mine); err != nil {
		t.Fatal(err)
	}
	if _, err := owner.Create(chroot+"/kafka", nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	open(t, addr+chroot+"/kafka")
}
