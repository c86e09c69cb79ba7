package serve

import (
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// address does not use TMPDIR, which differs between the broker's user and root.
func address(pid int) string { return fmt.Sprintf("/tmp/gregor-%d.sock", pid) }

func listen(addr *net.UnixAddr) (*net.UnixListener, error) {
	_ = os.Remove(addr.Name) // a killed process with the same ID may have left it
	return net.ListenUnix("unix", addr)
}

func peerCredentials(fd int) (credentials, error) {
	c, err := unix.GetsockoptXucred(fd, unix.SOL_LOCAL, unix.LOCAL_PEERCRED)
	if err != nil {
		return credentials{}, err
	}
	pid, err := unix.GetsockoptInt(fd, unix.SOL_LOCAL, unix.LOCAL_PEERPID)
	return credentials{pid: pid, uid: int(c.Uid)}, err
}
