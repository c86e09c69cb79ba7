package listeners

import (
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// dockerDesktop is the network between Docker Desktop's virtual machine and its host.
const dockerDesktop = "192.168.65.0/24"

// viaPublishedPort reports whether a container runtime has forwarded a connection from its host, where the local
// address may be out of reach. Only the source address can tell.
func viaPublishedPort(local, remote netip.Addr, gateways []netip.Addr) bool {
	switch {
	case !local.IsGlobalUnicast():
		return false
	case slices.Contains(gateways, remote): // Docker on Linux
		return true
	case remote == local: // rootless Podman
		return true
	case local.IsPrivate() && !remote.IsPrivate(): // some versions of Docker Desktop show an arbitrary public address
		return true
	}
	desktop := netip.MustParsePrefix(dockerDesktop)
	return desktop.Contains(remote) && !desktop.Contains(local)
}

// ipOf returns the zero address for anything but TCP.
func ipOf(addr net.Addr) netip.Addr {
	tcp, _ := addr.(*net.TCPAddr)
	return tcp.AddrPort().Addr().Unmap()
}

// readGateways returns the IPv4 gateways of this network namespace. It finds none on other systems than Linux.
func readGateways() []netip.Addr {
	table, _ := os.ReadFile("/proc/net/route")
	return parseGateways(string(table))
}

func parseGateways(table string) []netip.Addr {
	var gateways []netip.Addr
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 3 {
			continue
		}
		number, err := strconv.ParseUint(fields[2], 16, 32)
		if err != nil || number == 0 {
			continue
		}
		var ip [4]byte
		binary.NativeEndian.PutUint32(ip[:], uint32(number))
		gateways = append(gateways, netip.AddrFrom4(ip))
	}
	return gateways
}
