package serve

import (
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// address is an abstract socket, which needs no file and disappears with its process. It includes the PID namespace
// because containers that share a network can have the same process IDs.
func address(pid int) string {
	namespace, _ := os.Readlink("/proc/self/ns/pid") // empty on both sides without /proc
	return fmt.Sprintf("@gregor/%s/%d", namespace, pid)
}

func listen(addr *net.UnixAddr) (*net.UnixListener, error) { return net.ListenUnix("unix", addr) }

func peerCredentials(fd int) (credentials, error) {
	c, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return credentials{}, err
	}
	return credentials{pid: int(c.Pid), uid: int(c.Uid)}, nil
}
