package replication

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

// findSocket returns what a file descriptor of an IPv4 connection links to, or "" if its owner has closed it. It asks
// sock_diag(7), because reading /proc/net/tcp for each connection takes so long that all brokers seem to be cut off.
func findSocket(local, remote string) (string, error) {
	type socketID struct { // inet_diag_sockid; ports and addresses are big-endian
		LocalPort, RemotePort [2]byte
		Local, Remote         [16]byte
		Interface             uint32
		Cookie                uint64
	}
	var request struct { // inet_diag_req_v2
		unix.NlMsghdr
		Family, Protocol, Extensions, _ uint8
		States                          uint32
		ID                              socketID
	}
	var response struct { // inet_diag_msg
		unix.NlMsghdr
		Errno                               int32 // if Type is NLMSG_ERROR
		ID                                  socketID
		Expires, Unread, Unsent, UID, Inode uint32
	}
	request.NlMsghdr = unix.NlMsghdr{Len: uint32(binary.Size(request)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	request.Family, request.Protocol, request.States, request.ID.Cookie = unix.AF_INET, unix.IPPROTO_TCP, ^uint32(0), ^uint64(0)
	from, to := netip.MustParseAddrPort(local), netip.MustParseAddrPort(remote)
	binary.BigEndian.PutUint16(request.ID.LocalPort[:], from.Port())
	binary.BigEndian.PutUint16(request.ID.RemotePort[:], to.Port())
	copy(request.ID.Local[:], from.Addr().AsSlice())
	copy(request.ID.Remote[:], to.Addr().AsSlice())

	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return "", err
	}
	socket := os.NewFile(uintptr(fd), "sock_diag")
	defer socket.Close()
	if err := binary.Write(socket, binary.NativeEndian, request); err != nil {
		return "", err
	}
	// The kernel sends one datagram. An error repeats the request, and so is long enough too.
	if err := binary.Read(socket, binary.NativeEndian, &response); err != nil {
		return "", err
	}
	switch errno := unix.Errno(-response.Errno); {
	case response.Type == unix.NLMSG_ERROR && !errors.Is(errno, unix.ENOENT):
		return "", errno
	case response.Type == unix.NLMSG_ERROR || response.Inode == 0:
		return "", nil
	}
	return fmt.Sprintf("socket:[%d]", response.Inode), nil
}

func TestFindSocket(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	must(t, err)
	defer conn.Close()
	socket, err := findSocket(conn.LocalAddr().String(), l.Addr().String())
	must(t, err)
	if !slices.Contains(openFiles(os.Getpid()), socket) {
		t.Errorf("found %q, which this process does not have; the kernel needs CONFIG_INET_TCP_DIAG", socket)
	}
	must(t, conn.Close())
	if socket, err := findSocket(conn.LocalAddr().String(), l.Addr().String()); socket != "" || err != nil {
		t.Errorf("after the close: found %q, %v", socket, err)
	}
}
