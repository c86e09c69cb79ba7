//go:build !linux && !darwin

package serve

import (
	"errors"
	"net"
)

func address(int) string { return "" }

func listen(*net.UnixAddr) (*net.UnixListener, error) { return nil, errors.ErrUnsupported }

func peerCredentials(int) (credentials, error) { return credentials{}, errors.ErrUnsupported }
